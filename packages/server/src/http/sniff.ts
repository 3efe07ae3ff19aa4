/** Tells HTTP/2 from HTTP/1 by the first bytes of a connection. */

import type { Socket } from "node:net";

/** The preface of HTTP/2 begins with this, and no method of HTTP/1 does. */
const PREFACE = "PRI";

/**
 * Calls `then` once: with the protocol, when the socket is paused and has all its bytes again, or
 * with undefined, if it closes or is silent for `timeoutMs`.
 */
export function sniff(
  socket: Socket,
  timeoutMs: number,
  then: (protocol: "http1" | "http2" | undefined) => void,
): void {
  let seen: Buffer = Buffer.alloc(0);
  const end = (protocol?: "http1" | "http2"): void => {
    clearTimeout(timer);
    socket.off("data", onData).off("close", giveUp);
    then(protocol);
  };
  const giveUp = (): void => end();
  const onData = (chunk: Buffer): void => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    const start = seen.toString("latin1", 0, PREFACE.length);
    if (start !== PREFACE && PREFACE.startsWith(start)) return;
    socket.pause().unshift(seen);
    end(start === PREFACE ? "http2" : "http1");
  };
  const timer = setTimeout(giveUp, timeoutMs);
  socket.on("data", onData).on("close", giveUp);
}
