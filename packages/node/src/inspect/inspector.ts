/** What a member shows of itself to the live page: the same over HTTP and on its peer port. */

import { NotDone, type OperatorRequest, OWNER } from "@holdfast/library";
import type { MemberCalls, MemberMachine, MemberStore, OpenWatch } from "@holdfast/member";
import { NotCommittedError, type TermRun } from "@holdfast/replica";
import type { ApplicationHost } from "../member/application-host.ts";
import type { ClusterMembers } from "../member/members.ts";
import type { EventLog, NumberedEvent } from "../observing/event-log.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import type { ShownSchedule } from "../observing/shown-schedule.ts";
import { setImmediate } from "../system/timers.ts";
import { type HistoryPage, historyOf } from "./history-page.ts";
import { inspectStore } from "./inspect-store.ts";
import { type KeysPage, keysOf } from "./keys-page.ts";
import { type LockAges, LockMonitor } from "./lock-monitor.ts";
import { type MachineNames, readNames, readState, type StateChunk } from "./machine-reader.ts";
import { type MachineState, machineStateOf } from "./machine-state.ts";
import type { NodeHistory } from "./node-history.ts";
import { pauseNote, scheduleProblem, type WorkNote, type WorkProblem } from "./problems.ts";
import { listSchedules, type ScheduleList, type ScheduleQuery } from "./schedule-list.ts";
import { SchedulePicker, type SchedulesPage } from "./schedule-page.ts";
import { ScheduleReader } from "./schedule-reader.ts";
import { openFailuresNote } from "./schedule-totals.ts";
import type {
  MachineStatus,
  PeerPage,
  SnapshotProgress,
  StatusPage,
  StoreCounts,
} from "./status-page.ts";
import { summaryOf } from "./status-summary.ts";
import type { StorePage } from "./store-page.ts";

export interface InspectorParts {
  readonly node: {
    readonly logTimeMs: number;
    readonly eventLog: EventLog;
    status(): NodeStatus;
    explain(): readonly string[];
    termRuns(): readonly TermRun[];
    peek<T>(look: () => T): T;
  };
  readonly members: Pick<ClusterMembers, "list">;
  readonly calls: MemberCalls;
  readonly store: MemberStore;
  readonly machine: MemberMachine;
  readonly application: Pick<ApplicationHost, "failures">;
  readonly history: NodeHistory;
}

/** The answer to the operators' request `look`. */
export interface Look {
  readonly status: StatusPage;
  readonly events: readonly NumberedEvent[];
}

/** As key and end of a range: all keys. */
const ZERO = new Uint8Array(1);
/** Every election has several of these, and they say nothing that others don't. */
export const HIDDEN_EVENTS: readonly string[] = [
  "became-candidate",
  "became-follower",
  "leader-known",
];
/** Other events may quote the application's data. */
const PUBLIC_EVENTS: readonly string[] = ["became-leader", "stepped-down"];

/** It shows everything, so its callers check who asks. */
export class Inspector {
  /** The watches that clients have open over HTTP, with the addresses of the clients. */
  readonly watchers: Map<OpenWatch, string> = new Map();
  readonly locks: LockMonitor;
  readonly #parts: InspectorParts;
  readonly #reader = new ScheduleReader();
  readonly #schedules = new SchedulePicker(this.#reader);

  constructor(parts: InspectorParts) {
    this.#parts = parts;
    this.locks = new LockMonitor(parts.store.local, parts.calls.clock, parts.machine.observe);
  }

  async status(): Promise<StatusPage> {
    await arrivals();
    const { node, members, machine, history } = this.#parts;
    const status = node.status();
    const summary = summaryOf(status, node.explain(), members.list());
    const runs = node.termRuns().map((run) => ({ ...run, leader: history.leaderOf(run.term) }));
    const progress = progressOf(status, machine.snapshotShare);
    return {
      ...summary,
      log: { ...summary.log, runs },
      ...(progress !== undefined && { snapshotProgress: progress }),
      store: this.#counts(),
      peers: peersOf(status),
      commits: history.commits.seconds(),
      machine: this.#machine(),
    };
  }

  /** The status, and the events after the one with the id `after`. */
  async look(after: string | undefined, isTrusted: boolean): Promise<Look> {
    const status = await this.status();
    const log = this.#parts.node.eventLog;
    const events: NumberedEvent[] = [];
    for (let next = log.after(log.placeAfter(after)); next; next = log.after(next.place)) {
      const { id, event } = next;
      const isShown = isTrusted
        ? !HIDDEN_EVENTS.includes(event.kind)
        : PUBLIC_EVENTS.includes(event.kind);
      if (isShown) events.push({ id, event });
    }
    return { status, events };
  }

  async store(): Promise<StorePage> {
    const { node, store, application } = this.#parts;
    store.quarantine.store.check();
    const page = await inspectStore(store, this.watchers, () => node.logTimeMs);
    const schedules = await this.#schedules.pickInTurns(store.local, store.turns);
    const failures = [...application.failures.values()];
    return {
      ...page,
      locks: await this.locks.page(store.turns),
      schedules,
      problems: this.#problemsOf(schedules.first),
      machines: [{ id: node.status().id, ...this.#machine(), failures }],
    };
  }

  /** Throws `NotDone` while this member doesn't know its state, or knows that it is wrong. */
  machine(): MachineState {
    const { node, store, machine } = this.#parts;
    store.quarantine.state.check();
    const { id, applied } = node.status();
    try {
      return {
        id,
        applied,
        ...node.peek(() => machineStateOf(machine.application, node.logTimeMs)),
      };
    } catch (error) {
      throw error instanceof NotCommittedError ? new NotDone(error.reason, error.message) : error;
    }
  }

  state(request: OperatorRequest): AsyncIterable<StateChunk> {
    return readState(this.#parts, request);
  }

  names(request: OperatorRequest): Promise<MachineNames> {
    return readNames(this.#parts, request);
  }

  /** Undefined while this member knows that its store is wrong. */
  schedules(): SchedulesPage | undefined {
    const { local, quarantine } = this.#parts.store;
    return quarantine.store.why === undefined ? this.#schedules.pick(local, Date.now()) : undefined;
  }

  async scheduleList(query: OperatorRequest | ScheduleQuery): Promise<ScheduleList> {
    const { local, turns, quarantine } = this.#parts.store;
    quarantine.store.check();
    return await listSchedules({ store: local, reader: this.#reader, turns }, query);
  }

  /**
   * What is wrong with jobs and locks, and which jobs are paused, according to the local store. It
   * needs no leader. Every version of `holdfast status` prints notes of any state.
   */
  async problems(): Promise<readonly WorkNote[]> {
    const { local, turns } = this.#parts.store;
    const { first, at, totals } = await this.#schedules.pickInTurns(local, turns);
    const pauses = first.flatMap((one) => pauseNote(one, at));
    return [...this.#problemsOf(first), ...pauses, ...openFailuresNote(totals)];
  }

  lockAges(prefix: string): LockAges {
    return this.locks.ages(prefix);
  }

  async keys(key: Uint8Array, rangeEnd: Uint8Array, hidesLocks = false): Promise<KeysPage> {
    this.#parts.store.quarantine.store.check();
    return await keysOf(this.#parts.store, key, rangeEnd, hidesLocks);
  }

  history(key: Uint8Array): Promise<HistoryPage> {
    this.#parts.store.quarantine.store.check();
    return historyOf(this.#parts.store, key);
  }

  #problemsOf(schedules: readonly ShownSchedule[]): readonly WorkProblem[] {
    this.#parts.store.quarantine.store.check();
    return [
      ...schedules.flatMap((one) => scheduleProblem(one, Date.now())),
      ...this.locks.problems(),
    ];
  }

  #machine(): MachineStatus {
    const { application, problems } = this.#parts.machine;
    const running = application.agreed?.version ?? application.logVersion;
    return { version: application.version, running, problems: problems.map(({ text }) => text) };
  }

  #counts(): StoreCounts {
    const store = this.#parts.store.local;
    const { revision, compactedRevision } = store;
    const { historyBytes } = store.sizes;
    const { leaseCount } = store.leases;
    const all = store.range({ key: ZERO, rangeEnd: ZERO, countOnly: true }, OWNER);
    const keys = "count" in all ? all.count : 0;
    const counts = { revision, compactedRevision, keys, historyBytes };
    return { ...counts, leases: leaseCount, watchers: this.watchers.size };
  }
}

/**
 * Resolves once everything that has arrived from peers by now is handled. After a pause of this
 * process, a peer must not seem silent only because the request is handled first.
 */
export async function arrivals(): Promise<void> {
  // One round of the event loop to look at the sockets, and one to handle what was found there.
  for (let round = 0; round < 2; round++) await new Promise((resolve) => setImmediate(resolve));
}

/** The replica doesn't know the size of a snapshot before it is taken, but the store does. */
function progressOf(
  { snapshotProgress }: NodeStatus,
  takenShare: number,
): SnapshotProgress | undefined {
  if (snapshotProgress === undefined) return undefined;
  const { kind, index, share = 0 } = snapshotProgress;
  return { kind, index, share: kind === "taking" ? takenShare : share };
}

function peersOf({ traffic, peers }: NodeStatus): readonly PeerPage[] {
  return traffic
    .map(({ peer: id, roundTripMs }) => {
      const progress = peers.find((one) => one.id === id);
      return {
        id,
        roundTripMs: roundTripMs === null ? null : Number(roundTripMs.toPrecision(3)),
        ...(progress && { ...progress, heardMsAgo: Math.round(progress.heardMsAgo) }),
      };
    })
    .sort((one, other) => one.id - other.id);
}
