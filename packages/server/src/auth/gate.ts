/** Finds out who makes a call, and whether that user may. */

import type { Access, Call } from "../rpc/call.ts";
import type { KvService } from "../service/kv-service.ts";
import { deadlineExceeded, RpcError, stopped, storeError } from "../service/rpc-error.ts";
import { Passwords } from "./passwords.ts";
import { type Accounts, type CheckedPassword, hashOf, Session } from "./session.ts";
import { Tokens } from "./tokens.ts";

export interface GateOptions {
  readonly passwords?: Passwords;
  /** A certificate then only admits a connection. */
  readonly ignoresCertificateNames?: boolean | undefined;
}

export class Gate {
  readonly passwords: Passwords;
  readonly #service: KvService;
  readonly #accounts: Accounts;
  readonly #tokens: Tokens;
  readonly #ignoresCertificateNames: boolean;

  constructor(service: KvService, options: GateOptions = {}) {
    this.passwords = options.passwords ?? new Passwords(service.host);
    this.#ignoresCertificateNames = options.ignoresCertificateNames === true;
    this.#service = service;
    this.#accounts = service.store.local;
    this.#tokens = new Tokens(this.#accounts, {
      host: service.host,
      monotonicNow: () => service.clock.now(),
      clusterId: () => service.headerAt(0).clusterId,
    });
  }

  /** Resolves with a token. Rejects with `RpcError`. */
  async authenticate(user: string, password: string): Promise<string> {
    const check = await this.#service.ask(({ auth }) => auth.isEnabled && passwordOf(auth, user));
    if (check === false) throw storeError("auth-not-enabled");
    await this.#verify(user, password, check.hash);
    return this.#tokens.issue(user, check);
  }

  /**
   * Sets the caller, or fails with `RpcError`. With `mustBeCurrent`, this member first catches up
   * with the changes of auth. Most calls needn't wait, and get no promise.
   */
  admit(call: Call, access: Access, mustBeCurrent = false): Promise<void> | undefined {
    call.access = access;
    const token = tokenOf(call);
    if (access === "anyone") {
      // It may be invalid: a client sends its old token when it asks for a new one.
      if (token !== "") this.#tokens.use(token);
      return undefined;
    }
    if (mustBeCurrent || (token !== "" && this.#tokens.isAhead(token))) {
      return this.#service.ask(() => {}).then(() => this.#identify(call, token));
    }
    return this.#identify(call, token);
  }

  /** The requests of a stream, each of which extends its token unless that has expired. */
  counted<Q>(requests: AsyncIterable<Q>, call: Call): AsyncIterable<Q> {
    const token = tokenOf(call);
    if (token === "") return requests;
    const source = requests[Symbol.asyncIterator]();
    // Not a generator, which would keep the last request in memory.
    const iterator: AsyncIterator<Q> = {
      next: async () => {
        const next = await source.next();
        if (next.done !== true) this.#tokens.use(token);
        return next;
      },
      return: async () => (await source.return?.()) ?? { done: true, value: undefined },
    };
    return { [Symbol.asyncIterator]: () => iterator };
  }

  /** Why a call that was admitted may not go on. */
  whyRefused(call: Call): RpcError | undefined {
    const { auth } = this.#accounts;
    if (!auth.isEnabled || call.access === "anyone") return undefined;
    const error = auth.whyNotRoot(call.caller);
    if (error === undefined) return undefined;
    if (error === "user-empty") return this.explain(call, storeError(error));
    const isUser = error === "permission-denied";
    return isUser && call.access === "user" ? undefined : storeError("permission-denied");
  }

  /** Throws `RpcError` if a call that was admitted is over, or may not go on. */
  check(call: Call): void {
    const why = call.isLate ? deadlineExceeded() : this.whyRefused(call);
    if (why !== undefined || call.signal.aborted) throw why ?? stopped();
  }

  /** The error for the client. If its session has ended, it should sign in again. */
  explain({ session }: Call, error: RpcError): RpcError {
    const isSignedOut = error.reason === "user-empty" || error.reason === "old-auth-revision";
    return session?.isValid === false && isSignedOut ? invalidToken() : error;
  }

  #identify(call: Call, token: string): Promise<void> | undefined {
    const name = this.#ignoresCertificateNames ? undefined : call.peer.name;
    if (token === "" || !this.#accounts.auth.isEnabled) {
      // Also without auth, so that its streams go on when that is enabled.
      this.#enter(call, name === undefined ? undefined : new Session(this.#accounts, name));
      return undefined;
    }
    if (/^basic /i.test(token)) return this.#enterByPassword(call, token.slice("basic ".length));
    const session = this.#tokens.use(token);
    if (session === undefined) throw invalidToken();
    this.#enter(call, session);
    return undefined;
  }

  /** For browsers. It needs no leader, so that the live page can show why there is none. */
  async #enterByPassword(call: Call, base64: string): Promise<void> {
    const [user = "", ...rest] = Buffer.from(base64, "base64").toString().split(":");
    const check = passwordOf(this.#accounts.auth, user);
    await this.#verify(user, rest.join(":"), check.hash);
    this.#enter(call, new Session(this.#accounts, user, check));
  }

  #enter(call: Call, session: Session | undefined): void {
    call.session = session;
    const refusal = this.whyRefused(call);
    if (refusal !== undefined) throw refusal;
  }

  async #verify(user: string, password: string, hash: string): Promise<void> {
    if (await this.passwords.verify(user, password, hash)) return;
    throw storeError("authentication-failed");
  }
}

/** Empty if the call has none. */
function tokenOf(call: Call): string {
  const given = call.metadata("token") ?? call.metadata("authorization") ?? "";
  return given === "" ? given : given.replace(/^bearer /i, "");
}

/** Both are read before the check, during which auth may be disabled. */
function passwordOf(auth: Accounts["auth"], user: string): CheckedPassword {
  return { hash: hashOf(auth, user), revision: auth.revision };
}

function invalidToken(): RpcError {
  return new RpcError("unauthenticated", "etcdserver: invalid auth token");
}
