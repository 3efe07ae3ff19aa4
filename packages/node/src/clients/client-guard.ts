/** Who is served on the port for peers while auth is enabled: members, and root by certificate. */

import { createHash, timingSafeEqual } from "node:crypto";
import type { Socket } from "node:net";
import type { Guard, MemberStore } from "@holdfast/member/internal";
import type { Replica } from "@holdfast/replica";
import { addressFlaw, parseAddress } from "../network/address.ts";
import type { MemberCheck } from "../network/transport.ts";
import { commonNameOf } from "../tls/certificate.ts";

/** Fields of an operator's request. */
export type Credentials =
  /** It comes from a member that has checked who asks. */
  | { readonly pass: string }
  /** It is made for callers that weren't checked, so the sender's certificate doesn't count. */
  | { readonly isRelayed: true };

type GuardedReplica = Pick<Replica<unknown>, "members" | "secret">;

/** The list of members is open in etcd's API, too. */
const OPEN_CALLS: readonly unknown[] = ["members", "roster"];

const AS_ROOT = "a certificate whose common name is a user with the role root";
const NO_TLS =
  `Auth is enabled, so this port serves only members: use TLS between them and ${AS_ROOT}, ` +
  "or use etcdctl --user on the port for clients";
const NOT_ROOT = `Auth is enabled, so this port needs a member's certificate, or ${AS_ROOT}`;
const NO_NAMES =
  "Auth is enabled, so this port needs a member's certificate: the name in another one counts " +
  "only if the server has --client-cert-auth";
const RELAYED = "Auth is enabled, and the sender hasn't checked who asks: sign in at a member";

export class ClientGuard {
  /** A bare node has none. */
  store: Pick<MemberStore, "local"> | undefined;
  /** The common name of a certificate is not a user, so only members are served. */
  ignoresCertificateNames = false;
  readonly #replica: GuardedReplica;

  constructor(replica: GuardedReplica) {
    this.#replica = replica;
  }

  /** For the requests of this member. It may be behind, and not know yet that auth is enabled. */
  get credentials(): Credentials {
    const pass = this.store?.local.auth.isEnabled === true ? this.#pass : undefined;
    return pass === undefined ? { isRelayed: true } : { pass };
  }

  /** `certificate` is undefined without TLS. */
  guardOf(socket: Socket, certificate: MemberCheck | undefined): Guard {
    const user = commonNameOf(socket);
    let isMember: boolean | undefined;
    return (request) => {
      const auth = this.store?.local.auth;
      if (auth?.isEnabled !== true || OPEN_CALLS.includes(request?.call)) return undefined;
      if (request?.["isRelayed"] === true) return RELAYED;
      if (certificate === undefined) return this.#isPass(request?.["pass"]) ? undefined : NO_TLS;
      if (this.#isRoot(user)) return undefined;
      isMember ??= certificate(this.#hosts) === undefined;
      return isMember ? undefined : this.#notRoot;
    };
  }

  #isRoot(user: string | undefined): boolean {
    if (user === undefined || this.ignoresCertificateNames) return false;
    return this.store?.local.auth.whyNotRoot({ user, authRevision: 0 }) === undefined;
  }

  get #notRoot(): string {
    return this.ignoresCertificateNames ? NO_NAMES : NOT_ROOT;
  }

  get #hosts(): readonly string[] {
    const addresses = this.#replica.members.nodes.map(({ address }) => address);
    return addresses.filter((one) => !addressFlaw(one)).map((one) => parseAddress(one).host);
  }

  /** Like the handshake of members, it keeps out only those who can't see their traffic. */
  get #pass(): string | undefined {
    const { secret } = this.#replica;
    return secret && createHash("sha256").update(secret).digest("hex");
  }

  #isPass(given: unknown): boolean {
    const pass = this.#pass;
    if (typeof given !== "string" || !pass) return false;
    const [one, other] = [Buffer.from(given), Buffer.from(pass)];
    return one.length === other.length && timingSafeEqual(one, other);
  }
}
