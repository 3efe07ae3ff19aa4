/** What happens to a client, for its logger and for the readers of its events. */

import type { LinkEvent, MachineEvent } from "@holdfast/library";
import { NO_NODE } from "@holdfast/raft";
import { isError } from "@holdfast/replica";
import { type AnyLogger, writeLog } from "../basics/logger.ts";
import type { NetworkReport } from "../network/report.ts";
import { EventLog } from "../observing/event-log.ts";

const UNSERVED = "finds no member that can serve it, so its calls, watches and maps wait";
const SLOW =
  ", so its calls wait for their turn: give the members more CPU or a faster disk, or call less often";
const TOO_MANY_WATCHES =
  "has more maps and watches than its member takes, so the newest ones wait until others end: " +
  "end those that you no longer need, or watch a prefix instead of single keys";
const WORKER_LEVELS = {
  host: "info",
  "old-client": "warn",
  "backup-failed": "warn",
  stalled: "warn",
  failed: "error",
} as const;

export class ClientLog {
  readonly events: EventLog = new EventLog(NO_NODE);
  readonly #log: AnyLogger;

  constructor(log: AnyLogger) {
    this.#log = log;
  }

  link(event: LinkEvent): void {
    const { kind } = event;
    if (kind === "connected") this.#write("info", kind, `is connected to ${event.member}`);
    else if (kind === "trouble") this.#write("warn", kind, `can't reach the cluster: ${event.why}`);
    else if (kind === "unserved")
      this.#write("warn", "trouble", `${UNSERVED} (${event.why}): run holdfast status`);
    else if (kind === "slow")
      this.#write("warn", kind, `gets late answers from ${event.member}${SLOW}`);
    else if (kind === "too-many-watches") this.#write("warn", "trouble", TOO_MANY_WATCHES);
    else this.#write("info", kind, `has lost ${event.member}: ${event.why}`);
  }

  /** Reports certificates that can't be read again, or end soon. */
  network(report: NetworkReport): void {
    if (report.kind !== "certificate" || report.problem === undefined) return;
    this.#write("warn", report.kind, `has a problem with TLS: ${report.problem}`);
  }

  /** Reports a task that has failed. Never throws. */
  task({ kind, text, ...details }: MachineEvent): void {
    try {
      this.#write(details.thrown === undefined ? "warn" : "error", kind, text, details);
    } catch {
      // The user's logger has failed, and there is no other.
    }
  }

  /** Reports what has become of a shared directory's member, or of the cluster. Never throws. */
  worker(kind: keyof typeof WORKER_LEVELS, text: string): void {
    try {
      this.#write(WORKER_LEVELS[kind], kind, text);
    } catch {
      // The user's logger has failed, and there is no other.
    }
  }

  #write(
    level: "info" | "warn" | "error",
    kind: string,
    text: string,
    { thrown, only }: Partial<MachineEvent> = {},
  ): void {
    const error = isError(thrown) ? { error: thrown } : {};
    if (only !== "events")
      writeLog(this.#log, level, { event: kind, ...error }, `client: ${text}`, thrown);
    if (only === "log") return;
    const trouble = level === "info" ? {} : { isTrouble: true };
    const event = { at: Date.now(), node: NO_NODE, kind, text: `This client ${text}.`, ...trouble };
    this.events.add(event);
  }
}
