/** Listens for clients, and hands each connection over once it has shown its protocol. */

import { type AddressInfo, Server, type Socket } from "node:net";
import { type Address, clearTimeout, formatAddress, listen, setTimeout } from "@holdfast/node";
import type { ClientConnections } from "./client-connections.ts";
import { type ClientTls, TlsAcceptor } from "./client-tls.ts";
import { sniff } from "./sniff.ts";

/** Where to listen, and how. Port 0 chooses a free port. */
export interface Port extends Address {
  readonly hasTls?: boolean;
  /** It serves only health and metrics. */
  readonly isForMetrics?: boolean;
}

interface ListenerOptions {
  readonly connections: ClientConnections;
  /** Time limit for the handshake of TLS, and then for the first bytes. */
  readonly silenceMs: number;
  readonly onLine: (line: string) => void;
  /** The socket is paused. */
  readonly serve: (socket: Socket, protocol: "http1" | "http2", port: Port) => void;
}

/** A client that has vanished without a word is noticed after this time, and then some seconds. */
const PROBE_AFTER_MS = 30_000;
const TCP = { noDelay: true, keepAlive: true, keepAliveInitialDelay: PROBE_AFTER_MS };

export class Listeners {
  /** With the actual addresses, in the order given. */
  readonly ports: Port[] = [];
  readonly #options: ListenerOptions;
  readonly #servers: Server[] = [];
  /** Connections that haven't shown their protocol yet. */
  readonly #silent = new Set<Socket>();
  #tls: TlsAcceptor | undefined;

  constructor(options: ListenerOptions) {
    this.#options = options;
  }

  /** Rejects with `AddressInUseError`, `AddressError` or `TlsError`. Call `close` also then. */
  async open(ports: readonly Port[], tls: ClientTls | undefined): Promise<void> {
    this.#tls = tls && (await TlsAcceptor.open(tls, this.#options.onLine));
    for (const port of ports) {
      const server = new Server(TCP, (socket) => this.#accept(socket, port));
      await listen(server, formatAddress(port), port);
      // Accepting may fail. Clients will try again.
      server.on("error", () => {});
      this.#servers.push(server);
      const bound = server.address() as AddressInfo;
      this.ports.push({ ...port, host: bound.address, port: bound.port });
    }
  }

  /** Stops listening at once, and resolves when the last connection has closed. */
  async close(): Promise<void> {
    this.#tls?.close();
    await Promise.all(this.#servers.map((server) => new Promise((done) => server.close(done))));
  }

  closeSilent(): void {
    for (const socket of this.#silent) socket.destroy();
  }

  #accept(socket: Socket, port: Port): void {
    const { connections, silenceMs } = this.#options;
    socket.on("error", () => {});
    if (!connections.admit(socket)) return;
    if (port.hasTls !== true) {
      this.#sniff(socket, port);
      return;
    }
    // Node's own limit is one for silence, which a client avoids with a byte now and then.
    const deadline = setTimeout(() => socket.destroy(), silenceMs);
    const end = (): void => {
      clearTimeout(deadline);
      this.#silent.delete(socket);
    };
    this.#silent.add(socket.once("close", end));
    this.#tls?.secure(socket, (secured) => {
      end();
      connections.replace(socket, secured);
      this.#sniff(secured, port);
    });
  }

  #sniff(socket: Socket, port: Port): void {
    this.#silent.add(socket);
    sniff(socket, this.#options.silenceMs, (protocol) => {
      this.#silent.delete(socket);
      // The bytes decide. Node would refuse HTTP/2 from a client that hasn't announced it.
      if (protocol === "http2" && port.hasTls) Object.assign(socket, { alpnProtocol: "h2" });
      if (protocol === undefined) socket.destroy();
      else this.#options.serve(socket, protocol, port);
    });
  }
}

export function urlOf(port: Port): string {
  return `${port.hasTls === true ? "https" : "http"}://${formatAddress(port)}`;
}
