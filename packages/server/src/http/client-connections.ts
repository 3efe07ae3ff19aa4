/**
 * Client connections: limits their number, closes idle ones to admit new ones, and answers the
 * requests of each in order.
 */

import type { Socket } from "node:net";
import { commonNameOf, formatAddress } from "@holdfast/node";
import type { Peer } from "../rpc/call.ts";
import { RpcError } from "../service/rpc-error.ts";

/** A client with more unanswered requests than this is disconnected. */
const UNANSWERED_MAX = 16;

/** Reading a certificate takes longer than most requests. */
const PEERS = new WeakMap<Socket, Peer>();

export class ClientConnections {
  readonly #connectionsMax: number;
  readonly #onLine: (line: string) => void;
  /** With the requests that are unanswered. The first one is in progress. */
  readonly #open = new Map<Socket, (() => Promise<void>)[]>();
  /** Connections without a request in progress, longest idle first. */
  readonly #idle = new Set<Socket>();
  #hasWarned = false;

  /**
   * Calls `onLine` with a warning when the limit is reached, and again only after half of the
   * connections have closed.
   */
  constructor(connectionsMax: number, onLine: (line: string) => void) {
    this.#connectionsMax = connectionsMax;
    this.#onLine = onLine;
  }

  /**
   * Calls `answer` once the earlier requests of the connection have been answered. `answer` must
   * not reject.
   */
  async answer(socket: Socket, answer: () => Promise<void>): Promise<void> {
    const requests = this.#open.get(socket);
    if (requests === undefined) return;
    if (requests.push(answer) > UNANSWERED_MAX) socket.destroy();
    if (requests.length > 1) return;
    while (requests[0] !== undefined && !socket.destroyed) {
      await requests[0]();
      requests.shift();
      this.setBusy(socket, false);
    }
  }

  /**
   * A connection is busy once a request has arrived completely. Before that, the client may never
   * finish it, so the connection still counts as idle.
   */
  setBusy(socket: Socket, isBusy: boolean): void {
    this.#idle.delete(socket);
    if (!isBusy && !socket.destroyed) this.#idle.add(socket);
  }

  closeAll(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }

  /** Returns false if it has refused the connection. */
  admit(socket: Socket): boolean {
    if (this.#open.size >= this.#connectionsMax && !this.#closeIdle()) {
      refuse(socket);
      return false;
    }
    this.#add(socket);
    return true;
  }

  /** After the handshake of TLS, the connection has another socket. */
  replace(socket: Socket, secured: Socket): void {
    this.#add(secured);
    this.#remove(socket);
  }

  #add(socket: Socket): void {
    this.#open.set(socket, []);
    this.#idle.add(socket);
    socket.once("close", () => this.#remove(socket));
  }

  /** Returns false if all connections are busy. */
  #closeIdle(): boolean {
    if (!this.#hasWarned) {
      this.#onLine(
        `${this.#connectionsMax} clients are connected, which is the maximum (see ulimit -n): ` +
          "new ones replace idle ones",
      );
    }
    this.#hasWarned = true;
    const [longestIdle] = this.#idle;
    if (longestIdle === undefined) return false;
    longestIdle.destroy();
    this.#remove(longestIdle);
    return true;
  }

  #remove(socket: Socket): void {
    this.#open.delete(socket);
    this.#idle.delete(socket);
    if (this.#open.size < this.#connectionsMax / 2) this.#hasWarned = false;
  }
}

export function peerOf(socket: Socket): Peer {
  let peer = PEERS.get(socket);
  if (peer === undefined) {
    const { remoteAddress: host = "", remotePort: port = 0 } = socket;
    peer = { address: formatAddress({ host, port }), name: commonNameOf(socket) };
    PEERS.set(socket, peer);
  }
  return peer;
}

/** Sends an error response without waiting for a request. */
function refuse(socket: Socket): void {
  const error = new RpcError("unavailable", "too many clients are connected: try again");
  const body = `${JSON.stringify(error.body())}\n`;
  socket.write(
    `HTTP/1.1 ${error.httpStatus} Service Unavailable\r\nConnection: close\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
  socket.destroySoon();
}
