/** An etcd and a store that get the same requests. */

import { isDeepStrictEqual } from "node:util";
import {
  type Caller,
  type Command,
  type CommandResponse,
  checkRequest,
  type Refusal,
  type Store,
  type StoreErrorCode,
} from "@holdfast/kv";
import type { Answers } from "./comparison.ts";
import { OPERATIONS_MAX } from "./draw-request.ts";
import type { Etcd } from "./etcd.ts";
import { callOf, type Request } from "./gateway-request.ts";
import { comparable, errorBody, type ReadBody, responseBody } from "./gateway-response.ts";
import { type OpenWatch, WatchPair } from "./watch-pair.ts";

/** What is compared with etcd. */
export type ComparedStore = Pick<
  Store,
  "apply" | "expire" | "range" | "watch" | "revision" | "compactedRevision"
> & {
  readonly auth: Pick<Store["auth"], "isEnabled" | "revision" | "answer" | "userWithPassword">;
};

export type ComparedEtcd = Pick<Etcd, "call" | "open">;

type Authenticate = Extract<Request, { readonly kind: "authenticate" }>;

/** A token of etcd, and who has it. */
interface Login extends Caller {
  readonly token: string;
}

/** The password of all users. */
export const PASSWORD = "secret";

export class Pair {
  readonly #etcd: ComparedEtcd;
  readonly #store: ComparedStore;
  /** The revision of the store. A new one has 1. */
  revision = 1;
  /** The logins of each user, the last one at the end. */
  readonly #logins = new Map<string, Login[]>();
  /** Only one at a time. */
  #watch: WatchPair | undefined;
  /** The log time of the store in ms. etcd's time is real. */
  #timeMs = 0;

  constructor(etcd: ComparedEtcd, store: ComparedStore) {
    this.#etcd = etcd;
    this.#store = store;
  }

  async ask(request: Request): Promise<Answers<Request>> {
    if (request.kind === "watch") return await this.#openWatch(request);
    const answers = await this.#answers(request);
    return answers.isEqual ? ((await this.#watchDifference()) ?? answers) : answers;
  }

  /** The lease with this time to live in s ends. Returns the events if they aren't equal. */
  async expire(ttl: number): Promise<Answers<Request> | undefined> {
    this.#timeMs += ttl * 1000;
    const response = this.#store.expire(this.#timeMs);
    this.revision = response?.revision ?? this.revision;
    return await this.#watchDifference();
  }

  get compactedRevision(): number {
    return this.#store.compactedRevision;
  }

  closeWatch(): void {
    this.#watch?.close();
    this.#watch = undefined;
  }

  async #openWatch(request: OpenWatch): Promise<Answers<Request>> {
    this.#watch = await WatchPair.open(request, this.#store, this.#etcd);
    const { store, etcd } = this.#watch;
    return { request, store, etcd, isEqual: isDeepStrictEqual(store, etcd), error: undefined };
  }

  async #watchDifference(): Promise<Answers<Request> | undefined> {
    if (this.#watch === undefined) return undefined;
    await this.#watch.catchUp();
    const { request, store, etcd } = this.#watch;
    if (isDeepStrictEqual(store, etcd)) return undefined;
    return { request, store, etcd, isEqual: false, error: undefined };
  }

  async #answers(request: Exclude<Request, OpenWatch>): Promise<Answers<Request>> {
    const login = await this.#loginOf(request);
    const response = this.#respond(request, login);
    const error = response.kind === "refused" ? response.error : undefined;
    const store = response.kind === "refused" ? errorBody(response.error) : responseBody(response);
    const call = { ...callOf(request), token: login?.token };
    // A panic of etcd is an answer too.
    const etcd = await this.#etcd.call(call).then(comparable, String);
    return { request, store, etcd, isEqual: isDeepStrictEqual(store, etcd), error };
  }

  /** Undefined if the user can't log in now, or nobody sends the request. */
  async #loginOf({ caller: user, hasOldToken }: Request): Promise<Login | undefined> {
    const { auth } = this.#store;
    if (user === undefined || !auth.isEnabled) return undefined;
    const logins = this.#logins.get(user) ?? [];
    this.#logins.set(user, logins);
    const old = logins.findLast(({ authRevision }) => authRevision < auth.revision);
    if (hasOldToken === true && old !== undefined) return old;
    if (typeof auth.userWithPassword(user) === "string") return undefined;
    const last = logins.at(-1);
    if (last?.authRevision === auth.revision) return last;
    const call = callOf({ kind: "authenticate", name: user, password: PASSWORD });
    const { token } = (await this.#etcd.call(call)) as { readonly token?: string };
    if (token === undefined) throw new Error(`etcd has no token for ${user}`);
    const login = { token, user, authRevision: auth.revision };
    logins.push(login);
    return login;
  }

  #respond(
    request: Exclude<Request, OpenWatch>,
    caller: Caller | undefined,
  ): CommandResponse | ReadBody {
    const { revision } = this;
    const error = whyRefused(request);
    if (error !== undefined) return { ...refused(error), revision };
    switch (request.kind) {
      case "range":
        return { kind: "range", revision, ...this.#store.range(request, caller) };
      case "user-get":
      case "user-list":
      case "role-get":
      case "role-list": {
        const answer = this.#store.auth.answer(request, caller);
        return { revision, ...(typeof answer === "string" ? refused(answer) : answer) };
      }
      case "authenticate":
        return { revision, ...this.#authenticate(request) };
      default:
        return this.#apply(request, caller);
    }
  }

  #authenticate(request: Authenticate): Refusal | { readonly kind: "authenticate" } {
    const user = this.#store.auth.userWithPassword(request.name);
    if (typeof user === "string") return refused(user);
    if (user.hashedPassword === request.password) return { kind: "authenticate" };
    return refused("authentication-failed");
  }

  #apply(command: Command, caller: Caller | undefined): CommandResponse {
    // The server's task, but here a password is its own hash.
    const hashed =
      "password" in command ? { ...command, hashedPassword: command.password } : command;
    const response = this.#store.apply(hashed, this.#timeMs, caller);
    if (response === undefined) throw new Error("There are few keys, so no command takes long");
    this.revision = response.revision;
    return response;
  }
}

function refused(error: StoreErrorCode): Refusal {
  return { kind: "refused", error };
}

function whyRefused(request: Request): StoreErrorCode | undefined {
  switch (request.kind) {
    case "range":
    case "put":
    case "delete-range":
    case "txn":
      return checkRequest(request, OPERATIONS_MAX);
    default:
      return undefined;
  }
}
