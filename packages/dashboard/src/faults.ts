/** What is wrong with a single server, and what helps. */

import type { ServerView } from "@holdfast/server";
import type { Step } from "./verdict.ts";
import { clause, formatDuration } from "./words.ts";

export interface Fault {
  /** One or two words beside the server's name. */
  readonly tag: string;
  /** Ends a sentence that begins with "Member 2 ". */
  readonly reason: string;
  /** Below the server's name. */
  readonly note: string;
  readonly step?: Step;
  /** The server is on its way: nothing is broken. */
  readonly isStarting?: boolean;
}

/** A server whose last status is older doesn't answer. */
export const SILENT_MS = 1000;
/** A new or resumed process may take this long until its first answer. */
const START_MS = 5000;

/** Why the cluster can't count on a server now. Undefined if it can. */
export function faultOf(server: ServerView, hasControls: boolean): Fault | undefined {
  const fault = processFault(server) ?? statusFault(server);
  if (fault === undefined || (hasControls && server.process !== "unknown")) return fault;
  return {
    ...fault,
    step: { kind: "command", text: `holdfast status --members ${server.address}` },
  };
}

function processFault(server: ServerView): Fault | undefined {
  const { id, sinceMs, startsInMs, note } = server;
  const since = `for ${formatDuration(sinceMs)}`;
  const restart =
    startsInMs === undefined ? since : `starts again in ${Math.ceil(startsInMs / 1000)} s`;
  const start: Step = { kind: "server", id, action: "start", label: `Start member ${id} now` };
  switch (server.process) {
    case "killed": {
      const reason = startsInMs === undefined ? "was killed" : `was killed and ${restart}`;
      return { tag: "killed", reason, note: restart, step: start };
    }
    case "failed":
      return {
        tag: "can't start",
        reason: `can't start: ${note ?? "see its output"}`,
        note: restart,
        step: start,
      };
    case "stopped":
      return { tag: "stopped", reason: "has stopped", note: "" };
    case "starting":
      return { tag: "starting", reason: "is starting", note: "", isStarting: true };
    case "paused": {
      const step: Step = { kind: "server", id, action: "resume", label: `Resume member ${id}` };
      return { tag: "paused", reason: "is paused", note: since, step };
    }
    case "running":
    case "unknown":
      return undefined;
  }
}

function statusFault({
  id,
  process,
  isCutOff,
  sinceMs,
  status,
  statusAgeMs,
  note: failure,
}: ServerView): Fault | undefined {
  const restart: Step = {
    kind: "server",
    id,
    action: "kill",
    label: `Kill member ${id} to restart it`,
  };
  if (isCutOff) {
    const step: Step = { kind: "server", id, action: "join", label: `Join member ${id} again` };
    const note = `for ${formatDuration(sinceMs)}`;
    return { tag: "cut off", reason: "is cut off from the others", note, step };
  }
  const isSilent = statusAgeMs === null || statusAgeMs > SILENT_MS;
  if (isSilent && process === "running" && sinceMs < START_MS) {
    return { tag: "no answer yet", reason: "hasn't answered yet", note: "", isStarting: true };
  }
  if (status === null || statusAgeMs === null) {
    const reason = failure === undefined ? "doesn't answer" : `doesn't answer: ${clause(failure)}`;
    return { tag: "no answer", reason, note: "never heard", step: restart };
  }
  if (isSilent) {
    const note = `for ${formatDuration(statusAgeMs)}`;
    return { tag: "no answer", reason: `hasn't answered ${note}`, note, step: restart };
  }
  if (status.state === "running") return undefined;
  const why = clause(status.trouble ?? "has failed: see its output");
  return { tag: status.state, reason: why, note: why, step: restart };
}
