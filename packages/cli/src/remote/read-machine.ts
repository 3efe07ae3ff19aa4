/** Asks a member about the application's state machine, as an operator. */

import { CallError, streamAt } from "@holdfast/node";
import { CliError, lineOf } from "../program/cli-error.ts";
import type { Settings } from "../program/flags.ts";
import { askAnyNode } from "./any-node.ts";
import { timeoutOf } from "./client.ts";

const NO_MACHINE =
  "This member was opened with openNode, so it shows no state, commands or queries";
/** The member has the same time limit, and its refusal says more than its silence. */
const REFUSAL_MS = 1000;

/**
 * Passes each answer to `take`, until that returns false. Once a member has begun to answer, no
 * other member is asked. Throws `CliError`.
 */
export function readMachine<T>(
  settings: Settings,
  request: { readonly call: string; readonly [field: string]: unknown },
  take: (answer: T) => boolean | Promise<boolean>,
): Promise<void> {
  const timeoutMs = timeoutOf(settings);
  const ask: Parameters<typeof askAnyNode<void>>[1] = async (address, access) => {
    const silence = new AbortController();
    const startTimer = (): NodeJS.Timeout =>
      setTimeout(() => silence.abort(), timeoutMs + REFUSAL_MS);
    let timer = startTimer();
    const answers = streamAt<T>(address, { ...request, timeoutMs, signal: silence.signal }, access);
    let hasBegun = false;
    try {
      for await (const answer of answers) {
        clearTimeout(timer);
        hasBegun = true;
        if (!(await take(answer))) return;
        timer = startTimer();
      }
    } catch (cause) {
      if (hasBegun) throw new CliError(`The output is incomplete: ${lineOf(cause)}`, { cause });
      const isBare = cause instanceof CallError && cause.reason === "unknown-call";
      throw isBare ? new CallError("CALL_REFUSED", NO_MACHINE, { cause }) : cause;
    } finally {
      clearTimeout(timer);
    }
  };
  return askAnyNode(settings, ask, ({ reason }) => reason !== "not-found");
}
