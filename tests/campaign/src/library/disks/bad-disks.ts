/**
 * Members whose values have all left memory meet slow reads and damaged values, on one disk or on
 * all. After each episode every member must have every value: docs/internals/memory.md.
 */

import { NotDone } from "@holdfast/library";
import type { Replica } from "@holdfast/replica";
import type { RunFigures } from "@holdfast/sim";
import type { Scheduler } from "@holdfast/virtual";
import type { Check } from "../checks/checks.ts";
import type { Judge } from "../checks/judge.ts";
import type { LibraryPlan } from "../plan.ts";
import type { Program } from "../world/program.ts";
import { type Host, World } from "../world/world.ts";

type Episode = "slow-reads" | "damaged-value" | "lost-value" | "last-copy" | "lost-history";

const KEYS = ["a", "b", "c", "d", "e", "f"];
const VALUE_BYTES = 150;
/** For an election, and for the reads of a slow disk. */
const PATIENT = { timeoutMs: 60_000 };
/** For all members to apply what one has answered. */
const LAG_MS = 1000;
const LOOK_MS = 100;
const ATTEMPTS_MAX = 4;

export class BadDisks {
  readonly #world: World;
  readonly #judge: Judge;
  readonly #members: readonly Host[];
  readonly #values = new Map<string, string>();
  readonly #episodes: Record<string, number> = {};
  #writes = 0;
  #compactedTo = -1;

  constructor(plan: LibraryPlan, scheduler: Scheduler, judge: Judge) {
    this.#judge = judge;
    this.#world = new World(plan, scheduler, {
      observed: (program, { text }) => judge.say(program, text),
      mayLackSnapshot: () => judge.excuses("damaged-snapshot", true),
      stopped: (program, error) =>
        judge.expect("members: none stops", false, program, () => `${error}`),
    });
    this.#members = this.#world.hosts.filter(({ node }) => node > 0);
  }

  get figures(): Pick<RunFigures, "faults" | "operations"> {
    return { faults: this.#episodes, operations: { ok: this.#writes, failed: 0, unknown: 0 } };
  }

  async play(): Promise<void> {
    const { dice, hosts, plan } = this.#world;
    const episodes: Record<Episode, (key: string) => Promise<void>> = {
      "slow-reads": () => this.#slowReads(),
      "damaged-value": (key) => this.#damagedValue(key),
      "lost-value": (key) => this.#lostValue(key),
      "last-copy": (key) => this.#lastCopy(key),
      "lost-history": (key) => this.#lostHistory(key),
    };
    const fits = plan.cacheBytes !== 0;
    const names = (Object.keys(episodes) as Episode[]).filter(
      (name) =>
        (name === "lost-history") === fits && (name !== "damaged-value" || plan.members > 1),
    );
    await this.#start(hosts);
    for (const key of KEYS) await this.#put(key);
    for (let nth = 0; nth < (plan.badDisks ?? 0); nth++) {
      const name = dice.pick(names);
      await this.#save();
      await this.#save();
      this.#judge.say(undefined, `fault: ${name}`);
      this.#episodes[name] = (this.#episodes[name] ?? 0) + 1;
      await episodes[name](dice.pick(KEYS));
      await this.#expectValues("values: all are there after the fault", KEYS);
    }
    this.#world.end();
  }

  async #slowReads(): Promise<void> {
    const { dice, clock, programs } = this.#world;
    const slow = dice.chance(50) ? this.#members : [dice.pick(this.#members)];
    const isCrowded = slow.length > 1 && dice.fork(`writers ${this.#writes}`).chance(30);
    const writers =
      slow.length === 1 || isCrowded ? programs : [this.#programOf(dice.pick(this.#members))];
    const locks = await Promise.all(programs.map(({ cluster, name }) => cluster.lock(name)));
    const ends = slow.map((host) => slowDown(this.#programOf(host), dice.between(2000, 5000)));
    const keys = dice.some(KEYS, 4);
    await Promise.all(keys.map((key) => this.#swap(dice.pick(writers), key)));
    await clock.sleep(20_000);
    for (const end of ends) end();
    for (const [nth, { signal }] of locks.entries()) {
      const check = "lease.signal: outlasts slow reads";
      const hasLongLog = this.#world.plan.logMemoryBytes !== undefined;
      const isKept = !signal.aborted || this.#judge.excuses("log-on-slow-disk", hasLongLog);
      this.#judge.expect(check, isKept, programs[nth], () => `${signal.reason}`);
    }
    await Promise.all(locks.map((lock) => lock.release()));
  }

  /** A read, a command or a replay finds it, perhaps while no other member can be asked. */
  async #damagedValue(key: string): Promise<void> {
    const { dice, clock } = this.#world;
    const [healthy, ...others] = dice.shuffled(this.#members) as [Host, ...Host[]];
    const victims = others.slice(0, dice.between(1, others.length));
    const [value, finder] = [this.#valueOf(key), dice.pick(["read", "command", "replay"])];
    if (finder === "replay") await this.#swap(this.#programOf(healthy), key);
    await clock.sleep(LAG_MS);
    for (const host of victims) damage(host, value);
    if (finder === "replay") await this.#restart(victims);
    if (finder === "command") {
      for (const host of victims) host.cuts++;
      await this.#swap(this.#programOf(healthy), key);
      await clock.sleep(dice.between(0, 8000));
      for (const host of victims) host.cuts--;
    }
    await this.#expectValues("values: a damaged one comes from another member", [key]);
    await this.#expectBackups(victims);
  }

  /** No snapshot and no log has another copy. The operator does what the guide says. */
  async #lostValue(key: string): Promise<void> {
    const { dice } = this.#world;
    const value = this.#valueOf(key);
    // A checkpoint that joins small packs leaves the older snapshot with a copy of its own.
    while (this.#members.some((host) => packsWith(host, value).length > 1)) await this.#save();
    for (const host of this.#members) damage(host, value);
    const program = dice.pick(this.#world.programs);
    const calls = [() => program.cluster.kv.get(key), () => this.#swap(program, key)];
    for (const call of dice.shuffled(calls)) {
      const error = await call().then(String, (thrown: unknown) => thrown);
      const isRefused = error instanceof NotDone && error.reason === "unreadable";
      this.#judge.expect(
        "values: a lost one fails its calls",
        isRefused,
        program,
        () => `${error}`,
      );
    }
    for (const host of this.#members) {
      const failure = await this.#attempt(host, (replica) => replica.snapshot());
      const check = "values: a lost one stops no checkpoint";
      this.#judge.expect(check, failure === undefined, host.program, () => `${failure}`);
      const hasBackup = (await this.#attempt(host, backUp)) === undefined;
      this.#judge.expect("values: no backup lacks one", !hasBackup, host.program, () => key);
    }
    if (dice.chance(50)) await this.#restart([dice.pick(this.#members)]);
    const others = KEYS.filter((one) => one !== key);
    await this.#expectValues("values: a lost one fails no other call", others);
    const isKept = this.#world.members.every(
      ({ member }) => member.store.compactedRevision === this.#compactedTo,
    );
    this.#judge.expect("values: a lost one costs no history", isKept, undefined, () => key);
    this.#compactedTo = await this.#put(key);
    await dice.pick(this.#world.programs).cluster.kv.compact(this.#compactedTo, PATIENT);
    await this.#expectBackups(this.#members);
  }

  /** The value is damaged in the only pack that has it, but the older snapshot has its log. */
  async #lastCopy(key: string): Promise<void> {
    const { dice } = this.#world;
    await this.#put(key);
    await this.#save();
    for (const host of this.#members) damage(host, this.#valueOf(key));
    for (const { cluster } of this.#world.programs) await cluster.kv.get(key).catch(() => {});
    for (let nth = 0; nth < 2; nth++)
      for (const host of this.#members) await this.#attempt(host, (one) => one.snapshot());
    await this.#restart([dice.pick(this.#members)]);
    await this.#expectValues("values: no checkpoint replaces the last copy", [key]);
    await this.#expectBackups(this.#members);
  }

  /** The only member has all current values in memory. Their packs also lose an older value. */
  async #lostHistory(key: string): Promise<void> {
    const { dice } = this.#world;
    const old = this.#valueOf(key);
    await this.#put(key);
    for (let saves = dice.between(1, 3); saves > 0; saves--) await this.#save();
    const current = dice.some(KEYS, 3).map((one) => this.#valueOf(one));
    for (const host of this.#members) for (const value of [old, ...current]) damage(host, value);
    await this.#expectBackups(this.#members);
    await this.#restart(this.#members);
  }

  async #expectValues(check: Check, keys: readonly string[]): Promise<void> {
    const expectOne = async (program: Program, key: string): Promise<void> => {
      const found = await program.cluster.kv.get(key, PATIENT).then((item) => item?.value, String);
      this.#judge.expect(check, found === this.#valueOf(key), program, () => `${key}: ${found}`);
    };
    await Promise.all(
      this.#world.programs.flatMap((one) => keys.map((key) => expectOne(one, key))),
    );
  }

  /** A backup reads every byte of the newest checkpoint. */
  async #expectBackups(hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) {
      const failure = await this.#attempt(host, backUp);
      const check = "values: a damaged pack is written again";
      this.#judge.expect(check, failure === undefined, host.program, () => `${failure}`);
    }
  }

  /** Tries a few times, each after a new entry. Resolves with the last error if none succeeds. */
  async #attempt(
    host: Host,
    work: (replica: Replica<unknown>) => Promise<unknown>,
  ): Promise<unknown> {
    let failure: unknown;
    for (let nth = 0; nth < ATTEMPTS_MAX && (nth === 0 || failure !== undefined); nth++) {
      await this.#programOf(host).cluster.kv.put("entry", "", PATIENT);
      failure = await work(replicaOf(host)).then(() => undefined, String);
    }
    return failure;
  }

  async #save(): Promise<void> {
    const { clock, programs, dice } = this.#world;
    await dice.pick(programs).cluster.kv.put("entry", "", PATIENT);
    await clock.sleep(LAG_MS);
    await Promise.all(this.#members.map((host) => replicaOf(host).snapshot()));
    // For the log before the older snapshot to go.
    await clock.sleep(LAG_MS);
  }

  /** Resolves with the revision. */
  async #put(key: string): Promise<number> {
    const { dice, programs } = this.#world;
    const value = this.#newValue();
    const { kv } = dice.pick(programs).cluster;
    const { revision } = await kv.txn({ do: [{ put: key, value }] }, PATIENT);
    this.#values.set(key, value);
    return revision;
  }

  /** A write that needs the old value on each member. */
  async #swap(program: Program, key: string): Promise<void> {
    const value = this.#newValue();
    const txn = { if: [{ key, value: this.#valueOf(key) }], do: [{ put: key, value }] };
    const { succeeded } = await program.cluster.kv.txn(txn, PATIENT);
    this.#judge.expect("kv.write: sees the newest state", succeeded, program, () => key);
    this.#values.set(key, value);
  }

  async #restart(hosts: readonly Host[]): Promise<void> {
    for (const host of hosts) this.#world.kill(host, "all");
    await this.#start(hosts);
  }

  async #start(hosts: readonly Host[]): Promise<void> {
    const world = this.#world;
    for (const host of hosts) world.start(host);
    while (world.programs.length < world.hosts.length) await world.clock.sleep(LOOK_MS);
    await Promise.all(world.programs.map(({ cluster }) => cluster.kv.get("entry", PATIENT)));
  }

  #newValue(): string {
    return `<${++this.#writes}>`.padEnd(VALUE_BYTES, ".");
  }

  #valueOf(key: string): string {
    return this.#values.get(key) ?? "";
  }

  #programOf({ program, name }: Host): Program {
    if (program === undefined) throw new Error(`${name} is down`);
    return program;
  }
}

function replicaOf({ program, name }: Host): Replica<unknown> {
  const replica = program?.member?.parts?.replica;
  if (replica === undefined) throw new Error(`${name} isn't open`);
  return replica;
}

async function backUp(replica: Replica<unknown>): Promise<void> {
  for await (const _chunk of replica.backup());
}

/** Each read of a value takes this long. Returns what ends that. */
function slowDown(program: Program, ms: number): () => void {
  const source = program.member?.machine.store.cache?.source;
  if (source === undefined) throw new Error(`${program.name} has no cache`);
  const read = source.read.bind(source);
  source.read = (...args) => program.sleep(ms).then(() => read(...args));
  return () => void Reflect.deleteProperty(source, "read");
}

function packsWith({ disk }: Host, value: string): readonly string[] {
  const has = (name: string): boolean => Buffer.from(disk?.bytesOf(name) ?? []).includes(value);
  return disk?.names().filter((name) => name.endsWith(".pack") && has(name)) ?? [];
}

function damage(host: Host, value: string): void {
  for (const name of packsWith(host, value)) {
    const at = Buffer.from(host.disk?.bytesOf(name) ?? []).indexOf(value);
    host.disk?.flipBit(name, at + VALUE_BYTES - 1, 1);
  }
}
