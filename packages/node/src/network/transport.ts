/** How connections are made, and why they fail. Plain TCP is here, and TLS in files of its own. */

import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import type { Address } from "../basics/address.ts";
import { nextTick } from "../system/timers.ts";
import { CHAIN_FAULTS } from "../tls/certificate.ts";
import type { RejectReason, Reporter } from "./report.ts";

/** An address, and how to look up its host. */
export interface Target extends Address {
  readonly lookup: LookupFunction;
  /** A connection that leads there already. It is used in place of a new one. */
  readonly socket?: Socket;
  /** With TLS, a certificate for this host is accepted too. */
  readonly alias?: string | undefined;
}

export interface Transport {
  /** What it shows to the members that it dials. */
  readonly dialsWith: "nothing" | "secret" | "certificate";
  /** Calls `onReady` once data can be sent. A failure is an event of the socket. */
  connect(target: Target, onReady: () => void): Socket;
  /** Prepares an incoming connection. Calls neither function if it closes before that. */
  accept(socket: Socket, caller: Acceptance): void;
  /** Reports changes and problems of its files until `close`. */
  watch?(reporter: Reporter): void;
  close?(): void;
}

/** What keeps the certificate of a caller from being that of a member on one of these hosts. */
export type MemberCheck = (hosts: readonly string[]) => string | undefined;

export interface Acceptance {
  /** The caller has come through the socket in the data directory. */
  readonly hasDirectory: boolean;
  /**
   * Data can be exchanged through `socket`, which ignores errors. `certificate` is set if the
   * caller has the secret, or a certificate that the CA has signed, which is enough for a client.
   */
  readonly ready: (socket: Socket, certificate?: MemberCheck) => void;
  /** The connection must be closed. `detail` is for people. */
  readonly refuse: (why: RejectReason, detail?: string) => void;
}

export const PLAIN_TCP: Transport = {
  dialsWith: "nothing",
  connect(target, onReady) {
    if (target.socket === undefined) return connect(target, onReady);
    nextTick(onReady);
    return target.socket;
  },
  accept: (socket, { ready }) => ready(socket),
};

/** Connects to this IP address without asking DNS. TLS still checks the host name of the target. */
export function viaIp(transport: Transport, ip: string): Transport {
  const found = { address: ip, family: isIP(ip) };
  // Like a real lookup, it answers after the caller has added its listeners to the socket.
  const lookup: LookupFunction = (_, { all }, done) =>
    nextTick(() => (all === true ? done(null, [found]) : done(null, ip, found.family)));
  return withTarget(transport, () => ({ lookup }));
}

/** Uses a connection that exists already. TLS still checks the host name of the target. */
export function overSocket(transport: Transport, socket: Socket): Transport {
  return withTarget(transport, () => ({ socket }));
}

/** Also accepts a certificate for the host that `alias` returns at the time of each dial. */
export function withAlias(transport: Transport, alias: () => string | undefined): Transport {
  return withTarget(transport, () => ({ alias: alias() }));
}

/** Why a connection could not be made or was lost: a sentence, or the key of one in the log. */
export function reasonOf(
  { code = "", message, name }: NodeJS.ErrnoException,
  dialsWith: Transport["dialsWith"],
): string {
  const hasSecret = dialsWith === "secret";
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return hasSecret ? "is-open" : "no-tls";
  // Node, Bun and Deno each have their own words for an alert.
  const words = `${code} ${message}`;
  const fault = CHAIN_FAULTS[code];
  if (hasSecret && (fault !== undefined || /certificate.?required/i.test(words))) return "uses-tls";
  if (hasSecret && /alert/i.test(words)) return "other-secret";
  if (code.endsWith("_ALERT_HANDSHAKE_FAILURE")) return "uses-secret";
  // The messages of OpenSSL have several lines.
  if (code.startsWith("ERR_SSL_")) return code;
  if (fault !== undefined) return `its certificate ${fault}`;
  // If a name has several addresses, the error has a code but no message.
  return message || code || name;
}

function withTarget(transport: Transport, more: () => Partial<Target>): Transport {
  return {
    dialsWith: transport.dialsWith,
    connect: (target, onReady) => transport.connect({ ...target, ...more() }, onReady),
    accept: (incoming, caller) => transport.accept(incoming, caller),
  };
}
