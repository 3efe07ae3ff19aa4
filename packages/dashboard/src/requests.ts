/**
 * Requests that control the servers and the write test, and those for tables. All paths of the page
 * are relative, because its address may begin with a token.
 */

import type { Step } from "./verdict.ts";
import { reworded, sentence } from "./words.ts";

/** The outcome of a call on the store may be known only after a page server's limit of 8 s. */
export const LONG_WAIT_MS = 30_000;
const WAIT_MS = 5000;
const GATEWAY_TIMEOUT = 504;
const UNKNOWN = "No answer has come, so the change may or may not be made. Check, and try again.";

/** What some errors of etcd's API mean, by their text. */
const MEANINGS = new Map([
  ["server stopped", "The member has stopped, or is restarting."],
  ["no leader", "The members have no leader."],
  ["too many requests", "The member is overloaded."],
]);

export interface JsonRequest {
  /** The body of a POST. Without it, the request is a GET. */
  readonly fields?: object;
  /** Whether the request changes something, which may happen although no answer comes. */
  readonly isWrite?: boolean;
  readonly waitMs?: number;
}

/** Carries out a step. Resolves with a sentence for people if that failed or copied something. */
export async function perform(step: Step): Promise<string | undefined> {
  switch (step.kind) {
    case "server":
      return await post(`servers/${step.id}/${step.action}`);
    case "test":
      return await post(`test/${step.action}`);
    case "command":
      return await copy(step.text);
  }
}

/** A failure is a sentence for people. */
export async function fetchJson<T extends object>(
  path: string,
  { fields, isWrite = false, waitMs = WAIT_MS }: JsonRequest = {},
): Promise<T | string> {
  const unanswered = isWrite ? UNKNOWN : "No member answers.";
  try {
    const sent = fields && { method: "POST", body: JSON.stringify(fields) };
    const response = await fetch(path, { signal: AbortSignal.timeout(waitMs), ...sent });
    if (response.status === GATEWAY_TIMEOUT) return unanswered;
    const body: unknown = await response.json();
    if (response.ok) return body as T;
    const { message } = body as { readonly message: string };
    const isPassing = isWrite && MEANINGS.has(withoutPrefix(message));
    return `${explained(message)}${isPassing ? " Try again in a moment." : ""}`;
  } catch {
    return unanswered;
  }
}

/** Makes a sentence for people of a member's error, whose text may be meant for etcd's clients. */
export function explained(message: string): string {
  return MEANINGS.get(withoutPrefix(message)) ?? sentence(withoutPrefix(message));
}

function withoutPrefix(message: string): string {
  return message.replace(/^etcdserver: /, "");
}

/** Resolves with a sentence for people if the request has failed. */
async function post(path: string): Promise<string | undefined> {
  try {
    const response = await fetch(path, { method: "POST" });
    if (response.ok) return undefined;
    const { message } = (await response.json()) as { readonly message?: string };
    return reworded(message ?? `The request has failed with status ${response.status}.`);
  } catch {
    return "The request got no answer.";
  }
}

async function copy(text: string): Promise<string> {
  try {
    await navigator.clipboard.writeText(text);
    return "Copied.";
  } catch {
    return "The browser doesn't allow copying here. Select the command instead.";
  }
}
