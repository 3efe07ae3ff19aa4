/** The error for bytes that are not a valid packet. */

import { shareClasses } from "@holdfast/raft";

/**
 * The bytes are not a valid packet or hello of this version: cut short, too long, out of
 * range, or of an unknown kind. Drop all of it, and close the connection if it should carry
 * only valid packets.
 */
export class CodecError extends Error {
  readonly code = "WIRE_MALFORMED";

  /**
   * `message` must be constant text, so that invalid packets are as cheap to handle as valid ones.
   */
  constructor(message: string) {
    super(message);
    this.name = "CodecError";
  }
}

shareClasses({ CodecError });
