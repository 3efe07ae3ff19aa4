/** The start of an incoming connection that may be TLS, with certificates or with a secret. */

import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import { formatRemote } from "../basics/address.ts";

const TLS_HANDSHAKE = 0x16;
const RECORD_HEADER_BYTES = 5;

/** Whether a connection that begins with these bytes is TLS. */
export function isTls(first: Buffer): boolean {
  return first[0] === TLS_HANDSHAKE;
}

/**
 * Passes the first bytes of a connection to `look`, and leaves them in the socket. With TLS, they
 * are the whole first record, which has the host name that the caller asks for.
 */
export function peek(socket: Socket, look: (first: Buffer) => void): void {
  const chunks: Buffer[] = [];
  let missing = 1;
  const onReadable = (): void => {
    const chunk: Buffer | null = socket.read();
    if (chunk === null) return;
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    const first = Buffer.concat(chunks);
    missing = bytesToSee(first) - first.length;
    if (missing > 0) return;
    socket.off("readable", onReadable).unshift(first);
    look(first);
  };
  socket.on("readable", onReadable);
}

/** A TLS server doesn't say which connection it has secured, so this matches them by address. */
export class TlsHandshakes {
  readonly #waiting = new Map<string, (secured: TLSSocket) => void>();

  /** Calls `onSecured` unless the handshake fails. The secured socket ignores errors. */
  begin(server: Server, socket: Socket, onSecured: (secured: TLSSocket) => void): void {
    const remote = formatRemote(socket);
    this.#waiting.set(remote, onSecured);
    socket.once("close", () => this.#waiting.delete(remote));
    if (server.listenerCount("secureConnection") === 0) {
      server.on("secureConnection", (secured) => this.#onSecured(secured));
    }
    server.emit("connection", socket);
  }

  #onSecured(secured: TLSSocket): void {
    // Until Node 20.20, an error without a listener ends the process. "close" always follows.
    secured.on("error", () => {});
    const onSecured = this.#waiting.get(formatRemote(secured));
    if (onSecured === undefined) secured.destroy();
    else onSecured(secured);
  }
}

function bytesToSee(first: Buffer): number {
  if (!isTls(first)) return 1;
  return RECORD_HEADER_BYTES + (first.length < RECORD_HEADER_BYTES ? 0 : first.readUInt16BE(3));
}
