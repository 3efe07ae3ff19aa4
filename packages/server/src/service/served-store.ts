/** The store of a server, as a state machine on the log of a cluster. */

import { randomInt } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Caller, type Command, type CommandResponse, StoreMachine } from "@holdfast/kv";
import { encodeCommand, withCaller } from "@holdfast/kv/internal";
import { type CombinedMachine, combineMachines } from "@holdfast/replica";

export class ServedStore extends StoreMachine {
  /** The only machine on the log. As a combination, so that others can be added to a cluster. */
  readonly machine: CombinedMachine<"store", CommandResponse>;
  /** Share of the store that has been read for the latest snapshot, from 0 to 1. */
  snapshotShare = 0;

  constructor() {
    super({ hashSeed: randomInt(2 ** 32), pause: () => nextTurn() });
    this.machine = combineMachines({ store: this as StoreMachine });
  }

  /** The bytes to propose. `caller` is needed while auth is enabled. */
  bytesOf(command: Command, caller?: Caller): Uint8Array {
    const bytes = encodeCommand(command);
    return this.machine.command("store", caller === undefined ? bytes : withCaller(bytes, caller));
  }

  override *snapshot(resume: () => void): Generator<Uint8Array, void> {
    // All that is needed is in the snapshot, in about the same form.
    const bytes = Math.max(1, this.store.liveBytes);
    let read = 0;
    for (const chunk of super.snapshot(resume)) {
      read += chunk.length;
      this.snapshotShare = Math.min(1, read / bytes);
      yield chunk;
    }
    this.snapshotShare = 1;
  }
}
