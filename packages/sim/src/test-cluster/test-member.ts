/**
 * The only member of a test cluster. It can restart on the same disk. Its port outlasts a restart,
 * as the port of a client does: calls wait for the new process, and watches continue there.
 */

import {
  type AnyMachine,
  areEqual,
  type ClusterPort,
  encodeValue,
  JoinedSignal,
  type MachineEvent,
  NotDone,
  type Observe,
  Refused,
  type StoreEvents,
  weakHash,
} from "@holdfast/library";
import { createMember, type Member, type MemberHost, type Shadows } from "@holdfast/member";
import { makeConfig, membersOf } from "@holdfast/raft";
import {
  type Clock,
  openReplica,
  type ReplicaHooks,
  type ReplicaOptions,
  type Signal,
} from "@holdfast/replica";
import { type Random, SimDisk } from "@holdfast/virtual";
import { contexts } from "./host-controller.ts";
import type { ManualClock } from "./manual-clock.ts";
import type { PlannedFailures } from "./planned-failures.ts";
import { ReplayCheck } from "./replay-check.ts";

export interface TestMemberOptions {
  readonly clock: ManualClock;
  readonly date: () => number;
  readonly random: Random;
  readonly failures: PlannedFailures;
  readonly observe: Observe;
  /** Gets the error that has stopped the member. */
  readonly onFailure: (error: Error) => void;
}

/** The member from one start until it is closed. */
interface Life {
  readonly member: Member;
  readonly declared: AnyMachine | undefined;
  /** Fires when a restart is about to close the member. */
  readonly replaced: JoinedSignal;
  readonly check: ReplayCheck;
}

/** Log time needs a step in each election timeout (log-time-3), so it is a long one. */
const ELECTION_TIMEOUT_MS = 3_600_000;
const DATE = { root: "date", refusal: "", remedy: "" };

export class TestMember {
  readonly port: ClusterPort;
  readonly #options: TestMemberOptions;
  readonly #replicaOptions: Omit<ReplicaOptions<unknown>, "machine">;
  /** Set by `start`, which comes before any other call. */
  #life!: Life;
  /** Resolves when the last restart that was asked for has ended. Undefined after that. */
  #restarting: Promise<unknown> | undefined;
  /** These continue the calls that wait for the restarts to end, in the order of those calls. */
  readonly #waiting: (() => void)[] = [];
  /** The report of an `upgrade` that has failed since the last start. */
  #failedUpgrade: MachineEvent | undefined;
  /** What a replay has found, until `restart` or `close` has rejected with it. */
  #difference: Error | undefined;
  #hasFailed = false;
  #isClosed = false;

  constructor(options: TestMemberOptions) {
    const { clock, random, failures } = options;
    this.#options = options;
    this.#replicaOptions = inMemory(clock, random.fork("replica"));
    const current = (): Member => this.current;
    this.port = {
      application: {
        get runningVersion() {
          return current().application.runningVersion;
        },
        askVersion: (...args) => this.#call(({ application }) => application.askVersion(...args)),
        run: (name, ...rest) =>
          failures.attempt(`do.${name}`, () =>
            this.#call(({ application }) => application.run(name, ...rest)),
          ),
        ask: (name, ...rest) =>
          failures.attempt(`ask.${name}`, () =>
            this.#call(({ application }) => application.ask(name, ...rest)),
          ),
        activate: (...args) => this.#call(({ application }) => application.activate(...args)),
        watch: (...args) => this.#answers(...args),
      },
      store: {
        get timeoutMs() {
          return current().store.timeoutMs;
        },
        execute: (...args) => this.#call(({ store }) => store.execute(...args)),
        range: (...args) => this.#call(({ store }) => store.range(...args)),
        watch: (request, signal) => this.#events(request, signal),
      },
    };
  }

  get current(): Member {
    return this.#life.member;
  }

  /** The machine in the member's code. */
  get declared(): AnyMachine | undefined {
    return this.#life.declared;
  }

  /** Opens the member. Rejects like `createMember`, or with the error that stops it at once. */
  async start(declared: AnyMachine | undefined): Promise<void> {
    const { clock, date, random } = this.#options;
    let stoppedBy: Error | undefined;
    let onFailure = (error: Error): void => {
      stoppedBy = error;
    };
    const host: MemberHost = {
      clock,
      date,
      random: () => random.word(),
      keyedHash: weakHash,
      openReplica: (own) =>
        openReplica({ ...this.#replicaOptions, ...own, onFailure: (error) => onFailure(error) }),
    };
    this.#failedUpgrade = undefined;
    const observe: Observe = (event) => {
      if (event.kind === "upgrade-failed") this.#failedUpgrade = event;
      // A switch of the version is what the test has asked for, so it isn't a warning.
      if (event.kind !== "upgraded") this.#options.observe(event);
    };
    const last: Life | undefined = this.#life;
    const check = new ReplayCheck(last && { check: last.check, shadows: shadowsOf(last.member) });
    const member = await contexts.detach(() =>
      createMember(host, { declared, observe, checksScans: true, witness: check }),
    );
    // The member elects itself, and applies its log.
    await clock.advance(0);
    if (this.#life !== undefined) {
      // After a restart, it switches to the version of its code, unless that waits for `activate`.
      member.application.askVersion({}).catch(() => {});
      await clock.advance(0);
    }
    if (stoppedBy !== undefined) {
      await clock.during(closeMember(member));
      throw stoppedBy;
    }
    onFailure = (error) => {
      this.#hasFailed = true;
      this.#options.onFailure(error);
    };
    this.#life = { member, declared, replaced: new JoinedSignal(), check };
  }

  /**
   * Closes the member, and opens it with the machine `next`, by default the same one. If it can't
   * start with `next`, it starts with its old machine, and the call rejects. The call also rejects
   * if the `upgrade` of `next` fails, and without `next` if a command wasn't deterministic.
   */
  async restart(next?: AnyMachine): Promise<void> {
    if (this.#isClosed) throw new NotDone("closed", "The test cluster was closed");
    const restarted = (this.#restarting ?? Promise.resolve()).then(() => this.#restart(next));
    const ended = Promise.allSettled([restarted]).then(() => {
      if (this.#restarting !== ended) return;
      this.#restarting = undefined;
      for (const resume of this.#waiting.splice(0)) resume();
    });
    this.#restarting = ended;
    await ended;
    await restarted;
  }

  /** Rejects if a command wasn't deterministic. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#restarting !== undefined) await this.#restarting;
    await closeMember(this.current);
    await this.#replay();
    this.#throwDifference();
  }

  /** Call it when the member is closed. One that has stopped may be in the middle of an entry. */
  async #replay(): Promise<void> {
    const { member, check } = this.#life;
    if (this.#hasFailed) return;
    const difference = await contexts.detach(() => check.verdict(shadowsOf(member)));
    this.#difference ??= difference;
  }

  #throwDifference(): void {
    const difference = this.#difference;
    this.#difference = undefined;
    if (difference !== undefined) throw difference;
  }

  async #restart(next: AnyMachine | undefined): Promise<void> {
    const { clock, date } = this.#options;
    const { member, declared, replaced } = this.#life;
    // Log time continues from the last entry. Without this one, it could lose an election timeout.
    const entry = member.machine.combined.command("dates", encodeValue(date(), DATE));
    member.calls.propose(entry, {}).catch(() => {});
    // The calls that are in flight end first.
    await clock.advance(0);
    replaced.fire();
    await clock.during(closeMember(member));
    await this.#replay();
    try {
      await this.start(next ?? declared);
    } catch (error) {
      await this.start(declared).catch(this.#options.onFailure);
      throw error;
    }
    if (next === undefined) this.#throwDifference();
    const failed = this.#failedUpgrade;
    if (next === undefined || failed === undefined) return;
    throw new Refused(`The cluster ${failed.text}`);
  }

  #call<T>(call: (member: Member) => Promise<T>): Promise<T> {
    if (this.#restarting === undefined) return call(this.current);
    return new Promise<void>((resume) => this.#waiting.push(resume)).then(() => call(this.current));
  }

  /** Yields what `open` yields, and opens it again after each restart. */
  async *#follow<T>(
    signal: Signal | undefined,
    open: (member: Member, stop: Signal) => AsyncIterable<T>,
  ): AsyncGenerator<T, void> {
    while (signal?.aborted !== true) {
      while (this.#restarting !== undefined) await this.#restarting;
      const { member, replaced } = this.#life;
      // The member has failed to start again.
      if (replaced.aborted) return;
      const stop = new JoinedSignal(signal, replaced);
      try {
        yield* open(member, stop);
      } finally {
        stop.fire();
      }
      if (!replaced.aborted) return;
    }
  }

  /** After a restart, only a reader that was busy gets the same answer again, as on a client. */
  #answers(
    ...[name, input, signal, caller]: Parameters<ClusterPort["application"]["watch"]>
  ): AsyncIterable<Uint8Array> {
    /** The last answer, if the reader was waiting for the next one when the member closed. */
    let known: Uint8Array | undefined;
    return this.#follow(signal, async function* ({ application }, stop) {
      let isFirst = true;
      for await (const answer of application.watch(name, input, stop, caller)) {
        if (!isFirst || !areEqual(answer, known)) yield answer;
        isFirst = false;
        known = stop.aborted ? undefined : answer;
      }
    });
  }

  /** Not a generator, because a watch starts at this call and not at its first `next`. */
  #events(
    request: Parameters<ClusterPort["store"]["watch"]>[0],
    signal: Signal,
  ): AsyncIterable<StoreEvents> {
    let startRevision = request.startRevision || this.current.machine.store.store.revision + 1;
    return this.#follow(signal, async function* ({ store }, stop) {
      for await (const batch of store.watch({ ...request, startRevision }, stop)) {
        startRevision = Math.max(startRevision, batch.revision + 1);
        yield batch;
      }
    });
  }
}

function shadowsOf(member: Member): Shadows {
  return member.machine.agreement.shadows;
}

async function closeMember(member: Member): Promise<void> {
  await member.close();
  await member.replica.close();
}

/** A cluster of one, whose disk takes no time. */
function inMemory(
  clock: Clock,
  random: Random,
): Omit<ReplicaOptions<unknown>, "machine"> & ReplicaHooks {
  return {
    config: makeConfig({
      id: 1,
      members: membersOf([1]),
      electionTimeoutMs: ELECTION_TIMEOUT_MS,
      electionTimeoutMaxMs: 2 * ELECTION_TIMEOUT_MS,
    }),
    disk: new SimDisk({ random: () => random.fraction(), clock }),
    network: { start: () => {}, send: () => false, close: async () => {} },
    clock,
    random: () => random.word(),
    preallocate: false,
    // This disk doesn't rot, and a check each minute would slow down `advance`.
    scrubEveryMs: 0,
    // This member never crashes, and ticks that record the time would slow down `advance` too.
    lostMs: [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
    // A call that is refused would wait for time to pass.
    proposalsMax: Number.MAX_SAFE_INTEGER,
  };
}
