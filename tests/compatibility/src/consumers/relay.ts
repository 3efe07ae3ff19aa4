/** Passes TCP connections on from one port of 127.0.0.1 to another, or silently holds them. */

import { connect, createServer, type Server, type Socket } from "node:net";

const TCP = { allowHalfOpen: true, noDelay: true };

export class Relay {
  readonly #port: number;
  readonly #server: Server;
  /** Each socket, with the one that its bytes go to. */
  readonly #sinks = new Map<Socket, Socket>();
  #isSilent = false;

  constructor(port: number, targetPort: number) {
    this.#port = port;
    this.#server = createServer(TCP, (client) => {
      const target = connect({ ...TCP, host: "127.0.0.1", port: targetPort });
      this.#add(client, target);
      this.#add(target, client);
    });
  }

  open(): void {
    if (!this.#server.listening) this.#server.listen(this.#port, "127.0.0.1");
  }

  /** Breaks its connections, and refuses new ones until `open`. */
  close(): void {
    this.#server.close();
    for (const socket of this.#sinks.keys()) socket.destroy();
  }

  /** While it is silent, connections stay open and new ones are accepted, but no byte passes. */
  setSilent(isSilent: boolean): void {
    this.#isSilent = isSilent;
    for (const [source, sink] of this.#sinks) {
      if (isSilent) source.unpipe(sink);
      else source.pipe(sink);
    }
  }

  #add(source: Socket, sink: Socket): void {
    this.#sinks.set(source, sink);
    source.on("error", () => sink.destroy()).on("close", () => this.#sinks.delete(source));
    if (!this.#isSilent) source.pipe(sink);
  }
}
