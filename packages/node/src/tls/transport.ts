/** Mutual TLS between nodes. New certificates are used without a restart. */

import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { type Address, formatRemote } from "../network/address.ts";
import type { Reporter } from "../network/report.ts";
import type { Acceptance, Transport } from "../network/transport.ts";
import { type Credentials, makeCredentials, readPem, type TlsOptions } from "../tls-credentials.ts";
import { chainFault, expiryFault, nameFault } from "./certificate.ts";

const RELOAD_MS = 1000;
/** The first byte of each TLS connection: a record with a handshake message. */
const TLS_HANDSHAKE = 0x16;
/** A fatal alert, as TLS defines it. It tells a node without TLS why it is refused. */
const TLS_ALERT = Uint8Array.of(0x15, 3, 3, 0, 2, 2, 70);

export class TlsTransport implements Transport {
  readonly #files: TlsOptions;
  readonly #host: string | undefined;
  #credentials: Credentials;
  /** Incoming connections during the TLS handshake, by remote address and port. */
  readonly #callers = new Map<string, Acceptance>();
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  private constructor(files: TlsOptions, host: string | undefined, credentials: Credentials) {
    this.#files = files;
    this.#host = host;
    this.#credentials = this.#use(credentials);
  }

  /**
   * `host` is the one that other nodes use for this node; undefined for a client. Rejects with
   * `TlsError`.
   */
  static async open(files: TlsOptions, host: string | undefined): Promise<TlsTransport> {
    return new TlsTransport(files, host, await makeCredentials(await readPem(files), files, host));
  }

  connect({ host, port }: Address, onReady: () => void): Socket {
    const { context: secureContext } = this.#credentials;
    const checkServerIdentity = (_: string, { raw }: { readonly raw: Buffer }) => {
      const fault = nameFault(new X509Certificate(raw), [host]);
      return fault === undefined ? undefined : new Error(`its certificate ${fault}`);
    };
    return connect({ host, port, secureContext, checkServerIdentity }, onReady);
  }

  accept(socket: Socket, caller: Acceptance): void {
    socket.once("readable", () => {
      const first: Buffer | null = socket.read();
      if (first === null) return;
      if (first[0] !== TLS_HANDSHAKE) {
        socket.write(TLS_ALERT);
        caller.refuse("no-tls");
        return;
      }
      const remote = formatRemote(socket);
      this.#callers.set(remote, caller);
      socket.once("close", () => this.#callers.delete(remote));
      socket.unshift(first);
      this.#credentials.server.emit("connection", socket);
    });
  }

  /** Reads the files again every second until `close`. */
  watch(reporter: Reporter): void {
    this.#timer = setTimeout(() => {
      void this.#reload(reporter).then(() => {
        if (!this.#isClosed) this.watch(reporter);
      });
    }, RELOAD_MS);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  /** Never rejects. */
  async #reload(reporter: Reporter): Promise<void> {
    const previous = this.#credentials;
    let problem: string | undefined;
    try {
      const pem = await readPem(this.#files);
      if (!isDeepStrictEqual(pem, previous.pem)) {
        this.#credentials = this.#use(await makeCredentials(pem, this.#files, this.#host));
      }
      const fault = expiryFault(this.#credentials.certificate, Date.now());
      problem = fault && `The certificate in ${this.#files.certificateFile} ${fault}`;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      problem = `${reason}; the previous certificate stays in use`;
    }
    if (this.#credentials !== previous || problem !== this.#problem) {
      const { validTo } = this.#credentials.certificate;
      reporter.report({ kind: "certificate", validTo, problem });
    }
    this.#problem = problem;
  }

  #use(credentials: Credentials): Credentials {
    credentials.server.on("secureConnection", (socket) => this.#onSecured(socket));
    return credentials;
  }

  #onSecured(socket: TLSSocket): void {
    // Until Node 20.20, an error without a listener ends the process. "close" always follows.
    socket.on("error", () => {});
    const caller = this.#callers.get(formatRemote(socket));
    const certificate = socket.getPeerX509Certificate();
    if (caller === undefined) socket.destroy();
    else if (certificate === undefined) caller.refuse("certificate", "it has no certificate");
    else if (socket.authorized) caller.ready(socket, certificate);
    else {
      const fault = chainFault(String(socket.authorizationError));
      caller.refuse("certificate", `its certificate ${fault}`);
    }
  }
}
