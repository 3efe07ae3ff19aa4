/** Measures TCP round trips between two processes on this machine. */

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { Child } from "../harness/child.ts";

export class RoundTrip {
  private readonly child: Child<never, number>;
  private readonly socket: Socket;

  private constructor(child: Child<never, number>, socket: Socket) {
    this.child = child;
    this.socket = socket;
  }

  static async open(): Promise<RoundTrip> {
    const child = new Child<never, number>("./tcp-echo.js", [], import.meta.url);
    const port = await child.next();
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new RoundTrip(child, socket);
  }

  /** Sends `bytes` and resolves when the echo is complete. */
  measure(bytes: Uint8Array): Promise<void> {
    let missing = bytes.length;
    return new Promise((resolve, reject) => {
      const onData = (chunk: Buffer): void => {
        missing -= chunk.length;
        if (missing > 0) return;
        this.socket.off("data", onData);
        this.socket.off("error", reject);
        resolve();
      };
      this.socket.on("data", onData);
      this.socket.once("error", reject);
      this.socket.write(bytes);
    });
  }

  async close(): Promise<void> {
    this.socket.destroy();
    await this.child.stop();
  }
}
