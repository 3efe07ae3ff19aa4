/**
 * The entry with which a member tells the others that it has refused a write for its quota. A new
 * kind of command would stop earlier releases. So the report is a query for the alarm NOSPACE,
 * which changes no state in any release, and it has the size of the write in place of a member id.
 */

import type { Command } from "../request.ts";

/** `lackedBytes` is the space that the refused write needs. */
export function encodeSpaceReport(lackedBytes: number): Command {
  return { kind: "alarm", action: "get", type: "nospace", member: lackedBytes };
}

/** The bytes that a member has lacked. Undefined for other commands, and for an impossible size. */
export function decodeSpaceReport(command: Command): number | undefined {
  if (command.kind !== "alarm" || command.action !== "get" || command.type !== "nospace") {
    return undefined;
  }
  return Number.isSafeInteger(command.member) ? command.member : undefined;
}
