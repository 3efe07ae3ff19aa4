/** One question of an operator to one member, without a second try. */

import type { Clock } from "@holdfast/replica";
import { Arrivals } from "./arrivals.ts";
import { CallError, FAILED_CALL } from "./call-error.ts";
import type { Dialer, Line, LineEvents } from "./line.ts";
import {
  CLIENT_PROTOCOL,
  decodePacket,
  encodePacket,
  type OperatorRequest,
  SIGN_OF_LIFE,
} from "./packets.ts";

interface AskParts {
  readonly dialer: Dialer;
  readonly clock: Clock;
  /** Time limit for the whole answer. Default: none, while the member shows that it is alive. */
  readonly timeoutMs?: number | undefined;
}

const CALL = 1;
/** Answers that may be on their way at a time. */
const WINDOW = 8;
const CHECK_MS = 5000;
/** Checks without any bytes. The member shows at each one that it is alive. */
const SILENT_CHECKS_MAX = 3;

/** Resolves with the first answer. Rejects with `CallError`. */
export async function callMember(
  address: string,
  request: OperatorRequest,
  parts: AskParts,
): Promise<unknown> {
  for await (const answer of askMember(address, request, parts)) return answer;
  return undefined;
}

/**
 * Yields the answer, or several ones. Throws `CallError`. The connection lasts until the answer has
 * been read to the end.
 */
export async function* askMember(
  address: string,
  { signal, pool, ...request }: OperatorRequest,
  { dialer, clock, timeoutMs }: AskParts,
): AsyncGenerator<unknown, void, undefined> {
  const arrivals = new Arrivals<readonly [unknown]>();
  let silentChecks = 0;
  let isSent = false;
  let isDone = false;
  const fail = (why: string): void => {
    const reason = isSent ? "lost" : (line.fault?.() ?? "unsent");
    arrivals.end(new CallError("NOT_REACHED", `${address}: ${why}`, { reason }));
  };
  const onPacket = (bytes: Uint8Array): void => {
    if (bytes.length === 0) return;
    const [, word, ...content] = decodePacket(bytes) ?? [0, "refused", "It can't be read"];
    if (word === "item") arrivals.add([content[0]]);
    else if (word === "done") {
      if (content.length > 0) arrivals.add([content[0]]);
      arrivals.finish();
      isDone = true;
    } else if (word !== "welcome" && word !== "members") {
      arrivals.end(refusalIn(content));
    }
  };
  const events: LineEvents = {
    opened() {
      isSent = true;
      line.send(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL, "operator"));
      line.send(encodePacket(CALL, "operate", request));
      line.send(encodePacket(CALL, "more", WINDOW - 1));
    },
    arriving() {
      silentChecks = 0;
    },
    received: onPacket,
    closed: fail,
  };
  const line: Line =
    pool?.dial(dialer, address, events, () => isDone) ?? dialer.dial(address, events);
  const giveUp = (why: string): void => fail(line.explain?.(why) ?? why);
  const check = () =>
    clock.setTimer(CHECK_MS, () => {
      if (++silentChecks > SILENT_CHECKS_MAX) giveUp("no answer");
      line.send(SIGN_OF_LIFE);
      timer = check();
    });
  let timer = check();
  const onLimit = (): void => giveUp(`no response in ${timeoutMs} ms`);
  const limit = timeoutMs === undefined ? undefined : clock.setTimer(timeoutMs, onLimit);
  const onAbort = (): void => giveUp("no answer in time");
  if (signal?.aborted === true) onAbort();
  signal?.addEventListener("abort", onAbort);
  try {
    for (;;) {
      const next = await arrivals.next();
      if (next === undefined) return;
      yield next[0];
      line.send(encodePacket(CALL, "more"));
    }
  } finally {
    timer.cancel();
    limit?.cancel();
    signal?.removeEventListener("abort", onAbort);
    line.close();
  }
}

/** The refusal of a connection has only a message. That of a call has its reason first. */
function refusalIn(content: readonly unknown[]): CallError {
  const message = String(content.at(-1));
  const reason = content.length > 1 ? String(content[0]) : FAILED_CALL;
  return new CallError("CALL_REFUSED", message, { reason });
}
