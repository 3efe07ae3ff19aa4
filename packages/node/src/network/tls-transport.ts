/** Mutual TLS between nodes. New certificates are used without a restart. */

import type { Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import { clientFault, nameFault, namesHost, serverNameOf } from "../tls/certificate.ts";
import { allowsServer, chainOf, fromDer, presentedBy } from "../tls/chain.ts";
import { type Credentials, type InternalTlsOptions, makeCredentials } from "../tls/credentials.ts";
import { SECRET_DOMAIN } from "../tls/secret-certificate.ts";
import { WatchedTls } from "../tls/watched-tls.ts";
import { ALERTS } from "./handshake.ts";
import type { Reporter } from "./report.ts";
import { isTls, peek, secure } from "./tls-accept.ts";
import type { Acceptance, MemberCheck, Target, Transport } from "./transport.ts";

export class TlsTransport implements Transport {
  readonly dialsWith = "certificate";
  readonly #tls: WatchedTls<Credentials>;
  /** See `InternalTlsOptions.sharedName`. Empty without one. */
  readonly #sharedNames: readonly string[];

  private constructor(tls: WatchedTls<Credentials>, { sharedName }: InternalTlsOptions) {
    this.#tls = tls;
    this.#sharedNames = sharedName === undefined ? [] : [sharedName];
  }

  /**
   * `host` is the one that other nodes use for this node; undefined for a client. Rejects with
   * `TlsError`.
   */
  static async open(files: InternalTlsOptions, host: string | undefined): Promise<TlsTransport> {
    return new TlsTransport(
      await WatchedTls.open(files, (pem) => makeCredentials(pem, files, host)),
      files,
    );
  }

  connect({ host, port, lookup, socket: open, alias = host }: Target, onReady: () => void): Socket {
    const { context: secureContext } = this.#tls.current;
    const names = [...new Set([...this.#sharedNames, alias, host])];
    const checkServerIdentity = (_: string, { raw }: { readonly raw: Buffer }) => {
      const fault = nameFault(fromDer(raw), names) ?? this.#tls.admit(socket);
      return fault === undefined ? undefined : new Error(`its certificate ${fault}`);
    };
    // Without `rejectUnauthorized`, the variable NODE_TLS_REJECT_UNAUTHORIZED would decide.
    const checks = { secureContext, checkServerIdentity, rejectUnauthorized: true };
    const servername = serverNameOf(host);
    const way = open === undefined ? { port, lookup } : { socket: open };
    const socket: TLSSocket = connect({ host, servername, ...way, ...checks }, onReady);
    return socket;
  }

  accept(socket: Socket, caller: Acceptance): void {
    peek(socket, (first) => {
      if (!isTls(first)) {
        socket.write(ALERTS.needsTls);
        caller.refuse("no-tls");
      } else if (first.includes(SECRET_DOMAIN)) {
        socket.write(ALERTS.needsCertificate);
        caller.refuse("certificate", "it has a secret, but this member needs a certificate");
      } else this.#secure(socket, caller);
    });
  }

  /** Checks the files now, and then every second until `close`. */
  watch(reporter: Reporter): void {
    this.#tls.watch(({ problem, isLasting: isExpiring, isRenewed, revokedCount }) => {
      const { validTo } = this.#tls.current.certificate;
      const event = { kind: "certificate", validTo, problem, isExpiring } as const;
      if (revokedCount !== undefined) reporter.report({ ...event, revokedCount });
      if (revokedCount === undefined || isRenewed) reporter.report(event);
    });
  }

  close(): void {
    this.#tls.close();
  }

  #secure(socket: Socket, caller: Acceptance): void {
    const credentials = this.#tls.current;
    const secured = (ready: TLSSocket): void => this.#onSecured(ready, credentials, caller);
    secure(credentials.server, socket, { secured });
  }

  #onSecured(socket: TLSSocket, credentials: Credentials, caller: Acceptance): void {
    const presented = socket.authorized ? presentedBy(socket) : [];
    if (presented.length > 0) {
      const fault = this.#tls.admit(socket);
      const check: MemberCheck = (hosts) =>
        memberFault(presented, credentials, [...this.#sharedNames, ...hosts]);
      if (fault !== undefined) caller.refuse("certificate", `its certificate ${fault}`);
      else caller.ready(socket, check);
    } else if (socket.getPeerX509Certificate() === undefined) {
      caller.refuse("certificate", "it has no certificate");
    } else {
      const fault = clientFault(String(socket.authorizationError));
      caller.refuse("certificate", `its certificate ${fault}`);
    }
  }
}

/**
 * OpenSSL has verified the caller only as a client. A member must be valid as a server (tls-4),
 * unless members dial with separate certificates. If this one's names no host, theirs needn't.
 */
function memberFault(
  presented: readonly Buffer[],
  { trusted, clientCertificate }: Credentials,
  hosts: readonly string[],
): string | undefined {
  const certificates = presented.map(fromDer);
  const [certificate] = certificates;
  if (certificate === undefined) return "is missing";
  if (clientCertificate === undefined) {
    if (!allowsServer(chainOf(certificates, trusted))) return "is only for clients";
  } else if (!namesHost(clientCertificate) && !namesHost(certificate)) {
    return undefined;
  }
  return nameFault(certificate, hosts);
}
