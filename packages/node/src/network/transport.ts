/** How connections are made, and why they fail. Plain TCP is here, TLS in `tls-transport.ts`. */

import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import type { Address } from "../basics/address.ts";
import { nextTick } from "../system/timers.ts";
import { CHAIN_FAULTS } from "../tls/certificate.ts";
import type { RejectReason } from "./report.ts";

/** An address, and how to look up its host. */
export interface Target extends Address {
  readonly lookup: LookupFunction;
  /** A connection that leads there already. It is used in place of a new one. */
  readonly socket?: Socket;
  /** With TLS, a certificate for this host is accepted too. */
  readonly alias?: string | undefined;
}

export interface Transport {
  /** Calls `onReady` once data can be sent. A failure is an event of the socket. */
  connect(target: Target, onReady: () => void): Socket;
  /** Prepares an incoming connection. Calls neither function if it closes before that. */
  accept(socket: Socket, caller: Acceptance): void;
}

/** What keeps the certificate of a caller from being that of a member on one of these hosts. */
export type MemberCheck = (hosts: readonly string[]) => string | undefined;

export interface Acceptance {
  /**
   * Data can be exchanged through `socket`, which ignores errors. With TLS, the CA has signed the
   * certificate, which is enough for a client.
   */
  readonly ready: (socket: Socket, certificate?: MemberCheck) => void;
  /** The connection must be closed. `detail` is for people. */
  readonly refuse: (why: RejectReason, detail?: string) => void;
}

export const PLAIN_TCP: Transport = {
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
  return {
    connect: (target, onReady) => transport.connect({ ...target, lookup }, onReady),
    accept: (socket, caller) => transport.accept(socket, caller),
  };
}

/** Uses a connection that exists already. TLS still checks the host name of the target. */
export function overSocket(transport: Transport, socket: Socket): Transport {
  return {
    connect: (target, onReady) => transport.connect({ ...target, socket }, onReady),
    accept: (incoming, caller) => transport.accept(incoming, caller),
  };
}

/** Also accepts a certificate for the host that `alias` returns at the time of each dial. */
export function withAlias(transport: Transport, alias: () => string | undefined): Transport {
  return {
    connect: (target, onReady) => transport.connect({ ...target, alias: alias() }, onReady),
    accept: (incoming, caller) => transport.accept(incoming, caller),
  };
}

/** Why a connection could not be made or was lost: a sentence, or the key of one in the log. */
export function reasonOf({ code = "", message, name }: NodeJS.ErrnoException): string {
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") return "no-tls";
  // The messages of OpenSSL have several lines.
  if (code.startsWith("ERR_SSL_")) return code;
  const fault = CHAIN_FAULTS[code];
  if (fault !== undefined) return `its certificate ${fault}`;
  // If a name has several addresses, the error has a code but no message.
  return message || code || name;
}
