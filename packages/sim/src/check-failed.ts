/** A failed check of the simulator. It ends the run. */

import type { NodeId } from "@holdfast/raft";
import { isError } from "@holdfast/replica";

/** `check` is constant text that identifies the check; `message` adds the values. */
export class CheckFailed extends Error {
  readonly check: string;
  /** 0 if no single node is concerned. */
  readonly node: NodeId;

  constructor(check: string, detail: string, node: NodeId = 0) {
    super(`${check}: ${detail}`);
    this.name = "CheckFailed";
    this.check = check;
    this.node = node;
  }
}

/** What the code under test has thrown, for the message of a check. */
export function thrownText(error: unknown): string {
  return isError(error) ? `${error.name}: ${error.message}` : String(error);
}
