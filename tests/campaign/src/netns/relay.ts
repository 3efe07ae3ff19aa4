/**
 * Forwards TCP connections with a delay, and holds them up like a lossy line. Not every kernel can
 * delay and lose packets itself. What programs notice of a lost packet is the same: the connection
 * stands still until the packet is sent again, after at least 200 ms (RFC 6298, and Linux).
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";

export interface Slowness {
  /** One way. */
  readonly delayMs: number;
  /** Share of chunks that are sent again, from 0 to 1. */
  readonly lossShare: number;
}

const RESEND_MS = 200;

export interface Place {
  readonly host: string;
  readonly port: number;
}

export class Relay {
  readonly host: string;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server, host: string) {
    this.#server = server;
    this.host = host;
  }

  static async open(from: Place, to: Place, slowness: Slowness): Promise<Relay> {
    const server = createServer({ allowHalfOpen: true, noDelay: true });
    const relay = new Relay(server, from.host);
    server.on("connection", (dialer) => {
      const target = connect({ ...to, allowHalfOpen: true, noDelay: true });
      relay.#forward(dialer, target, slowness);
      relay.#forward(target, dialer, slowness);
    });
    server.listen(from);
    await once(server, "listening");
    return relay;
  }

  /** Breaks all connections. */
  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  #forward(source: Socket, sink: Socket, { delayMs, lossShare }: Slowness): void {
    const waiting: (() => void)[] = [];
    let dueAt = 0;
    const later = (act: () => void): void => {
      const resendMs = Math.random() < lossShare ? RESEND_MS : 0;
      // Nothing overtakes what was sent before.
      dueAt = Math.max(dueAt, performance.now() + delayMs + resendMs);
      waiting.push(act);
      setTimeout(() => waiting.shift()?.(), dueAt - performance.now());
    };
    this.#sockets.add(source);
    source.on("data", (chunk) => later(() => sink.write(chunk)));
    source.on("end", () => later(() => sink.end()));
    source.on("error", () => later(() => sink.destroy()));
    source.on("close", () => this.#sockets.delete(source));
  }
}
