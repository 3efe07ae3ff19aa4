/**
 * Calls etcd's methods as gRPC does, and checks what holds for all of them: who is served, for how
 * long, and that a call ends by its deadline.
 */

import type { Message } from "@holdfast/kv";
import { Call, RpcError } from "@holdfast/server";
import type { Dice } from "@holdfast/sim";
import { LAG_MS } from "../checks/calm.ts";
import type { Check } from "../checks/checks.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { AuthHistory, type Identity, type Rights, rankOf, rightsIn } from "./auth-history.ts";
import { Endpoint } from "./endpoint.ts";

/** A row of the table in docs/reference/security.md, for one call. */
export interface Need<R> {
  readonly row: Check & `access: ${string}`;
  /** Needed for this response. Without one: to keep a stream or a waiting call open. */
  least(rights: Rights, response?: R): boolean;
  /** With this, the call must not be denied. Default: `least`. */
  most?(rights: Rights): boolean;
  /** The member may decide by its own copy, which may be old. */
  readonly isLocal?: boolean;
  /** The revision at which the content of a response was written. */
  revisionOf?(response: R): number;
}

export interface Rpc<R> {
  /** Like `KV/Put`. */
  readonly method: string;
  readonly request: object;
  readonly need: Need<R>;
  readonly as: Identity;
  /** Default: any member. */
  readonly on?: Endpoint | undefined;
  /** Sent as `grpc-timeout`. The client doesn't cancel the call then, as if it had stalled. */
  readonly timeoutMs?: number | undefined;
  /** The client cancels the call after this time. */
  readonly cancelMs?: number | undefined;
  /** Further requests of a stream, each with the time before it. */
  readonly more?: readonly (readonly [afterMs: number, request: object])[];
  /** Returns the time until the client takes the next response, or false to cancel the call. */
  onResponse?(response: R): number | false;
}

/** Neither is set if the member has died, or the client has canceled the call. */
export interface Outcome<R> {
  readonly value?: R;
  readonly error?: RpcError;
}

interface Pending {
  readonly rpc: Rpc<unknown>;
  readonly on: Endpoint;
  readonly call: Call;
  readonly beganAt: number;
  /** By the clock of the member. */
  deadlineMs: number;
  /** Of auth when the call began: on its member, and in the cluster. */
  readonly localRank: number;
  readonly rank: number;
  readonly end: (outcome: Outcome<unknown>) => void;
  /** When it was last seen to have its permission. */
  allowedAt: number;
  /** Ticks at which it was overdue, and its member could run. */
  late: number;
}

/** For the change to reach the member, and for a waiter to delete its key. */
const REVOKE_MS = LAG_MS + 1000;
/** For calls that have no deadline, and don't wait for other clients. */
const ANSWER_MS = 30_000;
const DENIED = /permission denied|invalid auth token|user name is empty|auth store is old/;

export class Rpcs {
  readonly scene: Scene;
  readonly dice: Dice;
  readonly auth: AuthHistory = new AuthHistory();
  readonly #endpoints = new Map<Program, Endpoint>();
  readonly #pending = new Set<Pending>();

  constructor(scene: Scene) {
    this.scene = scene;
    this.dice = scene.world.dice.fork("server");
    scene.ticks.add(() => this.#tick());
  }

  serve(program: Program): void {
    this.#endpoints.set(program, new Endpoint(program));
  }

  endpointOf(program: Program | undefined): Endpoint | undefined {
    return program && this.#endpoints.get(program);
  }

  /** As a server does before its member closes. */
  stopServing(program: Program): void {
    this.#endpoints.get(program)?.calls.close();
    this.#endpoints.delete(program);
    for (const pending of this.#pending) {
      if (pending.on.program !== program) continue;
      pending.call.signal.fire();
      // Its client has lost the connection, so only the method has yet to return.
      pending.deadlineMs = program.clock.now() + ANSWER_MS;
    }
  }

  /** Undefined if all members are down. */
  anyEndpoint(): Endpoint | undefined {
    const open = [...this.#endpoints.values()].filter(({ program }) => program.process.isAlive);
    return open.length === 0 ? undefined : this.dice.pick(open);
  }

  sleep(ms: number): Promise<void> {
    return this.scene.world.clock.sleep(ms);
  }

  /** Of a stream, `value` is the last response. */
  async call<R>(rpc: Rpc<R>): Promise<Outcome<R>> {
    await this.sleep(this.dice.between(0, this.scene.world.plan.latencyMs));
    const on = rpc.on ?? this.anyEndpoint();
    if (on === undefined || !this.#endpoints.has(on.program)) return {};
    const text = `${rpc.method} as ${rpc.as.user}`;
    this.scene.judge.say(on.program, `is called: ${text} ${requestText(rpc.request)}`);
    const outcome = await new Promise<Outcome<unknown>>((end) => this.#begin(rpc, on, end));
    const result = outcome.error?.message ?? (outcome.value === undefined ? "no answer" : "ok");
    this.scene.judge.say(on.program, `ends ${text}: ${result}`);
    return outcome as Outcome<R>;
  }

  #begin(rpc: Rpc<unknown>, on: Endpoint, end: Pending["end"]): void {
    const { now, judge } = this.scene;
    const { program, member } = on;
    const call = callOf(rpc, program);
    const { kind, isEndless } = on.method(rpc.method);
    const limitMs = kind === "stream" || isEndless === true ? Number.POSITIVE_INFINITY : ANSWER_MS;
    const pending = {
      ...{ rpc, on, call, end, beganAt: now, allowedAt: now, late: 0 },
      ...{ localRank: rankOf(member.store), rank: this.auth.now.rank },
      deadlineMs: Number.POSITIVE_INFINITY,
    };
    this.#pending.add(pending);
    program.process.deliver("io", () => {
      pending.deadlineMs = program.clock.now() + (rpc.timeoutMs ?? limitMs);
      if (rpc.cancelMs !== undefined) program.after(rpc.cancelMs, () => call.signal.fire());
      judge.spawn(this.#run(pending));
    });
  }

  async #run(pending: Pending): Promise<void> {
    const { call } = pending;
    let outcome: Outcome<unknown>;
    try {
      const late = new Promise((_resolve, reject) => pending.on.calls.deadlines.add(call, reject));
      outcome = { value: await Promise.race([this.#answer(pending), late]) };
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      outcome = call.signal.aborted && call.failure === undefined ? {} : { error };
    }
    call.signal.fire();
    this.#pending.delete(pending);
    if (outcome.error !== undefined) this.#checkError(pending, outcome.error);
    pending.end(outcome);
  }

  async #answer(pending: Pending): Promise<unknown> {
    const { rpc, on, call } = pending;
    const method = on.method(rpc.method);
    const message = method.request as Message<object>;
    const decoded = (request: object): object => message.decode(message.encode(request)) ?? {};
    if (method.kind === "unary") {
      call.encoded = message.encode(rpc.request);
      const response = await on.calls.answer(method, decoded(rpc.request), call);
      this.#checkServed(pending, response);
      return response;
    }
    async function* requests(): AsyncGenerator<object> {
      yield decoded(rpc.request);
      for (const [afterMs, request] of rpc.more ?? []) {
        await on.program.sleep(afterMs);
        if (!call.signal.aborted) yield decoded(request);
      }
    }
    let last: unknown;
    await on.calls.stream(method, requests(), call, (response) => {
      last = response;
      this.#checkServed(pending, response);
      const waitMs = rpc.onResponse?.(response) ?? 0;
      if (waitMs === false) on.program.after(0, () => call.signal.fire());
      return waitMs === false || waitMs === 0 ? undefined : on.program.sleep(waitMs);
    });
    return last;
  }

  /** The caller had the permission at some moment in which the response may have been made. */
  #checkServed({ rpc, on, localRank, rank }: Pending, response: unknown): void {
    const { need, as } = rpc;
    const writtenIn = this.auth.rankAt(need.revisionOf?.(response) ?? 0);
    const states = this.auth.since(Math.max(need.isLocal === true ? localRank : rank, writtenIn));
    if (states.some(({ isEnabled }) => !isEnabled)) return;
    const isAllowed = states.some((state) => need.least(rightsIn(state, as), response));
    const detail = (): string => `${rpc.method} serves ${JSON.stringify(as, ["user", "password"])}`;
    this.scene.judge.expect(need.row, isAllowed, on.program, detail);
  }

  #checkError(pending: Pending, error: RpcError): void {
    const { rpc, on, beganAt } = pending;
    const { judge, calm } = this.scene;
    const detail = (): string => `${rpc.method} as ${rpc.as.user} fails with ${error.message}`;
    if (DENIED.test(error.message)) {
      const isFair = !this.#isSurelyAllowed(pending);
      judge.expect("access: no one else is denied", isFair, on.program, detail);
    }
    if (error.message.includes("space exceeded")) {
      const isData = rpc.method.startsWith("KV/");
      judge.expect("quota: refuses no lock, lease or user", isData, on.program, detail);
    }
    const isBug = error.message.startsWith("internal error");
    judge.expect("call: fails only as promised", !isBug, on.program, detail);
    const isHasty = rpc.timeoutMs !== undefined || on.program.isClosing;
    if (isHasty || !calm.isSince(on.program, beganAt)) return;
    judge.expect("call: succeeds while all is well", error.httpStatus < 503, on.program, detail);
  }

  #isSurelyAllowed({ rpc: { need, as }, on, localRank }: Pending): boolean {
    const from = as.token?.from.rank ?? localRank;
    const states = this.auth.since(Math.max(localRank, from));
    // A member that has loaded a snapshot may end sessions from before the last change in it.
    const hasSnapshot = (on.member.parts?.replica.status().snapshotIndex ?? 0) > 0;
    const isOld = as.password !== undefined && hasSnapshot && from !== this.auth.now.rank;
    const epoch = (as.token?.from ?? this.auth.now).epoch;
    const isAllowed = states.every((state) => {
      const rights = rightsIn(state, as);
      const isSame = state.isEnabled === this.auth.now.isEnabled && state.epoch === epoch;
      return isSame && need.least(rights) && need.most?.(rights) !== false;
    });
    return isAllowed && !this.scene.judge.excuses("token-before-snapshot", isOld);
  }

  #tick(): void {
    const { judge, calm, now } = this.scene;
    for (const pending of this.#pending) {
      const { rpc, call, on } = pending;
      const { program } = on;
      const text = (): string => `${rpc.method} as ${rpc.as.user}`;
      if (!program.process.isAlive) {
        this.#pending.delete(pending);
        pending.end({});
      }
      if (!program.isAwake) continue;
      if (program.clock.now() > pending.deadlineMs) pending.late++;
      judge.expect("rpc: ends by its deadline", pending.late < 2, program, text);
      const isAllowed = rpc.need.least(rightsIn(this.auth.now, rpc.as));
      if (isAllowed || call.signal.aborted || !calm.isFor(program, 0)) pending.allowedAt = now;
      if (pending.allowedAt === now) continue;
      const isInTime = now - pending.allowedAt < REVOKE_MS;
      judge.expect("access: a call ends with its permission", isInTime, program, text);
    }
  }
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}

/** All keys that begin with `prefix`. */
export function rangeOf(prefix: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = bytesOf(prefix);
  return { key, rangeEnd: key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte)) };
}

function callOf({ as, timeoutMs }: Rpc<unknown>, { clock }: Program): Call {
  const { user, password, token } = as;
  const basic = password === undefined ? undefined : `Basic ${btoa(`${user}:${password}`)}`;
  const metadata: Record<string, string | undefined> = {
    token: token?.text,
    authorization: basic,
    "grpc-timeout": timeoutMs === undefined ? undefined : `${timeoutMs}m`,
  };
  const peer = { address: "client:1", name: password === undefined ? user : undefined };
  return new Call("protobuf", peer, { metadata: (name) => metadata[name] }, clock);
}

function requestText(request: object): string {
  return JSON.stringify(request, (_name, value: unknown) => {
    if (value instanceof Uint8Array) return String.fromCharCode(...value.subarray(0, 40));
    return typeof value === "bigint" ? value.toString(16) : value;
  });
}
