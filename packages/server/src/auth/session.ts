/** A caller whose credentials were checked. It stays current while users and roles change. */

import type { Caller, Store } from "@holdfast/kv";

/** A member's copy of the store. */
export interface Accounts {
  readonly auth: Store["auth"];
}

export class Session implements Caller {
  readonly user: string;
  readonly #accounts: Accounts;
  readonly #hash: string | undefined;
  #revision: number;

  /** `hash` is that of the password that the caller knows; undefined if it has a certificate. */
  constructor(accounts: Accounts, user: string, hash?: string) {
    this.user = user;
    this.#accounts = accounts;
    this.#hash = hash;
    this.#revision = accounts.auth.revision;
  }

  /** False once the user is deleted or has another password, and while auth is disabled. */
  get isValid(): boolean {
    const { auth } = this.#accounts;
    return this.#hash === undefined ? auth.isEnabled : hashOf(auth, this.user) === this.#hash;
  }

  /** The store refuses callers with an old one, which only an invalid session keeps. */
  get authRevision(): number {
    if (this.isValid) this.#revision = this.#accounts.auth.revision;
    return this.#revision;
  }
}

/** Empty unless the user can sign in with a password. */
export function hashOf(auth: Store["auth"], name: string): string {
  const user = auth.userWithPassword(name);
  return typeof user === "string" ? "" : user.hashedPassword;
}
