/** Looks at the first bytes of a connection, before it is served. */

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "@holdfast/node";
import { FRAME_HEAD_BYTES, HEADERS, PREFACE } from "../http2/frames.ts";

/** The preface of HTTP/2 begins with this, and no method of HTTP/1 does. */
const HTTP2_START = "PRI";

/** No client sends more before its first request. */
const OPENING_BYTES_MAX = 4 << 10;

/**
 * Calls `then` once: with the protocol, when the socket is paused and has all its bytes again, or
 * with undefined, if it closes or is silent for `timeoutMs`.
 */
export function sniff(
  socket: Socket,
  timeoutMs: number,
  then: (protocol: "http1" | "http2" | undefined) => void,
): void {
  peek(socket, timeoutMs, protocolOf, then);
}

/** Like `sniff`, with whether a client of HTTP/2 sends a request before it hears the server. */
export function sniffRequest(
  socket: Socket,
  timeoutMs: number,
  then: (hasRequest: boolean | undefined) => void,
): void {
  peek(socket, timeoutMs, hasRequest, then);
}

/** `judge` returns undefined while it needs more bytes. */
function peek<T>(
  socket: Socket,
  timeoutMs: number,
  judge: (seen: Buffer) => T | undefined,
  then: (result: T | undefined) => void,
): void {
  let seen: Buffer = Buffer.alloc(0);
  const end = (result?: T): void => {
    clearTimeout(timer);
    socket.off("data", onData).off("close", giveUp);
    then(result);
  };
  const giveUp = (): void => end();
  const onData = (chunk: Buffer): void => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
    const result = judge(seen);
    if (result === undefined) return;
    socket.pause().unshift(seen);
    end(result);
  };
  const timer = setTimeout(giveUp, timeoutMs);
  socket.on("data", onData).on("close", giveUp).resume();
}

function protocolOf(seen: Buffer): "http1" | "http2" | undefined {
  const start = seen.toString("latin1", 0, HTTP2_START.length);
  if (start === HTTP2_START) return "http2";
  return HTTP2_START.startsWith(start) ? undefined : "http1";
}

function hasRequest(seen: Buffer): boolean | undefined {
  for (let at = PREFACE.length; at + FRAME_HEAD_BYTES <= seen.length; ) {
    if (seen[at + 3] === HEADERS) return true;
    at += FRAME_HEAD_BYTES + seen.readUIntBE(at, 3);
  }
  return seen.length > OPENING_BYTES_MAX ? false : undefined;
}
