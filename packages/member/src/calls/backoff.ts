/**
 * The pause before commands are proposed again. All commands of a member share it, and go on in the
 * order of their calls. It lasts while a leader that was deposed doesn't know which of its commands
 * the next one has dropped, as those come first.
 */

import { JoinedSignal } from "@holdfast/library";
import { NotCommittedError, type Replica } from "@holdfast/replica";

const DEPOSED_MS = 50;

export class Backoff {
  readonly #replica: Pick<Replica<unknown>, "isDeposed" | "pause" | "status">;
  /** Undefined while there is no pause. */
  #cause: NotCommittedError | undefined;
  /** With the number of each call. */
  readonly #waiting = new Map<JoinedSignal, number>();

  constructor(replica: Pick<Replica<unknown>, "isDeposed" | "pause" | "status">) {
    this.#replica = replica;
  }

  /** Why a command must wait now. It fails with this if it has no time for that. */
  get cause(): NotCommittedError | undefined {
    const { isDeposed } = this.#replica;
    if (!isDeposed && this.#cause === undefined) return undefined;
    // A replica that has stopped ends each pause at once, and says itself why.
    if (this.#replica.status().state !== "running") return undefined;
    if (!isDeposed) return this.#cause;
    return new NotCommittedError("no-leader", "No leader accepted the command within the timeout");
  }

  /** Returns a signal that fires at the end of the pause. Fire it if the call gives up before. */
  join(nth: number, cause: NotCommittedError, pauseMs: number): JoinedSignal {
    if (this.#cause === undefined) void this.#pause(cause, pauseMs);
    const turn = new JoinedSignal();
    this.#waiting.set(turn, nth);
    turn.addEventListener("abort", () => this.#waiting.delete(turn));
    return turn;
  }

  async #pause(cause: NotCommittedError, pauseMs: number): Promise<void> {
    const replica = this.#replica;
    this.#cause = cause;
    await replica.pause(pauseMs, undefined);
    while (replica.isDeposed && replica.status().state === "running") {
      await replica.pause(DEPOSED_MS, undefined);
    }
    this.#cause = undefined;
    for (const [turn] of [...this.#waiting].sort((one, other) => one[1] - other[1])) turn.fire();
  }
}
