/**
 * What a member does by itself to stay like the others: it has checks written, reports its digests,
 * and appends the disputes that it finds. It has no timer while there is nothing to do.
 */

import {
  addedField,
  type JoinedSignal,
  NotDone,
  noTimeout,
  orphanedTimer,
  settles,
} from "@holdfast/library";
import type { Index, NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import { Alarm } from "@holdfast/replica";
import type { Releases } from "../application/releases.ts";
import { guardTask, stopIfBug } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { Part } from "../consistency/ledger-entries.ts";
import type { Electorate } from "../consistency/tally.ts";
import type { View } from "../consistency/verdicts.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import { CheckSchedule, SLICE_MS } from "./check-schedule.ts";
import { CheckWriter, WRITE_MS } from "./check-writer.ts";
import { DisputeWriter } from "./dispute-writer.ts";
import { QuarantineTransfer } from "./quarantine-transfer.ts";
import { Repairs } from "./repairs.ts";
import { SpareSlabs } from "./spare-slabs.ts";
import { StateSaver } from "./state-saver.ts";

/** Between two looks at whether all members have a new release. */
const RELEASE_MS = 500;
/** Between two comparisons while a difference is open. It may end without a change of state. */
const AGAIN_MS = 5000;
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
  readonly #writer: CheckWriter;
  readonly #checks: CheckSchedule;
  readonly #disputes: DisputeWriter;
  readonly #transfer: QuarantineTransfer;
  readonly #departed: () => readonly NodeId[];
  /** The last entry that had run a command when this member had caught up. */
  #replayedUpTo: Index = 0;
  #againAt = Number.POSITIVE_INFINITY;
  #hasStarted = false;
  /** A change has set the alarm since the last look. */
  #isAwake = false;
  #isWaking = false;
  #isSettling = false;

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
    this.#writer = new CheckWriter(calls, machine, stopped);
    this.#checks = new CheckSchedule(machine, this.#writer);
    this.#disputes = new DisputeWriter(calls, machine, stopped, () => this.wake(true));
    this.#transfer = new QuarantineTransfer(calls, machine);
    this.repairs = new Repairs(calls, machine, stopped);
    this.saver = new StateSaver(calls, machine);
    machine.digests.liveAfter = calls.replica.status().lastIndex;
    this.#compareReplay();
    // Alone, a member has no other to compare its state with.
    const { verdicts, start } = machine.agreement;
    verdicts.isChecking = calls.replica.releases.size > 0 || start?.isAlone === false;
    verdicts.suspect(this.#electorate(calls.replica.coreStatus().id));
    void this.#start();
  }

  /**
   * The member first has the last commands checked. Otherwise a difference in what it has answered
   * could go unnoticed, and a restart couldn't compare its replay.
   */
  async close(): Promise<void> {
    const { replica, clock } = this.#calls;
    const isNeeded = replica.coreStatus().role === "leader" || this.#hasUncheckedAnswers;
    if (this.#writer.self !== undefined && this.#canCheck && isNeeded) {
      // Alone it depends on nobody else, and has nothing else to compare with.
      const ms = replica.releases.size === 0 ? 2 * WRITE_MS : CLOSE_MS;
      await settles(clock, this.#writer.checkNow(), { timeoutMs: ms });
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
    if (from !== undefined || hasStore)
      void this.#writer.write(this.#writer.checkOf(from, hasStore));
  }

  #stop(): void {
    this.#stopped.fire();
    this.#alarm.stop();
  }

  get #hasUncheckedAnswers(): boolean {
    const { digests, counts } = this.#machine.agreement;
    const isLed = this.#calls.replica.standing.hasLeader;
    return isLed && digests.next !== undefined && counts.totals.acknowledged.size > 0;
  }

  get #canCheck(): boolean {
    return this.#machine.application.agreed !== undefined && !this.#stopped.aborted;
  }

  async #start(): Promise<void> {
    const limits = noTimeout(this.#stopped);
    let hasData: boolean;
    try {
      // Only then is it certain that the log has been replayed, and that this node has its id.
      hasData = await this.#calls.read((readIndex) => this.#judgeReplay(readIndex), limits);
    } catch (error) {
      if (error instanceof NotDone || stopIfBug(this.#calls.replica, error)) return;
      throw error;
    }
    this.#hasStarted = true;
    // This process may have other code than the one before, and than the other members.
    if (hasData)
      void this.#writer.write(this.#writer.checkEntry([], true), Number.POSITIVE_INFINITY);
    this.#look();
  }

  /**
   * Runs before the read of any caller, which must not see a state whose replay has differed.
   * Returns whether there is any data to compare.
   */
  #judgeReplay(readIndex: Index): boolean {
    const { store, agreement, application } = this.#machine;
    // Only now is it certain which version the cluster runs (application-8).
    const { newest, current, agreed, timers } = application;
    const mistake =
      addedField(newest, agreed, true) ?? orphanedTimer(current.version, agreed, timers);
    if (mistake !== undefined) {
      this.#calls.replica.fail(mistake);
      throw new NotDone("failed", mistake.message);
    }
    const { digests, verdicts } = agreement;
    const { id } = this.#calls.replica.coreStatus();
    this.#writer.self = id;
    this.#replayedUpTo = agreement.record.ranAt;
    // The log may have ended with entries that a leader has replaced since. No earlier process has
    // applied an entry after `readIndex`, so the checks from there on are new.
    digests.liveAfter = Math.min(digests.liveAfter, readIndex);
    this.repairs.start(id);
    this.#compareReplay();
    const view = this.#view();
    const hasData = this.#canCheck && (digests.hasHistory || store.store.revision > 1);
    // A member that has joined an existing cluster learns only now that it has peers.
    verdicts.isChecking = hasData && view.peers.length > 0;
    agreement.members = [id, ...view.peers];
    verdicts.judgeReplay(view, readIndex);
    return hasData;
  }

  #compareReplay(): void {
    const { agreement, digests } = this.#machine;
    for (const check of digests.checks.slice(-LATE_DIGESTS)) {
      const { from, own, changes } = check;
      if (from && !own.has("state") && changes === digests.changes)
        own.set("state", digests.digest(from).marks);
    }
    for (const check of digests.checks) agreement.replayed(check);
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
    void this.#writer.report();
    const view = this.#view();
    this.#machine.agreement.members = [view.self, ...view.peers];
    const times = [this.#settle(now), this.#judge(view), this.#disputes.look(view)];
    times.push(this.repairs.look(now), this.saver.look(now), this.#spareSlabs.look(now));
    times.push(this.#transfer.look(now, role === "leader", view.self), this.#compareAgain(view));
    times.push(this.#machine.formatHold.look(clock.now()));
    if (this.#canCheck) times.push(this.#checks.look(now, role === "leader"));
    this.#machine.snapshots?.reconsider();
    const next = Math.min(...times);
    if (Number.isFinite(next)) this.#alarm.by(next);
  }

  /** Like the following ones, returns when to look again. */
  #settle(now: number): number {
    const { isAtRest, lacksRules } = this.#releases;
    if (isAtRest && !lacksRules) return Number.POSITIVE_INFINITY;
    // Queries don't wait for that record. But timers need the format, and the next start the
    // fields.
    const kind = lacksRules ? "command" : "query";
    this.#releases.lookAtMemory();
    if (!this.#isSettling && this.#releases.isUnsettled(kind)) {
      this.#isSettling = true;
      const end = (): void => {
        this.#isSettling = false;
      };
      const limits = { timeoutMs: WRITE_MS, signal: this.#stopped };
      this.#releases.settle(kind, limits).then(end, end);
    }
    return now + RELEASE_MS;
  }

  #judge(view: View): number {
    const { digests, verdicts } = this.#machine.agreement;
    const { now } = view;
    let next = Number.POSITIVE_INFINITY;
    for (const check of digests.checks) {
      if (check.index <= digests.liveAfter || check.judged.size === check.own.size) continue;
      verdicts.judge(check, view);
      if (check.judged.size < check.own.size && check.dueAt > now)
        next = Math.min(next, check.dueAt);
    }
    if (verdicts.needsRound) void this.#writer.write(this.#writer.checkEntry([], false));
    verdicts.needsRound = false;
    return next;
  }

  #view(): View {
    const { isConverted, current } = this.#machine.application;
    assert(this.#writer.self !== undefined, "upkeep: compares before the member has caught up");
    const { self, voters, peers } = this.#electorate(this.#writer.self);
    const now = this.#calls.clock.now();
    const isOpaque = !current.version.isPlain;
    const view = { self, voters, peers, now, isConverted, isOpaque };
    const { verdicts, record } = this.#machine.agreement;
    if (!verdicts.halts.has("state")) return view;
    // Timers go on while all members refuse, but a call shows that some member has still served.
    const answered = Math.max(this.#replayedUpTo, record.calledAt);
    return { departed: { ids: this.#departed(), answered }, ...view };
  }

  #electorate(self: NodeId): Electorate {
    const { voters, outgoing, learners } = this.#calls.replica.members;
    const peers = [...new Set([...voters, ...outgoing, ...learners])].filter((id) => id !== self);
    return { self, voters, peers };
  }

  /** Another round can end a hold, a halt or a dispute about the store, without any command. */
  #compareAgain({ now, peers }: View): number {
    const { digests, verdicts, disputes } = this.#machine.agreement;
    const hasStore = disputes.has("store") || verdicts.halts.has("store");
    // In a dispute about the state, only an operator's choice lets a halted member serve again.
    const mayResume = verdicts.halts.size > 0 && peers.length > 0 && !disputes.open.has("state");
    const mayEnd = hasStore || verdicts.isHeld || mayResume;
    if (!mayEnd) this.#againAt = Number.POSITIVE_INFINITY;
    else if (now < this.#againAt) this.#againAt = Math.min(this.#againAt, now + AGAIN_MS);
    else {
      digests.compareAgain(hasStore);
      this.#againAt = now + AGAIN_MS;
    }
    return this.#againAt;
  }
}
