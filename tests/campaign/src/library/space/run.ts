/**
 * A run of the recipe `space`. Members get their sizes from the product's budget, on volumes that
 * don't grow. Callers add keys until they are refused, and then overwrite them for as many bytes as
 * a volume has. Afterwards the power fails, and all keys are read and deleted (space-9, space-10).
 */

import { NotDone } from "@holdfast/library";
import { type Budget, budgetFor } from "@holdfast/member";
import { DiskError } from "@holdfast/replica";
import type { RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import type { Check } from "../checks/checks.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";
import type { Space } from "./plan.ts";

export const SPACE_CHECKS = [
  "space: a put is done or refused",
  "space: the quota refuses at a tenth of the volume",
  "space: the store stays within the memory",
  "space: slow checkpoints only slow writers down",
  "space: one stuck disk stops no writes",
  "space: a lock outlasts a full store",
  "space: all members catch up",
  "space: a restart has all acknowledged values",
  "space: writes succeed after a delete",
] as const;
type AnyCheck = Check | (typeof SPACE_CHECKS)[number];

/** A host whose memory is scaled down, so that a few megabytes exceed it. */
const SMALL_MEMORY = {
  fittingBytes: 500e3,
  memoryQuotaBytes: 500e3,
  cacheBytes: 200e3,
  snapshotEveryBytes: 250e3,
  segmentBytes: 256 << 10,
};
/** That store may have 1.7 MB. The rest is for the writes that are admitted before a report. */
const RESIDENT_BYTES_MAX = 3.5e6;
/** With the shortest history and the writes in flight, each of two snapshots can take 4 MB. */
const TINY_VOLUME_BYTES = 8e6;
const LARGE_VOLUME_BYTES = 200e6;
/** The size of a crowded volume, as a multiple of what the other files leave. */
const CROWDING = 8;
const CALL = { timeoutMs: 20_000 };
const RECOVERY_MS = 60_000;

export class SpaceRun {
  readonly #world: World;
  readonly #judge: Judge<AnyCheck>;
  readonly #space: Space;
  /** Each key's value is this number, padded. */
  readonly #acknowledged = new Map<string, number>();
  readonly #operations = { ok: 0, failed: 0, unknown: 0 };
  #victim: Host | undefined;
  /** The member that was ignoring the leader when its disk was repaired. */
  #returned: { readonly node: number; readonly upToRevision: number } | undefined;
  /** The revisions that this member has applied since. A snapshot skips revisions. */
  readonly #caughtUp = new Set<number>();
  /** The hosts whose volumes have been doubled. */
  readonly #enlarged = new Set<Host>();
  #puts = 0;

  constructor(plan: LibraryPlan, space: Space, scheduler: Scheduler, judge: Judge) {
    this.#judge = judge;
    this.#space = space;
    this.#world = new World(plan, scheduler, {
      budgetOf: (host) => this.#budgetOf(host),
      applied: ({ node }, { store }) => {
        if (!this.#isOfMemory) return;
        const bytes = store.sizes.liveBytes - store.sizes.onDiskBytes;
        const excessBytes = bytes - RESIDENT_BYTES_MAX;
        const missedBytes = this.#countMissed(node, store.revision);
        const isKept = excessBytes < 0 || judge.excuses("missed-writes", excessBytes < missedBytes);
        this.#expect("space: the store stays within the memory", isKept, bytes);
      },
      stopped: (_, error) => this.#expect("members: none stops", false, error),
    });
  }

  get figures(): Partial<RunFigures> {
    return { operations: this.#operations };
  }

  async play(): Promise<void> {
    const { hosts, dice } = this.#world;
    await this.#startAll();
    const heal = await this.#squeeze();
    const lease = await this.#caller.cluster.lock("bystander");
    await this.#write((nth) => `key/${nth}`);
    this.#checkQuota();
    const keys = [...this.#acknowledged.keys()];
    await this.#write((nth) => keys[nth % keys.length] ?? "");
    this.#expect("space: a lock outlasts a full store", !lease.signal.aborted, lease.signal.reason);
    await lease.release();
    if (dice.chance(50))
      await this.#deleteAll(this.#space.squeeze === "hanging" && !this.#hasSpareVoter);
    const { member, node = 0 } = this.#victim?.program ?? {};
    const upToRevision = Math.max(...this.#world.members.map((one) => one.member.store.revision));
    if (member?.parts?.replica.space.receiver.ignoresLeader)
      this.#returned = { node, upToRevision };
    heal();
    await this.#catchUp();
    for (const host of hosts) this.#world.kill(host, "some");
    await this.#startAll();
    await this.#readAll();
    await this.#deleteAll();
    await this.#catchUp();
  }

  get #hasSpareVoter(): boolean {
    return this.#world.plan.members >= 3;
  }

  get #isOfMemory(): boolean {
    return ["failing", "hanging", "slow"].includes(this.#space.squeeze);
  }

  /** In a cluster, the calls don't go through the member that has the trouble. */
  get #caller(): Program {
    const { programs, dice } = this.#world;
    const others = programs.filter((program) => program !== this.#victim?.program);
    return dice.pick(others.length > 0 ? others : programs);
  }

  /** The bytes of the missed puts that this member has applied. It is 0 after any later write. */
  #countMissed(node: number, revision: number): number {
    if (node !== this.#returned?.node || revision > this.#returned.upToRevision) return 0;
    return this.#caughtUp.add(revision).size * this.#space.valueBytes;
  }

  #budgetOf(host: Host): Budget {
    const { squeeze, volumeBytes } = this.#space;
    const faults = host.disk?.faults ?? { capacityBytes: 0 };
    const isEmpty = squeeze === "crowded" && host.starts === 1;
    const leftBytes = this.#enlarged.has(host) ? 2 * volumeBytes : volumeBytes;
    const bytes = isEmpty ? CROWDING * volumeBytes : leftBytes;
    faults.capacityBytes = this.#isOfMemory ? LARGE_VOLUME_BYTES : bytes;
    const availableBytes = faults.capacityBytes;
    const sizeBytes = squeeze === "crowded" ? CROWDING * volumeBytes : availableBytes;
    const budget = budgetFor({ memoryBytes: 8e9, volumeBytes: () => sizeBytes, availableBytes });
    return this.#isOfMemory ? { ...budget, ...SMALL_MEMORY } : budget;
  }

  async #startAll(): Promise<void> {
    const { clock, hosts } = this.#world;
    for (const host of hosts) this.#world.start(host);
    while (this.#world.programs.length < hosts.length) await clock.sleep(100);
    await this.#catchUp();
  }

  /** Returns what ends the trouble. Volumes stay as small as they are. */
  async #squeeze(): Promise<() => void> {
    const { hosts, dice, network, plan, clock } = this.#world;
    const { squeeze, volumeBytes } = this.#space;
    const victim = dice.pick(hosts.slice(0, plan.members));
    this.#judge.say(undefined, `${JSON.stringify(this.#space)}, with ${victim.name} as the victim`);
    this.#victim = victim;
    if (this.#isOfMemory) return await this.#disturbPacks(victim);
    for (const { disk } of hosts) if (disk) disk.faults.capacityBytes = volumeBytes;
    if (squeeze === "absence" && plan.members > 1) network.isolate(victim.node);
    await clock.sleep(5000);
    return () => network.heal();
  }

  async #disturbPacks({ disk, program }: Host): Promise<() => void> {
    const { squeeze } = this.#space;
    // Without packs, the quota alone would count all values against the memory.
    while (this.#world.members.some(({ member }) => !member.store.hasPacks)) {
      await this.#put("key/first");
      await this.#world.clock.sleep(500);
    }
    if (disk === undefined || program === undefined) throw new Error("The victim is down");
    this.#judge.uses("values on disk");
    const create = disk.create.bind(disk);
    disk.create = async (name) => {
      if (!name.endsWith(".pack")) return await create(name);
      if (squeeze === "failing") throw new DiskError("no-space", `No space for ${name}`);
      do await new Promise<void>((resolve) => program.clock.setTimer(700, resolve));
      while (squeeze === "hanging" && disk.create !== create);
      return await create(name);
    };
    return () => {
      disk.create = create;
    };
  }

  /** Each writer goes on until it is refused, or the size of a volume has been written. */
  async #write(keyOf: (nth: number) => string): Promise<void> {
    const { writers, volumeBytes, valueBytes, squeeze } = this.#space;
    const busy = new Set<string>();
    let nth = 0;
    const write = async (): Promise<void> => {
      for (let isDone = true; isDone && nth * valueBytes < volumeBytes; ) {
        const key = keyOf(nth++);
        // Of two concurrent puts, either might be the last.
        if (busy.has(key)) return;
        busy.add(key);
        isDone = await this.#put(key);
        busy.delete(key);
      }
    };
    await Promise.all(Array.from({ length: writers }, write));
    const isAll = nth * valueBytes >= volumeBytes;
    if (squeeze === "slow")
      this.#expect("space: slow checkpoints only slow writers down", isAll, `${nth} puts`);
    else if (this.#isOfMemory && this.#hasSpareVoter)
      this.#expect("space: one stuck disk stops no writes", isAll, `${nth} puts`);
  }

  async #put(key: string): Promise<boolean> {
    const [caller, number] = [this.#caller, ++this.#puts];
    const error = await caller.cluster.kv.put(key, this.#valueOf(number), CALL).then(
      () => void this.#acknowledged.set(key, number),
      (failure: unknown) => failure,
    );
    this.#judge.say(caller, `puts ${key}: ${error ?? "done"}`);
    const isRefused = error instanceof NotDone && error.reason === "no-space";
    if (error !== undefined && !isRefused && this.#enlargeIfTiny(caller)) {
      // The put that has timed out may still take effect, so it must end before the next one.
      await this.#world.clock.sleep(RECOVERY_MS);
      return await this.#put(key);
    }
    this.#expect("space: a put is done or refused", error === undefined || isRefused, error);
    this.#operations[isRefused ? "failed" : "ok"]++;
    return error === undefined;
  }

  /** Applies the manual's remedy, once, if a snapshot takes nearly half of a tiny, full volume. */
  #enlargeIfTiny(program: Program): boolean {
    const { volumeBytes } = this.#space;
    const host = this.#world.hosts.find((one) => one.program === program);
    const status = program.member?.parts?.replica.status();
    if (host?.disk === undefined || status === undefined || this.#enlarged.has(host)) return false;
    const isTiny = volumeBytes < TINY_VOLUME_BYTES && status.snapshotBytes > 0.4 * volumeBytes;
    if (!this.#judge.excuses("tiny-volume", isTiny && status.isDiskFull)) return false;
    this.#enlarged.add(host);
    host.disk.faults.capacityBytes = 2 * volumeBytes;
    return true;
  }

  #valueOf(number: number): string {
    return `${number}`.padEnd(this.#space.valueBytes);
  }

  /** Puts through different members may exceed the quota by what is in flight. */
  #checkQuota(): void {
    if (this.#isOfMemory || this.#space.squeeze === "crowded") return;
    const { writers, valueBytes, volumeBytes } = this.#space;
    const share = ((this.#acknowledged.size - writers) * valueBytes) / volumeBytes;
    this.#expect("space: the quota refuses at a tenth of the volume", share <= 0.1, share);
  }

  async #catchUp(): Promise<void> {
    for (const program of this.#world.programs) {
      const read = (): Promise<unknown> =>
        program.cluster.kv.get("none", { timeoutMs: RECOVERY_MS }).catch(String);
      let error = await read();
      if (error !== undefined && this.#enlargeIfTiny(program)) error = await read();
      this.#expect("space: all members catch up", error === undefined, error);
    }
  }

  async #readAll(): Promise<void> {
    for (const [key, number] of this.#acknowledged) {
      const item = await this.#world.dice.pick(this.#world.programs).cluster.kv.get(key, CALL);
      const isRight = item?.value === this.#valueOf(number);
      this.#expect("space: a restart has all acknowledged values", isRight, key);
    }
  }

  async #deleteAll(isHanging = false): Promise<void> {
    await this.#caller.cluster.kv.delete({ prefix: "key/" }, CALL);
    this.#acknowledged.clear();
    // Each member goes by its own copy of the store.
    await this.#world.clock.sleep(1000);
    const isDone = await this.#put("key/new");
    const isKept = isDone || this.#judge.excuses("hanging-checkpoint", isHanging);
    this.#expect("space: writes succeed after a delete", isKept, "refused");
  }

  #expect(check: AnyCheck, isKept: boolean, detail: unknown): void {
    this.#judge.expect(check, isKept, undefined, () => `${this.#space.squeeze}: ${detail}`);
  }
}
