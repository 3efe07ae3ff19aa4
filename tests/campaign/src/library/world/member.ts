/** A member with a list of its peers, and what the checks need to know about it. */

import { createHash } from "node:crypto";
import type { KeyValue, PackSizes, Store } from "@holdfast/kv";
import { callMember, type Dialer, type MachineEvent, type Platform } from "@holdfast/library";
import {
  type Budget,
  type CopyFolder,
  type Member as CreatedMember,
  type HostedBackups,
  isDifference,
  type MemberMachine,
  type PeerAccess,
  PeerPort,
  type PeerPortParts,
} from "@holdfast/member";
import type { Entry, RaftConfig } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Clock, Founding, Replica, ReplicaOptions } from "@holdfast/replica";
import { joinProbes, numberOf, type Probe, packName } from "@holdfast/replica";
import type { Dice, DiskPlan } from "@holdfast/sim";
import type { SimDisk } from "@holdfast/virtual";
import { openSimulated, PEER_CALL_MS, TRAILING_ENTRIES } from "../../open-simulated.ts";
import { pairsIn } from "../../store/at-once.ts";
import type { Application, State } from "../application.ts";
import { SnapshotIntervals } from "../checks/snapshot-intervals.ts";
import type { Costs } from "../overload/plan.ts";
import type { LibraryPlan } from "../plan.ts";
import { knobsOf, timingOf } from "./options.ts";

/** The time after its start in which the calls of a member wait longer. */
export const STARTING_MS = 60_000;

/** The length of the value in which bits flip. */
export const CANARY_BYTES = 80;

/** What a node tells operators. Only who gets it is checked. */
const ANSWERS: NonNullable<PeerPortParts["answers"]> = {
  status: () => ({}),
  roster: () => [],
  inspector: {
    look: async () => ({}),
    store: async () => ({}),
    problems: () => [],
    scheduleList: () => ({}),
    lockAges: () => [],
    machine: () => ({}),
    state: () => ({}),
    names: () => ({}),
    keys: async () => ({}),
    history: () => [],
  },
};

export interface MemberOptions
  extends Pick<ReplicaOptions<unknown>, "network" | "random" | "probe" | "observe" | "onFailure"> {
  readonly plan: LibraryPlan;
  readonly disk: SimDisk;
  readonly diskPlan: DiskPlan;
  readonly budget?: Budget | undefined;
  readonly declared: Application;
  /** For an empty directory. Without it, the member joins a cluster. */
  readonly founding: Founding | undefined;
  /** The members in its settings. */
  readonly listed: readonly number[];
  readonly folder?: CopyFolder;
  readonly priority?: number | undefined;
  readonly limits?: Partial<RaftConfig> | undefined;
  /** What TCP's acknowledgments would say about the member with this number. */
  readonly reaches?: (number: number) => boolean;
  readonly backups?: HostedBackups | undefined;
  /** To the ports of the other members. */
  readonly dialer: Dialer;
  readonly applied: (entry: Entry) => void;
  readonly restored: () => void;
  readonly observed: (event: MachineEvent) => void;
}

/** What a member needs of its process. */
interface Owner {
  readonly node: number;
  readonly clock: Clock;
  readonly dice: Dice;
  readonly platform: Omit<Platform, "store">;
  spend?(cost: keyof Costs): void;
}

/** Members know each other by their numbers, and clients by `addressesOf`. */
class MappedPort extends PeerPort {
  readonly #addresses: readonly string[];
  readonly #replica: Replica<unknown>;

  constructor(parts: PeerPortParts, addresses: readonly string[]) {
    super(parts);
    this.#addresses = addresses;
    this.#replica = parts.replica;
  }

  override get members(): readonly string[] {
    return this.#addresses;
  }

  override get leader(): PeerPort["leader"] {
    const { id, leader } = this.#replica.status();
    return numberOf(leader) === numberOf(id) || this.#addresses[numberOf(leader) - 1];
  }
}

export class Member {
  /** Watches of the store that the library has open. */
  watches = 0;
  /** Entries of the ledger that the member has proposed, and still waits for. */
  ledgerProposals = 0;
  /** Undefined until it is open. */
  parts:
    | {
        readonly replica: Replica<unknown>;
        readonly port: CreatedMember;
        readonly peerPort: PeerPort;
        readonly close: () => Promise<void>;
      }
    | undefined;
  /** The query that runs now is a `peek`. */
  isPeeking = false;
  /** It takes no more connections. */
  isClosed = false;
  /** When its port was made, by its clock. */
  startedMs = 0;
  #machine: MemberMachine | undefined;
  readonly #program: Owner;
  readonly #intervals: SnapshotIntervals | undefined;
  readonly #options: MemberOptions;

  constructor(program: Owner, options: MemberOptions) {
    this.#program = program;
    this.#options = options;
    const fail = (error: Error): void => options.onFailure?.(error);
    this.#intervals = options.plan.ballastBytes ? new SnapshotIntervals(fail) : undefined;
  }

  /** From the call of `open` on. */
  get machine(): MemberMachine {
    assert(this.#machine !== undefined, "member: not opened");
    return this.#machine;
  }

  get store(): Store {
    return this.machine.store.store;
  }

  /** All keys at a revision, also those whose values are on disk. Undefined if it is compacted. */
  pairsAt(revision: number): readonly KeyValue[] | undefined {
    const bytesOf = (id: number): Uint8Array => this.#options.disk.bytesOf(packName(id));
    return pairsIn(this.machine.store, { ...ALL_KEYS, revision }, bytesOf);
  }

  get state(): State {
    return this.machine.application.state as State;
  }

  /** It tells its operator that it doesn't serve its state, alone or in a dispute. */
  get isHalted(): boolean {
    return this.machine.problems.some(isDifference);
  }

  /** The snapshots on its disk beyond those that it keeps. One that is unfinished always counts. */
  get extraSnapshots(): number {
    const { disk, plan } = this.#options;
    const count = (pattern: RegExp): number =>
      disk.names().filter((one) => pattern.test(one)).length;
    const beyond = count(/^snapshot-.*\.snap$/) - knobsOf(plan).snapshotsKept;
    return Math.max(0, beyond) + count(/^snapshot-.*\.tmp$/);
  }

  async open(): Promise<NonNullable<Member["parts"]>> {
    const {
      plan,
      declared,
      observed: observe,
      folder,
      backups,
      budget,
      limits,
      dialer: _,
      ...others
    } = this.#options;
    const { founding, listed, applied, restored, priority, reaches, diskPlan, ...ports } = others;
    const { clock, node: id } = this.#program;
    const [knobs, timing] = [knobsOf(plan, budget), timingOf(plan)];
    const trailingEntries = timing?.trailingEntries ?? TRAILING_ENTRIES;
    const sized = { disk: ports.disk, knobs: { ...knobs, trailingEntries } };
    const { quotaBytes, cacheBytes } = plan;
    const sizes = budget ?? { quotaBytes, cacheBytes, packSizes: packSizesOf(plan) };
    const { member, port, close } = await openSimulated(
      this.#program,
      {
        ...{ listed, timing, limits, random: () => id, peers: this.#peers(), answers: ANSWERS },
        replica: {
          ...ports,
          ...(founding && { founding }),
          addresses: Object.fromEntries(listed.map((one) => [one, String(one)])),
          ...knobs,
          ...{ onSnapshotRead: (bytes: number) => diskPlan.snapshotRead(sized, bytes) },
          probe: joinProbes({ applied, restored }, diskPlan.probe(sized), ...this.#probes),
        },
        onMachine: (machine) => {
          this.#machine = machine;
          this.#countWatches();
          this.#notePeeks(machine);
          this.#intervals?.ignoreRequestsOf(machine);
        },
        onReplica: (replica) => {
          this.#countLedgerProposals(replica);
          if (reaches !== undefined) replica.reaches = (other) => reaches(numberOf(other));
        },
        portOf: (parts) => new MappedPort(parts, addressesOf(plan.members)),
      },
      { declared, observe, folder, backups, priority, budget, ...sizes },
    );
    this.startedMs = clock.now();
    this.parts = { replica: member.replica, port: member, peerPort: port, close };
    return this.parts;
  }

  get #probes(): readonly Probe[] {
    const cpu: Probe = {
      received: () => this.#program.spend?.("messageMs"),
      applied: () => this.#program.spend?.("entryMs"),
    };
    return [cpu, this.#intervals?.probe, this.#options.probe].flatMap((probe) => probe ?? []);
  }

  #peers(): PeerAccess {
    const { clock, dice } = this.#program;
    const { plan, dialer } = this.#options;
    const addresses = addressesOf(plan.members);
    return {
      random: () => dice.between(0, 2 ** 32 - 1),
      hash: (text) => createHash("sha256").update(text).digest("hex"),
      call: (address, request) => {
        const mapped = addresses[Number(address) - 1] ?? address;
        return callMember(mapped, request, { dialer, clock, timeoutMs: PEER_CALL_MS });
      },
    };
  }

  #countLedgerProposals(replica: Replica<unknown>): void {
    const prefix = this.machine.combined.command("ledger", new Uint8Array());
    const propose = replica.propose.bind(replica);
    const end = (): void => void this.ledgerProposals--;
    replica.propose = (command, options) => {
      const applied = propose(command, options);
      if (prefix.every((byte, at) => byte === command[at])) {
        this.ledgerProposals++;
        applied.then(end, end);
      }
      return applied;
    };
  }

  #notePeeks(machine: MemberMachine): void {
    const peek = machine.peek.bind(machine);
    machine.peek = (name, input) => {
      this.isPeeking = true;
      try {
        return peek(name, input);
      } finally {
        this.isPeeking = false;
      }
    };
  }

  #countWatches(): void {
    const { store } = this;
    const open = store.watch.bind(store);
    store.watch = (request, onChange) => {
      const watch = open(request, onChange);
      const close = watch.close.bind(watch);
      this.watches++;
      watch.close = () => {
        this.watches--;
        watch.close = close;
        close();
      };
      return watch;
    };
  }
}

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** The fault `flip` changes a value in memory, so only longer values leave in its plans. */
function packSizesOf({ packBytes, cacheBytes, faults }: LibraryPlan): PackSizes | undefined {
  if (packBytes === undefined) return undefined;
  const inlineBytesMax = faults.includes("flip") ? CANARY_BYTES : 0;
  return { thresholdBytes: 1, packBytes, ...(cacheBytes !== undefined && { inlineBytesMax }) };
}

/** The address of member `n` is at `n - 1`. */
export function addressesOf(members: number): readonly string[] {
  return Array.from({ length: members }, (_, at) => `member${at + 1}:1`);
}

export function foundingOf(members: number): Founding {
  const founders = Array.from({ length: members }, (_, at) => {
    return { id: at + 1, storeId: 101 + at, address: String(at + 1) };
  });
  return { clusterId: 7, founders };
}
