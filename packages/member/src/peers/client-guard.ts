/** Who is served on the port for peers while auth is enabled: members, and root by certificate. */

import type { StoreMachine } from "@holdfast/kv";
import type { OperatorRequest } from "@holdfast/library";
import type { Replica } from "@holdfast/replica";
import { addressFlaw, parseAddress } from "../basics/address.ts";
import type { PeerAccess } from "./peer-calls.ts";

/**
 * Why the other end of a connection isn't served now, if so. Without a request, that is about the
 * calls of clients.
 */
export type Guard = (request?: OperatorRequest) => string | undefined;

/** Fields of an operator's request. */
export type Credentials =
  /** It comes from a member that has checked who asks. */
  | { readonly pass: string }
  /** It is made for callers that weren't checked, so the sender's certificate doesn't count. */
  | { readonly isRelayed: true };

/** What TLS has proven about a caller. The holder of the secret has a member's certificate. */
export interface Certificate {
  readonly commonName: string | undefined;
  /** Whether it is a member's certificate for one of these hosts. */
  isOfMember(hosts: readonly string[]): boolean;
}

interface GuardParts extends PeerAccess {
  readonly replica: Pick<Replica<unknown>, "members" | "secret">;
  /** A bare node has no store, and so no auth. */
  readonly machine?: StoreMachine;
}

const AS_ROOT = "a certificate whose common name is a user with the role root";
const NO_TLS =
  `Auth is enabled, so this port serves only members: use their secret, or TLS and ${AS_ROOT}, ` +
  "or use etcdctl --user on the port for clients";
const NOT_ROOT = `Auth is enabled, so this port needs a member's certificate, or ${AS_ROOT}`;
const NO_NAMES =
  "Auth is enabled, so this port needs a member's certificate: the name in another one counts " +
  "only if the server has --client-cert-auth";
const RELAYED = "Auth is enabled, and the sender hasn't checked who asks: sign in at a member";

/** Like the handshake of members, it keeps out only those who can't see their traffic. */
export function passOf({ replica: { secret }, hash }: GuardParts): string | undefined {
  return secret && hash(secret);
}

export class ClientGuard {
  readonly #parts: GuardParts;

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** For the requests of this member. It may be behind, and not know yet that auth is enabled. */
  get credentials(): Credentials {
    const pass = this.#isEnabled ? passOf(this.#parts) : undefined;
    return pass === undefined ? { isRelayed: true } : { pass };
  }

  /** Calls another member of this cluster, with the credentials of this one. */
  readonly call: PeerAccess["call"] = (address, request) =>
    this.#parts.call(address, { ...request, ...this.credentials });

  /** `certificate` is undefined for a caller that has proven nothing. */
  guardOf(certificate: Certificate | undefined): Guard {
    let isMember: boolean | undefined;
    return (request) => {
      if (!this.#isEnabled) return undefined;
      if (request?.["isRelayed"] === true) return RELAYED;
      if (certificate === undefined) return this.#isPass(request?.["pass"]) ? undefined : NO_TLS;
      if (this.#isRoot(certificate.commonName)) return undefined;
      isMember ??= certificate.isOfMember(this.#hosts);
      return isMember ? undefined : this.#notRoot;
    };
  }

  get #isEnabled(): boolean {
    return this.#parts.machine?.store.auth.isEnabled === true;
  }

  #isRoot(user: string | undefined): boolean {
    const { machine, ignoresCertificateNames } = this.#parts;
    if (user === undefined || ignoresCertificateNames) return false;
    return machine?.store.auth.whyNotRoot({ user, authRevision: 0 }) === undefined;
  }

  get #notRoot(): string {
    return this.#parts.ignoresCertificateNames ? NO_NAMES : NOT_ROOT;
  }

  get #hosts(): readonly string[] {
    const addresses = this.#parts.replica.members.nodes.map(({ address }) => address);
    return addresses.filter((one) => !addressFlaw(one)).map((one) => parseAddress(one).host);
  }

  /** Takes the same time wherever the first difference is. */
  #isPass(given: unknown): boolean {
    const pass = passOf(this.#parts);
    if (typeof given !== "string" || !pass || given.length !== pass.length) return false;
    let difference = 0;
    for (let at = 0; at < pass.length; at++) {
      difference |= given.charCodeAt(at) ^ pass.charCodeAt(at);
    }
    return difference === 0;
  }
}
