/** How requests get to the leader, and when they are sent again (sessions-8). */

import type { NodeId } from "@holdfast/raft";
import { LARGE_BYTES } from "@holdfast/raft";
import { backoffMs } from "../backoff.ts";
import { transitMsMax } from "../driver/congestion.ts";
import type { Core } from "../turn/core.ts";
import type { ServiceCommand } from "../wire/service-command.ts";
import type { AdmissionQueue } from "./admission-queue.ts";
import type { LoggedCommands } from "./logged-commands.ts";

/** What the commands of sessions pass on their way into the log. */
export interface LogEntrance {
  readonly logged: Pick<LoggedCommands, "toSend">;
  readonly admission: Pick<AdmissionQueue, "admits" | "submit">;
}

/** The longest wait for an answer, in the longest election timeouts. */
const RESEND_MAX = 8;

/** Submits the commands here, or forwards them: all or none. False if certainly none. */
export function sendToLeader(
  core: Core,
  { logged, admission }: LogEntrance,
  all: readonly ServiceCommand[],
  leader: NodeId,
): boolean {
  const commands = logged.toSend(all);
  if (commands.length === 0) return true;
  const { id } = core.raft.config;
  if (leader !== id) return core.send({ kind: "forward-request", from: id, to: leader, commands });
  return admission.submit(commands).ok;
}

/**
 * When to repeat a batch that is sent now, if there is no answer by then. Its commands share that
 * time, so that they keep their order. `tries` counts the earlier times that each was sent.
 *
 * A copy of a large batch would only delay the batch's entries on a thin link. So such a batch also
 * gets the time that all pending commands may need there, as they are queued before it (links-4).
 */
export function resendAt(
  core: Core,
  batch: readonly { readonly tries: number }[],
  batchBytes = 0,
  pendingBytes = 0,
): number {
  const tries = batch.reduce((least, one) => Math.min(least, one.tries), Number.POSITIVE_INFINITY);
  const { electionTimeoutMaxMs: timeoutMs } = core.raft.config;
  const transitMs = batchBytes > LARGE_BYTES ? transitMsMax(pendingBytes) : 0;
  return core.now() + transitMs + backoffMs(core, timeoutMs / 2, RESEND_MAX * timeoutMs, tries + 1);
}

/** The pause after the leader has refused a request. It grows while one refusal follows another. */
export class RefusalPause {
  /** The end of the last pause. */
  until: number = Number.NEGATIVE_INFINITY;
  readonly #core: Core;
  #refusals = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Returns the end of the pause. The refusals that arrive during a pause don't extend it. */
  begin(): number {
    const now = this.#core.now();
    if (now < this.until) return this.until;
    const { heartbeatMs, electionTimeoutMs } = this.#core.raft.config;
    this.#refusals = now < this.until + heartbeatMs ? this.#refusals + 1 : 1;
    this.until = now + backoffMs(this.#core, heartbeatMs / 2, electionTimeoutMs, this.#refusals);
    return this.until;
  }

  /** Like `begin`. Returns whether that has begun a new pause. */
  tryToBegin(): boolean {
    return this.until !== this.begin();
  }

  /** There is another leader, or another connection to it. */
  end(): void {
    this.until = Number.NEGATIVE_INFINITY;
  }
}
