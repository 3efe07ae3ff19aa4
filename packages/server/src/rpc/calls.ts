/** Admits and runs the calls of methods, and ends those that would wait in vain on this member. */

import { pause } from "@holdfast/library";
import type { Timer } from "@holdfast/replica";
import type { Gate } from "../auth/gate.ts";
import { setRepeating } from "../service/host.ts";
import type { KvService } from "../service/kv-service.ts";
import {
  deadlineExceeded,
  differs,
  noLeader,
  RpcError,
  rpcError,
  stopped,
} from "../service/rpc-error.ts";
import type { Call } from "./call.ts";
import { CallCounts } from "./call-counts.ts";
import { Deadlines } from "./deadlines.ts";
import type { Method, Send, Streaming, Unary } from "./method.ts";

/** Calls that demand a leader end after this many election timeouts without one. As in etcd. */
const LEADERLESS_TIMEOUTS = 3;

/** A new stream that demands a leader waits this many election timeouts for one. */
const ELECTION_TIMEOUTS = 2;
const POLLS_PER_TIMEOUT = 10;
/** Streams wait before they are admitted, so they need a limit of their own. */
const WAITING_MAX = 2000;

/** Each takes some kB. Kubernetes has about 60 for each API server. */
const LASTING_MAX = 20_000;

const CHANGES_CLUSTER = /^(etcdserverpb\.Cluster|holdfast\.Import)\/|MoveLeader$/;

export class Calls {
  readonly deadlines: Deadlines;
  readonly counts: CallCounts = new CallCounts();
  readonly #service: KvService;
  readonly #gate: Gate;
  /** Streams, and calls that wait for other clients. */
  readonly #lasting = new Set<Call>();
  #checks: Timer | undefined;
  /** Checks in a row that have found no leader. */
  #leaderless = 0;
  /** The number of streams that wait for an election. */
  #waiting = 0;
  #stopListening: () => void = () => {};
  #isClosed = false;

  constructor(service: KvService, gate: Gate) {
    this.#gate = gate;
    this.#service = service;
    this.deadlines = new Deadlines(service.clock);
  }

  /** Rejects with `RpcError`. */
  async answer<Q extends object, R>(method: Unary<Q, R>, request: Q, call: Call): Promise<R> {
    const { clock } = this.#service;
    const beganAt = clock.now();
    const counts = this.counts.of(method);
    let failure: RpcError | undefined;
    counts.started++;
    this.deadlines.add(call);
    try {
      const admission = this.#admit(method, call);
      if (admission !== undefined) await admission;
      if (call.isLate) throw deadlineExceeded();
      if (method.isEndless === true) this.#keep(call);
      const response = await method.answer(request, call);
      // This member may have learned of a change of auth by the read.
      const refusal = method.isRead === true ? this.#gate.whyRefused(call) : undefined;
      if (refusal !== undefined) throw refusal;
      return response;
    } catch (error) {
      failure = this.#failureOf(call, error);
      throw failure;
    } finally {
      counts.end(call, failure);
      // A contended lock would look like a slow server.
      if (method.isEndless !== true) counts.times.record(clock.now() - beganAt);
    }
  }

  /** Resolves after the last response. Rejects with `RpcError`. */
  async stream<Q extends object, R>(
    method: Streaming<Q, R>,
    requests: AsyncIterable<Q>,
    call: Call,
    send: Send<R>,
  ): Promise<void> {
    const counts = this.counts.of(method);
    let failure: RpcError | undefined;
    counts.started++;
    this.deadlines.add(call);
    try {
      if (this.#lacksLeader(call)) await this.#awaitElection(call);
      const admission = this.#admit(method, call);
      if (admission !== undefined) await admission;
      this.#keep(call);
      await method.serve(this.#gate.counted(requests, call), call, (response) => {
        const refusal = this.#gate.whyRefused(call);
        if (refusal !== undefined) throw refusal;
        this.#service.store.quarantine.store.check();
        return call.signal.aborted ? undefined : send(response);
      });
    } catch (error) {
      failure = this.#failureOf(call, error);
      throw failure;
    } finally {
      counts.end(call, failure);
      // A stream's work in the background ends the call with its error, and doesn't throw it.
      this.#service.store.stopIfBug(call.failure?.cause);
    }
    if (call.failure !== undefined) throw call.failure;
  }

  /** Ends the calls that would not end by themselves, and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    this.deadlines.close();
    for (const call of this.#lasting) call.fail(stopped());
  }

  #failureOf(call: Call, error: unknown): RpcError {
    this.#service.store.stopIfBug(error instanceof RpcError ? error.cause : error);
    if (call.failure !== undefined) return call.failure;
    return call.isLate ? deadlineExceeded() : this.#gate.explain(call, rpcError(error));
  }

  #lacksLeader(call: Call): boolean {
    return needsLeader(call) && !this.#service.node.standing.hasLeader;
  }

  /**
   * When the leader crashes, its clients resume their watches on the other members, which have just
   * begun an election. If those refused them, Kubernetes would list all of its objects again.
   */
  async #awaitElection(call: Call): Promise<void> {
    if (this.#waiting >= WAITING_MAX) return;
    const { clock, node } = this.#service;
    const { electionTimeoutMs } = node.standing;
    const endsAt = clock.now() + ELECTION_TIMEOUTS * electionTimeoutMs;
    this.#waiting++;
    while (this.#lacksLeader(call) && clock.now() < endsAt) {
      if (this.#isClosed || call.signal.aborted || node.standing.isOutside) break;
      await pause(clock, electionTimeoutMs / POLLS_PER_TIMEOUT, call.signal);
    }
    this.#waiting--;
  }

  #admit(method: Pick<Method, "name" | "kind" | "access">, call: Call): Promise<void> | undefined {
    const { node, store } = this.#service;
    if (node.standing.isRemoved) throw outside();
    if (call.deadline === undefined && call.metadata("grpc-timeout") !== undefined) {
      throw new RpcError(
        "invalid-argument",
        "malformed grpc-timeout: give a number and a unit, as in 5S",
      );
    }
    if (this.#lacksLeader(call)) throw noLeader();
    const { name, kind, access = "root" } = method;
    // The store checks keys and leases at the right place in the log. Other calls are checked only
    // here, and a change of members goes to the leader even if this member hasn't heard of auth.
    const mustBeCurrent =
      (access === "root" && CHANGES_CLUSTER.test(name)) ||
      (store.local.auth.isEnabled &&
        (access === "root" || kind === "stream") &&
        node.standing.hasLeader);
    return this.#gate.admit(call, access, mustBeCurrent);
  }

  #keep(call: Call): void {
    const { isOutside, electionTimeoutMs } = this.#service.node.standing;
    if (this.#isClosed || call.signal.aborted) throw stopped();
    if (isOutside) throw outside();
    this.#service.store.quarantine.store.check();
    if (this.#lasting.size >= LASTING_MAX) {
      const advice = "try again later, or use another member";
      throw new RpcError("resource-exhausted", `${LASTING_MAX} streams are open: ${advice}`);
    }
    if (this.#lasting.size === 0) {
      this.#stopListening = this.#service.store.onAuthChange(() => this.#checkAccess());
    }
    this.#lasting.add(call);
    this.#checks ??= setRepeating(this.#service.clock, electionTimeoutMs, () => this.#check());
    call.signal.addEventListener("abort", () => {
      this.#lasting.delete(call);
      if (this.#lasting.size > 0) return;
      this.#stopListening();
      this.#checks?.cancel();
      this.#checks = undefined;
      this.#leaderless = 0;
    });
  }

  /** Otherwise a member that is cut off would keep the caches of its clients stale. */
  #check(): void {
    const { why } = this.#service.store.quarantine.store;
    if (why !== undefined) for (const call of this.#lasting) call.fail(differs(why));
    const { hasLeader, isOutside } = this.#service.node.standing;
    this.#leaderless = hasLeader ? 0 : this.#leaderless + 1;
    if (!isOutside && this.#leaderless < LEADERLESS_TIMEOUTS) return;
    for (const call of this.#lasting) {
      if (isOutside) call.fail(outside());
      else if (needsLeader(call)) call.fail(noLeader());
    }
  }

  /** Ends quiet streams whose user is gone. Others end before they send. */
  #checkAccess(): void {
    for (const call of this.#lasting) {
      const refusal = this.#gate.whyRefused(call);
      if (refusal !== undefined) call.fail(refusal);
    }
  }
}

function needsLeader(call: Call): boolean {
  return call.metadata("hasleader") === "true";
}

function outside(): RpcError {
  const message = "etcdserver: this server isn't a member of the cluster: use another one";
  return new RpcError("unavailable", message);
}
