/** One question of an operator to one member, without a second try. */

import type { Clock } from "@holdfast/replica";
import { Arrivals } from "./arrivals.ts";
import type { Dialer } from "./line.ts";
import type { OperatorRequest } from "./packets.ts";
import { CLIENT_PROTOCOL, decodePacket, encodePacket, SIGN_OF_LIFE } from "./packets.ts";

/**
 * - `refused`: the member has refused the request, for the reason in the message.
 * - `lost`: there was no answer, or not all of it. The request may have been carried out.
 * - `unsent`: there was no connection, so the member hasn't got the request.
 */
export class AskError extends Error {
  readonly why: "refused" | "lost" | "unsent";

  constructor(why: AskError["why"], message: string) {
    super(message);
    this.why = why;
  }
}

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

/**
 * Yields the answer, or several ones. Throws `AskError`. The connection lasts until the answer has
 * been read to the end.
 */
export async function* askMember(
  address: string,
  request: OperatorRequest,
  { dialer, clock, timeoutMs }: AskParts,
): AsyncGenerator<unknown, void, undefined> {
  const arrivals = new Arrivals<readonly [unknown]>();
  let silentChecks = 0;
  let isSent = false;
  const fail = (why: string): void => arrivals.end(new AskError(isSent ? "lost" : "unsent", why));
  const onPacket = (bytes: Uint8Array): void => {
    if (bytes.length === 0) return;
    const [, word, ...content] = decodePacket(bytes) ?? [0, "refused", "It can't be read"];
    if (word === "item") arrivals.add([content[0]]);
    else if (word === "done") {
      if (content.length > 0) arrivals.add([content[0]]);
      arrivals.finish();
    } else if (word !== "welcome" && word !== "members") {
      arrivals.end(new AskError("refused", String(content.at(-1))));
    }
  };
  const line = dialer.dial(address, {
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
  });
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
    line.close();
  }
}
