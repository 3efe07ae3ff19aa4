/**
 * Tokens need no entry in the log. Each is signed with the salted hash of its user's password,
 * which all members have and which goes with the password or the user.
 */

import { assert } from "@holdfast/raft";
import type { Host } from "../service/host.ts";
import { type Accounts, type CheckedPassword, hashOf, Session } from "./session.ts";

/** As in etcd, each use extends it on the member that sees it. Members may lose that. */
const TTL_MS = 300_000;
/** Uses closer together than this don't change the order in which tokens are forgotten. */
const REORDER_MS = 1000;
const USED_MAX = 20_000;

/** The user in base64, the auth revision and the time of issue, and the signature of these. */
const TOKEN =
  /^(?<signed>(?<user>[\w-]+)\.(?<revision>\d{1,15})\.(?<at>\d{1,15}))\.(?<mac>[\w-]{43})$/;

export interface TokenOptions {
  readonly host: Host;
  /** A clock that no one sets, in ms. */
  readonly monotonicNow: () => number;
  readonly clusterId: () => number;
}

/** The last use of a token, or its issue. */
interface Use {
  readonly session: Session;
  atMs: number;
  monotonicMs: number;
  /** It stays so if the wall clock is set back. */
  isExpired: boolean;
  /** When it was moved to the end of the order, by the monotonic clock. */
  orderedMs: number;
}

export class Tokens {
  readonly #accounts: Accounts;
  readonly #options: TokenOptions;
  /** Longest unused first. */
  readonly #used = new Map<string, Use>();

  constructor(accounts: Accounts, options: TokenOptions) {
    this.#accounts = accounts;
    this.#options = options;
  }

  issue(user: string, password: CheckedPassword): string {
    const name = Buffer.from(user).toString("base64url");
    const atMs = this.#options.host.date();
    const signed = `${name}.${this.#revisionBase + password.revision}.${atMs}`;
    const token = `${signed}.${this.#signatureOf(signed, password.hash)}`;
    this.#keep(token, this.#firstUse(new Session(this.#accounts, user, password), atMs));
    return token;
  }

  /** Whether it says that its issuer knew more than this member does. */
  isAhead(token: string): boolean {
    const { isEnabled, revision } = this.#accounts.auth;
    if (isEnabled && this.#used.has(token)) return false;
    const issued = this.#revisionIn(TOKEN.exec(token)?.groups?.["revision"]);
    // Disabling auth is a new revision, but enabling it isn't.
    return isEnabled ? issued > revision : issued >= revision;
  }

  /** Extends the token, and returns its session. Undefined if it is invalid. */
  use(token: string): Session | undefined {
    const known = this.#used.get(token);
    const use = known ?? this.#read(token);
    if (use === undefined || !use.session.isValid) return undefined;
    const now = this.#options.host.date();
    const monotonicMs = this.#options.monotonicNow();
    // The issuer's clock may be ahead, but a token from the far future would last until then.
    use.isExpired ||= Math.abs(now - use.atMs) > TTL_MS || monotonicMs - use.monotonicMs > TTL_MS;
    use.atMs = now;
    use.monotonicMs = monotonicMs;
    if (known === undefined || monotonicMs - use.orderedMs > REORDER_MS) this.#keep(token, use);
    return use.isExpired ? undefined : use.session;
  }

  #keep(token: string, use: Use): void {
    use.orderedMs = use.monotonicMs;
    this.#used.delete(token);
    this.#used.set(token, use);
    const [oldest = ""] = this.#used.keys();
    if (this.#used.size > USED_MAX) this.#used.delete(oldest);
  }

  #read(token: string): Use | undefined {
    const { signed = "", user = "", revision, at, mac = "" } = TOKEN.exec(token)?.groups ?? {};
    const { auth } = this.#accounts;
    const name = Buffer.from(user, "base64url").toString();
    const password = { hash: hashOf(auth, name), revision: this.#revisionIn(revision) };
    // Anyone could sign with an empty key.
    if (mac === "" || password.hash === "" || password.revision > auth.revision) return undefined;
    const wanted = Buffer.from(this.#signatureOf(signed, password.hash));
    if (!this.#options.host.timingSafeEqual(Buffer.from(mac), wanted)) return undefined;
    return this.#firstUse(new Session(this.#accounts, name, password), Number(at));
  }

  #firstUse(session: Session, atMs: number): Use {
    const monotonicMs = this.#options.monotonicNow();
    return { session, atMs, monotonicMs, isExpired: false, orderedMs: monotonicMs };
  }

  /**
   * A cluster that is restored from a backup has the same hashes. So each cluster counts revisions
   * in tokens from another base, and never reaches those of the others.
   */
  get #revisionBase(): number {
    return (1 + (this.#options.clusterId() % 999_983)) * 1e9;
  }

  /** The revision of another cluster counts as one that this cluster never reaches. */
  #revisionIn(digits: string | undefined): number {
    const [written, base] = [Number(digits), this.#revisionBase];
    return written < base ? Number.POSITIVE_INFINITY : written - base;
  }

  #signatureOf(text: string, hash: string): string {
    assert(hash !== "", "tokens: anyone could sign with an empty key");
    return this.#options.host.hmac(hash, text).toString("base64url");
  }
}
