/** Proposes the commands of a member's callers no faster than they are applied (overload-1). */

import type { Command } from "@holdfast/kv";
import { decodeKind } from "@holdfast/kv";
import { type CallOptions, CallWindow, NotDone } from "@holdfast/library";
import { NO_NODE } from "@holdfast/raft";
import { splitCommand } from "@holdfast/replica";
import { unmarked } from "../state/format-mark.ts";
import { Backoff } from "./backoff.ts";
import type { MemberCalls, WriteLane } from "./member-calls.ts";

/** These wait for their turn. Renewals and upkeep must get through an overload (overload-3). */
export const PACED: readonly Command["kind"][] = [
  "put",
  "delete-range",
  "txn",
  "lease-grant",
  "lease-revoke",
];

/** Whether an entry of the member's log has a command of the application, or one of `PACED`. */
export function isPaced(entry: Uint8Array): boolean {
  const [part, bytes] = splitCommand(unmarked(entry));
  const kind = part === "store" ? decodeKind(bytes) : undefined;
  return kind === undefined ? part === "app" : PACED.includes(kind);
}

interface PacingOptions {
  readonly firstLimit?: number;
  /** The commands must take effect in the order of their calls, also after a failure. */
  readonly isOrdered?: boolean;
}

export class PacedProposals {
  readonly #calls: MemberCalls;
  readonly #window: CallWindow;
  readonly #lane: WriteLane | undefined;

  constructor(calls: MemberCalls, { isOrdered, ...options }: PacingOptions = {}) {
    this.#calls = calls;
    this.#window = new CallWindow(calls.clock, { outage: () => this.#outage(), ...options });
    this.#lane = isOrdered ? { backoff: new Backoff(calls.replica), count: 0, sent: 0 } : undefined;
  }

  /** Like `calls.propose`, in the order of the calls. */
  propose(
    bytes: Uint8Array,
    options: CallOptions,
    calls: MemberCalls = this.#calls,
  ): Promise<unknown> {
    const deadline = calls.deadlineOf(options);
    return this.#window.run(deadline, (slot) => calls.propose(bytes, deadline, this.#lane, slot));
  }

  /** Hands the commands that wait to the replica, which is about to close. */
  end(): void {
    this.#window.open();
  }

  /** A command that has waited here fails for the same reason as those before it. */
  #outage(): NotDone | undefined {
    const { barrier, replica } = this.#calls;
    const { refusal } = barrier;
    if (refusal !== undefined) return refusal;
    const { leader, trouble } = replica.status();
    if (leader !== NO_NODE) return undefined;
    const detail = trouble && `this member ${trouble}`;
    return new NotDone("no-leader", "No leader accepted the command within the timeout", {
      detail,
    });
  }
}
