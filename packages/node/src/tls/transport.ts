/** Mutual TLS between nodes. New certificates are used without a restart. */

import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { connect, type DetailedPeerCertificate, type TLSSocket } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@holdfast/replica/internal";
import { formatRemote } from "../network/address.ts";
import type { Reporter } from "../network/report.ts";
import type { Acceptance, Target, Transport } from "../network/transport.ts";
import {
  type Credentials,
  expiryProblem,
  makeCredentials,
  readPem,
  type TlsOptions,
} from "../tls-credentials.ts";
import { clientFault, nameFault, serverNameOf } from "./certificate.ts";
import { allowsServer, chainOf, fromDer } from "./chain.ts";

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

  connect({ host, port, lookup }: Target, onReady: () => void): Socket {
    const { context: secureContext } = this.#credentials;
    const checkServerIdentity = (_: string, { raw }: { readonly raw: Buffer }) => {
      const fault = nameFault(fromDer(raw), [host]);
      return fault === undefined ? undefined : new Error(`its certificate ${fault}`);
    };
    // Without `rejectUnauthorized`, the variable NODE_TLS_REJECT_UNAUTHORIZED would decide.
    const checks = { secureContext, checkServerIdentity, rejectUnauthorized: true };
    return connect({ host, port, lookup, servername: serverNameOf(host), ...checks }, onReady);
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

  /** Checks the files after `delayMs`, and then every second until `close`. */
  watch(reporter: Reporter, delayMs = 0): void {
    this.#timer = setTimeout(() => {
      void this.#reload(reporter).then(() => {
        if (!this.#isClosed) this.watch(reporter, RELOAD_MS);
      });
    }, delayMs);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  /** Never rejects. */
  async #reload(reporter: Reporter): Promise<void> {
    const previous = this.#credentials;
    let problem: string | undefined;
    let isExpiring = false;
    try {
      const pem = await readPem(this.#files);
      if (!isDeepStrictEqual(pem, previous.pem)) {
        this.#credentials = this.#use(await makeCredentials(pem, this.#files, this.#host));
      }
      problem = expiryProblem(this.#credentials.chain, this.#files, Date.now());
      isExpiring = problem !== undefined;
    } catch (error) {
      problem = `${messageOf(error)}; the previous certificate stays in use`;
    }
    if (this.#credentials !== previous || problem !== this.#problem) {
      const { validTo } = this.#credentials.certificate;
      reporter.report({ kind: "certificate", validTo, problem, isExpiring });
    }
    this.#problem = problem;
  }

  #use(credentials: Credentials): Credentials {
    credentials.server.on("secureConnection", (socket) => this.#onSecured(socket, credentials));
    return credentials;
  }

  #onSecured(socket: TLSSocket, { trusted }: Credentials): void {
    // Until Node 20.20, an error without a listener ends the process. "close" always follows.
    socket.on("error", () => {});
    const caller = this.#callers.get(formatRemote(socket));
    const presented = socket.authorized ? presentedBy(socket) : [];
    if (caller === undefined) socket.destroy();
    else if (presented.length > 0) {
      caller.ready(socket, (hosts) => memberFault(presented, trusted, hosts));
    } else if (socket.getPeerX509Certificate() === undefined) {
      caller.refuse("certificate", "it has no certificate");
    } else {
      const fault = clientFault(String(socket.authorizationError));
      caller.refuse("certificate", `its certificate ${fault}`);
    }
  }
}

/** The certificate of the other end and its issuers, in DER. */
function presentedBy(socket: TLSSocket): readonly Buffer[] {
  const found: Buffer[] = [];
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  while (next?.raw !== undefined && !found.includes(next.raw)) {
    found.push(next.raw);
    next = next.issuerCertificate;
  }
  return found;
}

/** OpenSSL has verified the caller only as a client. A member must be valid as a server (tls-4). */
function memberFault(
  presented: readonly Buffer[],
  trusted: readonly X509Certificate[],
  hosts: readonly string[],
): string | undefined {
  const certificates = presented.map(fromDer);
  const [certificate] = certificates;
  const isServer = certificate !== undefined && allowsServer(chainOf(certificates, trusted));
  return isServer ? nameFault(certificate, hosts) : "is only for clients";
}
