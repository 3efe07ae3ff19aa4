/**
 * What a member does by itself to stay like the others: it has checks written, reports its digests,
 * and asks for a copy if it differs. It has no timer while there is nothing to do.
 */

import { NotDone } from "@holdfast/cluster";
import { type JoinedSignal, noTimeout, settles } from "@holdfast/cluster/internal";
import type { Index, NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft/internal";
import { Alarm } from "@holdfast/replica/internal";
import type { Releases } from "../application/releases.ts";
import { guardTask, stopIfBug } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import { type Check, differenceOf, type HashedSlice } from "../consistency/digests.ts";
import { isQuarantined } from "../consistency/effects.ts";
import {
  CHECKSUMS_FORMAT,
  type CheckEntry,
  type LedgerEntry,
  PARTS,
  type Part,
} from "../consistency/ledger-entries.ts";
import type { Cursor, Slice } from "../consistency/state-digest.ts";
import type { Electorate } from "../consistency/tally.ts";
import type { View } from "../consistency/verdicts.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { Repairs } from "./repairs.ts";
import { SpareSlabs } from "./spare-slabs.ts";
import { StateSaver } from "./state-saver.ts";

/** From a change to its check, and between two slices, at least. */
const SLICE_MS = 200;
/** A round for a member's start pauses only after a slice that takes longer, and for as long. */
const URGENT_SLICE_MS = 50;
/** Between two rounds through the state, and two hashes of the store, at least. */
const ROUND_MS = 2000;
/** After a digest, this many times as long passes before the next: it takes 2.5 % of the time. */
const REST = 40;
/**
 * The pause between two hashes of the store is its size divided by this rate. The duration of the
 * last hash wouldn't do: it differs between members, and includes other work.
 */
const STORE_BYTES_PER_MS = 2000;
/** Between two looks at whether all members have a new release. */
const RELEASE_MS = 500;
/** A follower asks for a check after it has waited for the leader this often. */
const MISSED_MAX = 3;
/** Between two comparisons while a difference is open. It may end without a change of state. */
const AGAIN_MS = 5000;
/** Between two looks at whether a member that must not serve has become the leader. */
const HAND_OVER_MS = 250;
/** After a start, answers wait at most this long for the first comparison. */
const HOLD_MS = 2000;
const WRITE_MS = 2000;
const CLOSE_MS = 300;
/** The last checks of a replay get their digests in any case, if the state is still the same. */
const LATE_DIGESTS = 8;

export class Upkeep {
  readonly repairs: Repairs;
  readonly saver: StateSaver;
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #releases: Releases;
  readonly #stopped: JoinedSignal;
  readonly #alarm: Alarm;
  readonly #spareSlabs: SpareSlabs;
  readonly #departed: () => readonly NodeId[];
  /** The last entry that had run a command when this member had caught up. */
  #replayedUpTo: Index = 0;
  #self: NodeId | undefined;
  #sliceAt = 0;
  #storeAt = 0;
  #againAt = Number.POSITIVE_INFINITY;
  #releaseAt = 0;
  #handOvers = 0;
  /** What the times above follow from. */
  #lastCheck: Check | undefined;
  #hashedAt = Number.NEGATIVE_INFINITY;
  /** How often a check was due since the last one. */
  #missed = 0;
  #hasStarted = false;
  /** A change has set the alarm since the last look. */
  #isAwake = false;
  #isWaking = false;
  #isSettling = false;
  /** The slices that are still to be compared with how they were before the last queries. */
  #unverified: Iterator<HashedSlice> | undefined;

  constructor(
    calls: MemberCalls,
    machine: MemberMachine,
    releases: Releases,
    stopped: JoinedSignal,
    departed: () => readonly NodeId[],
  ) {
    this.#departed = departed;
    this.#calls = calls;
    this.#machine = machine;
    this.#releases = releases;
    this.#stopped = stopped;
    this.#alarm = new Alarm(calls.clock, () => this.#look());
    this.#spareSlabs = new SpareSlabs(machine.store.store);
    this.repairs = new Repairs(calls, machine, stopped);
    this.saver = new StateSaver(calls, machine);
    machine.digests.liveAfter = calls.replica.status().lastIndex;
    this.#compareReplay();
    machine.agreement.verdicts.suspect(this.#electorate(calls.replica.coreStatus().id));
    // Alone, a member has no other to compare its state with.
    machine.agreement.verdicts.isChecking = calls.replica.releases.size > 0;
    void this.#start();
  }

  /** A leader first has the last commands checked, so that a restart can compare its replay. */
  async close(): Promise<void> {
    const { replica, clock } = this.#calls;
    if (this.#self !== undefined && this.#canCheck && replica.coreStatus().role === "leader") {
      // Alone it depends on nobody else, and has nothing else to compare with.
      const ms = replica.releases.size === 0 ? 2 * WRITE_MS : CLOSE_MS;
      await settles(clock, this.#checkNow(), { timeoutMs: ms });
    }
    this.#stop();
    await this.saver.beforeClose();
  }

  /** Has the members compare these parts now. A round through the state goes on to its end. */
  compare(parts: readonly Part[]): void {
    const { digests } = this.#machine;
    const isInRound = (digests.next?.length ?? 0) > 0;
    const from = parts.includes("state") && !isInRound ? [] : undefined;
    const hasStore = parts.includes("store");
    if (parts.includes("state") && isInRound) digests.compareAgain(false);
    if (from !== undefined || hasStore) void this.#write(this.#checkOf(from, hasStore));
  }

  #stop(): void {
    this.#stopped.fire();
    this.#alarm.stop();
  }

  get #canCheck(): boolean {
    return this.#machine.application.agreed !== undefined && !this.#stopped.aborted;
  }

  async #start(): Promise<void> {
    const limits = noTimeout(this.#stopped);
    let hasData: boolean;
    void this.#machine.agreement.replaced.resume();
    try {
      // Only then is it certain that the log has been replayed, and that this node has its id.
      hasData = await this.#calls.read((readIndex) => this.#judgeReplay(readIndex), limits);
    } catch (error) {
      if (error instanceof NotDone || stopIfBug(this.#calls.replica, error)) return;
      throw error;
    }
    this.#hasStarted = true;
    this.#releaseAt = this.#calls.clock.now() + HOLD_MS;
    // This process may have other code than the one before, and than the other members.
    if (hasData && this.#canCheck) {
      void this.#write(this.#checkEntry([], true), Number.POSITIVE_INFINITY);
    } else this.#machine.agreement.verdicts.isChecking = false;
    this.#look();
  }

  /**
   * Runs before the read of any caller, which must not see a state whose replay has differed.
   * Returns whether there is any data.
   */
  #judgeReplay(readIndex: Index): boolean {
    const { store, agreement, application } = this.#machine;
    // Only now is it certain that no later entry has accepted the conversion (application-22).
    if (application.mistake !== undefined) {
      this.#calls.replica.fail(application.mistake);
      throw new NotDone("failed", application.mistake.message);
    }
    const { digests, verdicts, lineage } = agreement;
    const { id } = this.#calls.replica.coreStatus();
    const hasHistory = { state: digests.hasHistory, store: store.store.revision > 1 };
    const untouched = PARTS.filter((part) => !hasHistory[part]);
    this.#self = id;
    this.#replayedUpTo = agreement.record.ranAt;
    this.repairs.start(id);
    lineage.start(id, untouched);
    this.#compareReplay();
    const view = this.#view();
    verdicts.judgeReplay(view, readIndex);
    // What it knew before its restart still holds. Only the verdicts that were final count.
    for (const check of digests.checks)
      if (check.index <= digests.liveAfter)
        verdicts.judge(check, { ...view, now: Number.NEGATIVE_INFINITY });
    return untouched.length < PARTS.length;
  }

  #compareReplay(): void {
    const { application, agreement } = this.#machine;
    const { digests, verdicts } = agreement;
    for (const check of digests.checks.slice(-LATE_DIGESTS)) {
      const { from, own, changes } = check;
      if (from && !own.has("state") && changes === digests.changes)
        own.set("state", digests.digest(from).marks);
    }
    for (const check of digests.checks)
      if (check.index <= digests.liveAfter) verdicts.replayed(check, application.isConverted);
  }

  /** There is work. Called for each command. */
  wake(isUrgent: boolean): void {
    if (!this.#hasStarted || (this.#isAwake && !isUrgent)) return;
    const { clock } = this.#calls;
    if (!isUrgent) {
      this.#isAwake = true;
      this.#alarm.by(clock.now() + SLICE_MS);
    } else if (!this.#isWaking) {
      this.#isWaking = true;
      clock.soon(() => {
        this.#isWaking = false;
        this.#look();
      });
    }
  }

  #look(): void {
    guardTask(this.#calls.replica, () => this.#doWhatIsDue());
  }

  #doWhatIsDue(): void {
    const { replica, clock } = this.#calls;
    const { state, role } = replica.coreStatus();
    if (state !== "running") this.#stop();
    if (this.#stopped.aborted) return;
    const now = clock.now();
    this.#isAwake = false;
    void this.#report();
    const times = [this.#settle(now), this.#judge(now), this.repairs.look(now)];
    times.push(this.#release(now), this.saver.look(now), this.#spareSlabs.look(now));
    times.push(this.#handOver(now, role === "leader"), this.#compareAgain(now));
    if (this.#canCheck) times.push(this.#check(now, role === "leader"));
    this.#machine.snapshots?.reconsider();
    const next = Math.min(...times);
    if (Number.isFinite(next)) this.#alarm.by(next);
  }

  /** Like the following ones, returns when to look again. */
  #settle(now: number): number {
    if (this.#releases.isAtRest) return Number.POSITIVE_INFINITY;
    if (!this.#isSettling && this.#releases.isUnsettled("query")) {
      this.#isSettling = true;
      const end = (): void => {
        this.#isSettling = false;
      };
      const limits = { timeoutMs: WRITE_MS, signal: this.#stopped };
      this.#releases.settle("query", limits).then(end, end);
    }
    return now + RELEASE_MS;
  }

  #judge(now: number): number {
    const { digests, verdicts } = this.#machine.agreement;
    const view = this.#view();
    let next = Number.POSITIVE_INFINITY;
    for (const check of digests.checks) {
      if (check.index <= digests.liveAfter || check.judged.size === check.own.size) continue;
      verdicts.judge(check, view);
      if (check.judged.size < check.own.size && check.dueAt > now)
        next = Math.min(next, check.dueAt);
    }
    return next;
  }

  #release(now: number): number {
    const { verdicts } = this.#machine.agreement;
    if (verdicts.isHeld && (!verdicts.isChecking || now >= this.#releaseAt)) verdicts.release();
    return verdicts.isHeld ? this.#releaseAt : Number.POSITIVE_INFINITY;
  }

  #view(): View {
    const { isConverted, current } = this.#machine.application;
    assert(this.#self !== undefined, "upkeep: compares before the member has caught up");
    const { self, voters, peers } = this.#electorate(this.#self);
    const now = this.#calls.clock.now();
    const view = { self, voters, peers, now, isConverted, isOpaque: !current.version.isPlain };
    const { verdicts, record } = this.#machine.agreement;
    if (verdicts.replay === undefined) return view;
    // Timers go on while all members refuse, but a call shows that some member has still served.
    const answered = Math.max(this.#replayedUpTo, record.calledAt);
    return { departed: { ids: this.#departed(), answered }, ...view };
  }

  #electorate(self: NodeId): Electorate {
    const { voters, outgoing, learners } = this.#calls.replica.members;
    const peers = [...new Set([...voters, ...outgoing, ...learners])].filter((id) => id !== self);
    return { self, voters, peers };
  }

  /** A leader would send its state to members that lag behind (application-15). */
  #handOver(now: number, isLeader: boolean): number {
    const halts = this.#machine.agreement.verdicts.differences.filter(isQuarantined);
    if (halts.length === 0 || !isLeader) this.#handOvers = 0;
    if (halts.length === 0) return Number.POSITIVE_INFINITY;
    if (!isLeader) return now + HAND_OVER_MS;
    const { replica } = this.#calls;
    const ranked = replica.successors();
    const bestFirst = (ids: readonly NodeId[]): readonly NodeId[] => [
      ...new Set([...ranked.filter((id) => ids.includes(id)), ...ids]),
    ];
    const right = bestFirst(halts.flatMap(({ others }) => others));
    // Those may be down or gone by now. Then any voter will do that isn't known to be halted too.
    const rest = halts.flatMap(({ changed }) =>
      changed
        ? replica.members.voters.filter((id) => id !== this.#self && !changed.includes(id))
        : [],
    );
    const first = this.#handOvers++ % Math.max(1, right.length);
    const successors = [...right.slice(first), ...right.slice(0, first), ...bestFirst(rest)];
    // A voter that isn't ranked hasn't caught up, so a transfer to it would probably fail.
    successors.sort((a, b) => Number(ranked.includes(b)) - Number(ranked.includes(a)));
    // The core refuses a successor that has no vote, or hasn't answered lately.
    successors.some((to) => replica.request({ kind: "transfer", to }).ok);
    return now + HAND_OVER_MS;
  }

  #compareAgain(now: number): number {
    const { digests, verdicts } = this.#machine.agreement;
    if (!verdicts.mayEnd(this.#view())) this.#againAt = Number.POSITIVE_INFINITY;
    else if (now < this.#againAt) this.#againAt = Math.min(this.#againAt, now + AGAIN_MS);
    else {
      digests.compareAgain(verdicts.differsIn("store"));
      this.#againAt = now + AGAIN_MS;
    }
    return this.#againAt;
  }

  #check(now: number, isLeader: boolean): number {
    const { digests } = this.#machine;
    this.#pace();
    const from = now >= this.#sliceAt ? digests.next : undefined;
    const hasStore = now >= this.#storeDueAt && digests.hasStoreChanged;
    if (from !== undefined) this.#sliceAt = now + ROUND_MS;
    if (hasStore) this.#storeAt = now + ROUND_MS;
    if ((from !== undefined || hasStore) && (isLeader || this.#mayAsk(from)))
      void this.#write(this.#checkEntry(from, hasStore));
    if (digests.next === undefined && now >= this.#sliceAt) this.#verify(now);
    const hasSlices =
      digests.next !== undefined || this.#unverified !== undefined || this.#machine.wasAsked;
    return Math.min(
      hasSlices ? this.#sliceAt : Number.POSITIVE_INFINITY,
      digests.hasStoreChanged ? this.#storeDueAt : Number.POSITIVE_INFINITY,
    );
  }

  /** The leader doesn't know that this member has skipped a digest, or has a new state. */
  #mayAsk(from: Cursor | undefined): boolean {
    const { digests, verdicts } = this.#machine.agreement;
    const isInFirstRound = verdicts.isChecking && from !== undefined && from.length > 0;
    return digests.wantsRound || isInFirstRound || ++this.#missed > MISSED_MAX;
  }

  #checkEntry(from: Cursor | undefined, hasStore: boolean): CheckEntry {
    const urgentFor = this.#machine.agreement.verdicts.isChecking ? this.#self : undefined;
    if (from === undefined || urgentFor === undefined) return this.#checkOf(from, hasStore);
    return { ...this.#checkOf(from, hasStore), urgentFor };
  }

  /** Only a store with packs can have values on disk. */
  #checkOf(from: Cursor | undefined, hasStore: boolean): CheckEntry {
    const isPacked = hasStore && this.#machine.store.store.hasPacks;
    if (!isPacked || this.#calls.replica.status().format < CHECKSUMS_FORMAT) {
      return { kind: "check", from, hasStore };
    }
    return { kind: "check", from, hasStore: false, hasChecksums: true };
  }

  get #storeDueAt(): number {
    const restMs = Math.ceil(this.#machine.store.store.snapshotBytes / STORE_BYTES_PER_MS);
    return Math.max(this.#storeAt, this.#hashedAt + restMs);
  }

  /** The next digests are due when the last ones have been paid for. */
  #pace(): void {
    const { checks, next, sliceMs, storeHashedAt } = this.#machine.digests;
    const last = checks.findLast(({ from }) => from !== undefined);
    if (last !== undefined && last !== this.#lastCheck) {
      this.#lastCheck = last;
      const isInRound = next !== undefined && next.length > 0;
      const restMs = Math.max(isInRound ? SLICE_MS : ROUND_MS, REST * sliceMs);
      const urgentRestMs = sliceMs > URGENT_SLICE_MS ? sliceMs : 0;
      this.#sliceAt = last.appliedAt + (isInRound && this.#setsPace ? urgentRestMs : restMs);
      this.#unverified = undefined;
      this.#missed = 0;
    }
    if (storeHashedAt !== this.#hashedAt) {
      this.#hashedAt = storeHashedAt;
      this.#storeAt = storeHashedAt + ROUND_MS;
      this.#missed = 0;
    }
  }

  /**
   * A member isn't ready before its first round has ended, so it asks for each slice as soon as it
   * has hashed the one before. If several members have started, only one of them does.
   */
  get #setsPace(): boolean {
    const { digests, verdicts } = this.#machine.agreement;
    return verdicts.isChecking && !digests.hasSlowPeer && digests.urgentFor === this.#self;
  }

  /** A query can change the state without any entry. Looking for that needs none either. */
  #verify(now: number): void {
    const machine = this.#machine;
    const { digests } = machine;
    if (this.#unverified === undefined) {
      if (!machine.wasAsked) return;
      machine.wasAsked = false;
      this.#unverified = digests.slices.values();
    }
    const { done, value } = this.#unverified.next();
    const rest = (ms: number): void => {
      this.#sliceAt = now + Math.max(ms, REST * digests.sliceMs);
    };
    if (done) {
      this.#unverified = undefined;
      rest(ROUND_MS);
      return;
    }
    const compare = ({ marks }: Slice): void => {
      rest(SLICE_MS);
      if (differenceOf(marks, value.marks) === undefined) return;
      // Looks again until the check is in the log, as there may be no leader now.
      machine.wasAsked = true;
      void this.#write({ kind: "check", from: value.from, hasStore: false });
    };
    const slice = digests.digestInTurns(value.from);
    if (slice instanceof Promise) {
      rest(ROUND_MS);
      void slice.then(compare);
    } else compare(slice);
  }

  async #checkNow(): Promise<void> {
    const from = this.#machine.digests.next;
    if (from !== undefined) await this.#write({ kind: "check", from, hasStore: false });
    await this.#report();
  }

  /** Reports what this member hasn't yet. */
  async #report(): Promise<void> {
    const { digests, replaced } = this.#machine.agreement;
    const { checks, liveAfter } = digests;
    const writes: Promise<void>[] = [];
    for (const check of checks) {
      const { index, own, sent, ahead, urgentFor } = check;
      if (index <= liveAfter || sent.size === own.size || hasNothingYet(check)) continue;
      const marks = new Map([...own].filter(([aspect]) => !sent.has(aspect)));
      for (const aspect of marks.keys()) sent.add(aspect);
      const report = {
        kind: "report",
        check: index,
        member: this.#self ?? 0,
        ahead,
        marks,
        basis: { ...this.#machine.agreement.lineage.basis },
        past: this.#machine.agreement.past,
        ...(urgentFor !== undefined && { isUrgent: true }),
      } as const;
      // In an idle cluster no other check would follow.
      const write = (): Promise<void> => this.#write(report, Number.POSITIVE_INFINITY);
      const noted = replaced.beforeReport((part) => digests.lastReported(part));
      writes.push(noted?.then(write) ?? write());
    }
    await Promise.all(writes);
  }

  /** A check that gets lost is still due. */
  async #write(entry: LedgerEntry, timeoutMs = WRITE_MS): Promise<void> {
    const limits = { timeoutMs, signal: this.#stopped };
    await this.#calls.propose(this.#machine.ledgerEntry(entry), limits).catch(() => {});
  }
}

/**
 * A check of the store alone, with no command before it, has nothing to compare until the store is
 * hashed. Reporting only then saves each member an entry after every lock or run of a schedule.
 */
function hasNothingYet({ from, urgentFor, own }: Check): boolean {
  const isOfStore = from === undefined && urgentFor === undefined;
  return isOfStore && !own.has("store") && own.get("results")?.size === 0;
}
