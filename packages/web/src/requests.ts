/**
 * Requests that control the servers and the write test, and those for tables. All paths of the page
 * are relative, because its address may begin with a token.
 */

import type { Step } from "./verdict.ts";
import { reworded, sentence } from "./words.ts";

const WAIT_MS = 5000;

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
  init: RequestInit = {},
  waitMs: number = WAIT_MS,
): Promise<T | string> {
  try {
    const response = await fetch(path, { signal: AbortSignal.timeout(waitMs), ...init });
    const body: unknown = await response.json();
    return response.ok ? (body as T) : sentence((body as { message: string }).message);
  } catch {
    return init.method === "POST" ? "The request got no answer." : "No member answers.";
  }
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
