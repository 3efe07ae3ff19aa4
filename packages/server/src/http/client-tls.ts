/** TLS for clients. New certificates are used without a restart. */

import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import {
  checkServerPem,
  clientFault,
  type Pem,
  type Prepared,
  performance,
  protocolOf,
  serverWith,
  TlsError,
  type TlsRules,
  trustIn,
  WatchedTls,
} from "@holdfast/node";

/** Paths of PEM files. They are read again when they change. */
export interface ClientTls extends TlsRules {
  readonly certificateFile: string;
  readonly keyFile: string;
  /** If set, each client needs a certificate of this CA, whose common name is its user. */
  readonly caFile?: string | undefined;
}

interface Credentials extends Prepared {
  /** Secures the connections that it is given. Doesn't listen. */
  readonly server: Server;
}

/** Between two lines about refused clients, which come back at once. */
const QUIET_MS = 10_000;

/** A proxy offers both and sends all on the one that is chosen, and gRPC needs HTTP/2. */
const PROTOCOLS = ["h2", "http/1.1"];

export class TlsAcceptor {
  readonly #tls: WatchedTls<Credentials>;
  readonly #onLine: (line: string) => void;
  /** Connections during their handshake, by their two ends. */
  readonly #waiting = new Map<string, (secured: TLSSocket) => void>();
  #quietUntil = 0;

  private constructor(tls: WatchedTls<Credentials>, onLine: (line: string) => void) {
    this.#tls = tls;
    this.#onLine = onLine;
    tls.watch(({ problem, revokedCount }) => {
      if (problem !== undefined) onLine(`TLS for clients has a problem: ${problem}`);
      if (revokedCount === undefined) return;
      onLine(`TLS for clients uses a new revocation list, with ${revokedCount} on it`);
    });
  }

  /** Rejects with `TlsError`. */
  static async open(files: ClientTls, onLine: (line: string) => void): Promise<TlsAcceptor> {
    const prepare = (pem: Pem): Credentials => ({
      ...checkServerPem(pem, files, Date.now()),
      server: serverFor(pem, files),
    });
    return new TlsAcceptor(await WatchedTls.open(files, prepare), onLine);
  }

  /** Calls `then` after the handshake. If that fails, the socket closes instead. */
  secure(socket: Socket, then: (secured: TLSSocket) => void): void {
    const ends = endsOf(socket);
    this.#waiting.set(ends, then);
    socket.once("close", () => this.#waiting.get(ends) === then && this.#waiting.delete(ends));
    const { server } = this.#tls.current;
    if (server.listenerCount("secureConnection") === 0) {
      server.on("secureConnection", (secured) => this.#onSecured(secured));
      server.on("tlsClientError", (error, failed) => this.#refuse(failed, reasonOf(error, failed)));
    }
    server.emit("connection", socket);
  }

  close(): void {
    this.#tls.close();
  }

  #onSecured(socket: TLSSocket): void {
    // Until Node 20.20, an error without a listener ends the process. "close" always follows.
    socket.on("error", () => {});
    const then = this.#waiting.get(endsOf(socket));
    const fault = then && this.#tls.admit(socket);
    if (then !== undefined && fault === undefined) then(socket);
    else this.#refuse(socket, fault && `its certificate ${fault}`);
  }

  /** Without a reason it has just left, as probes of the port do. */
  #refuse(socket: TLSSocket, reason: string | undefined): void {
    socket.destroy();
    if (reason === undefined || performance.now() < this.#quietUntil) return;
    this.#quietUntil = performance.now() + QUIET_MS;
    this.#onLine(`The TLS handshake with a client has failed: ${reason}`);
  }
}

const NO_TLS = "it doesn't use TLS, so give it a URL with https://";
const REASONS: Partial<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: NO_TLS,
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "it has no certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: "it offers none of the allowed versions of TLS",
  ERR_SSL_NO_SHARED_CIPHER: "it offers no allowed cipher suite that fits this server's key",
};

function reasonOf(
  { code = "" }: NodeJS.ErrnoException,
  { authorizationError }: TLSSocket,
): string | undefined {
  if (authorizationError) return `its certificate ${clientFault(String(authorizationError))}`;
  return REASONS[code] ?? (code.startsWith("ERR_SSL_") ? code : undefined);
}

function serverFor({ cert, key, ca }: Pem, options: ClientTls): Server {
  const { certificateFile, caFile } = options;
  const mutual = caFile && { ...trustIn(ca, caFile), requestCert: true, rejectUnauthorized: true };
  try {
    return serverWith({ cert, key, ALPNProtocols: PROTOCOLS, ...protocolOf(options), ...mutual });
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new TlsError(`The certificate in ${certificateFile} can't be used: ${reason}`, { cause });
  }
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
