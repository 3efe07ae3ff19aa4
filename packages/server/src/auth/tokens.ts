/**
 * Tokens need no entry in the log. Each is signed with the salted hash of its user's password,
 * which all members have and which goes with the password or the user.
 */

import { createHmac, timingSafeEqual } from "node:crypto";
import { type Accounts, hashOf, Session } from "./session.ts";

/** As in etcd, each use extends it on the member that sees it. Members may lose that. */
const TTL_MS = 300_000;
/** Uses closer together than this aren't noted. */
const NOTE_MS = 1000;
const USED_MAX = 20_000;

/** The user in base64, the auth revision and the time of issue, and the signature of these. */
const TOKEN =
  /^(?<signed>(?<user>[\w-]+)\.(?<revision>\d{1,15})\.(?<at>\d{1,15}))\.(?<mac>[\w-]{43})$/;

interface Use {
  readonly session: Session;
  readonly atMs: number;
}

export class Tokens {
  readonly #accounts: Accounts;
  readonly #now: () => number;
  /** Longest unused first. */
  readonly #used = new Map<string, Use>();

  /** `now` is the wall clock, in ms. */
  constructor(accounts: Accounts, now: () => number) {
    this.#accounts = accounts;
    this.#now = now;
  }

  issue(user: string, hash: string): string {
    const name = Buffer.from(user).toString("base64url");
    const signed = `${name}.${this.#accounts.auth.revision}.${this.#now()}`;
    return `${signed}.${signatureOf(signed, hash)}`;
  }

  /** Whether it says that its issuer knew more than this member does. */
  isAhead(token: string): boolean {
    const { isEnabled, revision } = this.#accounts.auth;
    if (isEnabled && this.#used.has(token)) return false;
    const issued = Number(TOKEN.exec(token)?.groups?.["revision"]);
    // Disabling auth is a new revision, but enabling it isn't.
    return isEnabled ? issued > revision : issued >= revision;
  }

  /** Undefined if the token is invalid. */
  sessionOf(token: string): Session | undefined {
    const known = this.#used.get(token);
    const use = known ?? this.#read(token);
    const now = this.#now();
    if (use === undefined || !use.session.isValid || now - use.atMs > TTL_MS) return undefined;
    if (known === undefined || now - known.atMs > NOTE_MS) {
      this.#used.delete(token);
      this.#used.set(token, { session: use.session, atMs: now });
      const [oldest = ""] = this.#used.keys();
      if (this.#used.size > USED_MAX) this.#used.delete(oldest);
    }
    return use.session;
  }

  #read(token: string): Use | undefined {
    const { signed = "", user = "", at, mac = "" } = TOKEN.exec(token)?.groups ?? {};
    const name = Buffer.from(user, "base64url").toString();
    const hash = hashOf(this.#accounts.auth, name);
    // Anyone could sign with an empty key.
    if (mac === "" || hash === "") return undefined;
    if (!timingSafeEqual(Buffer.from(mac), Buffer.from(signatureOf(signed, hash))))
      return undefined;
    return { session: new Session(this.#accounts, name, hash), atMs: Number(at) };
  }
}

function signatureOf(text: string, hash: string): string {
  return createHmac("sha256", hash).update(text).digest("base64url");
}
