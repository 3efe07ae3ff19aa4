/** A proxy that gives one address a limited bandwidth and a long round trip. */

import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { sleep } from "./eventually.ts";

/** Connections take turns with this many bytes, as TCP shares a link about evenly. */
const SLICE_BYTES = 4096;
/** The link queues this much, so that a late timer doesn't leave it idle. */
const QUEUE_MS = 20;

interface Direction {
  /** When the link has sent all that it has taken. */
  freeAt: number;
  bytes: number;
}

export class ThinLink {
  /** For each direction, shared by all connections. */
  bytesPerMs: number = Number.POSITIVE_INFINITY;
  roundTripMs = 0;
  readonly #server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();
  readonly #there: Direction = { freeAt: 0, bytes: 0 };
  readonly #back: Direction = { freeAt: 0, bytes: 0 };

  /** Forwards connections from one port of 127.0.0.1 to another. */
  static async open(port: number, targetPort: number): Promise<ThinLink> {
    const link = new ThinLink();
    link.#server.on("connection", (near) => {
      const far = connect({ host: "127.0.0.1", port: targetPort, noDelay: true });
      void link.#carry(near, far, link.#there);
      void link.#carry(far, near, link.#back);
    });
    await once(link.#server.listen(port, "127.0.0.1"), "listening");
    return link;
  }

  /** All bytes that were sent to the target. */
  get bytes(): number {
    return this.#there.bytes;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #carry(from: Socket, to: Socket, direction: Direction): Promise<void> {
    this.#sockets.add(from.on("error", () => {}));
    let written: Promise<unknown> = Promise.resolve();
    try {
      for await (const data of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < data.length; at += SLICE_BYTES) {
          const slice = data.subarray(at, at + SLICE_BYTES);
          const now = performance.now();
          direction.freeAt = Math.max(direction.freeAt, now) + slice.length / this.bytesPerMs;
          direction.bytes += slice.length;
          const queuedMs = direction.freeAt - now;
          const arrival = sleep(queuedMs + this.roundTripMs / 2);
          written = written.then(() => arrival).then(() => to.write(slice));
          if (queuedMs > QUEUE_MS) await sleep(queuedMs - QUEUE_MS);
        }
      }
    } catch {
      // A reset ends the other connection like a close.
    }
    await written;
    to.destroySoon();
    this.#sockets.delete(from);
  }
}
