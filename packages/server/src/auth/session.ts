/** A caller whose credentials were checked. It stays current while users and roles change. */

import type { Caller, Store } from "@holdfast/kv";

/** A member's copy of the store. */
export interface Accounts {
  readonly auth: Store["auth"];
}

/** The hash of a password that the caller knows, and the auth revision at which that was read. */
export interface CheckedPassword {
  readonly hash: string;
  readonly revision: number;
}

export class Session implements Caller {
  readonly user: string;
  readonly #accounts: Accounts;
  readonly #hash: string | undefined;
  /** The latest auth revision at which it is known to have been valid. */
  #revision: number;

  /** Without `password`, the caller has a certificate. */
  constructor(accounts: Accounts, user: string, password?: CheckedPassword) {
    this.user = user;
    this.#accounts = accounts;
    this.#hash = password?.hash;
    this.#revision = password?.revision ?? accounts.auth.revision;
  }

  /**
   * False while auth is disabled. One by password ends permanently then, and when the user is
   * deleted or has another password.
   */
  get isValid(): boolean {
    const { auth } = this.#accounts;
    if (this.#hash === undefined) return auth.isEnabled;
    return this.#revision >= auth.enabledSince && hashOf(auth, this.user) === this.#hash;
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
