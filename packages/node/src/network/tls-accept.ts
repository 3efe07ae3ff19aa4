/** The start of an incoming connection that may be TLS, with certificates or with a secret. */

import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";

/** What becomes of one handshake. Neither function is called if the connection just ends. */
interface Outcome {
  /** The secured socket ignores errors. */
  readonly secured: (socket: TLSSocket) => void;
  readonly failed?: (error: NodeJS.ErrnoException) => void;
}

const TLS_HANDSHAKE = 0x16;

/** By the connection that is being secured. */
const outcomes = new WeakMap<Socket, Outcome>();

/** Whether a connection that begins with these bytes is TLS. */
export function isTls(first: Buffer): boolean {
  return first[0] === TLS_HANDSHAKE;
}

/**
 * Passes the first bytes of a connection to `look`, and leaves them in the socket.
 *
 * Node sizes the read buffer of TLS by the first bytes that it gets. After a peek, a TLS connection
 * therefore reads about 100 kB in a turn of the event loop, instead of 1 MB.
 */
export function peek(socket: Socket, look: (first: Buffer) => void): void {
  socket.once("readable", () => {
    const first: Buffer | null = socket.read();
    if (first === null) return;
    socket.unshift(first);
    look(first);
  });
}

/** Lets a server that doesn't listen secure this connection. */
export function secure(server: Server, socket: Socket, outcome: Outcome): void {
  outcomes.set(socket, outcome);
  if (server.listenerCount("secureConnection") === 0) {
    server.on("tlsClientError", (error, failed) => outcomeOf(failed)?.failed?.(error));
    server.on("secureConnection", (secured) => {
      // Until Node 20.20, an error without a listener ends the process. "close" always follows.
      secured.on("error", () => {});
      const outcome = outcomeOf(secured);
      if (outcome === undefined) secured.destroy();
      else outcome.secured(secured);
    });
  }
  server.emit("connection", socket);
}

/**
 * No public field says which connection a TLS socket wraps, but Node, Bun and Deno all have this
 * one. The address won't do: a caller from the directory has none, and Deno drops it on a failure.
 */
function outcomeOf(socket: TLSSocket): Outcome | undefined {
  return outcomes.get(Reflect.get(socket, "_parent"));
}
