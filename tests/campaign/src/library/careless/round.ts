/** One round of careless calls. Either all processes use the same keys, or each has its own. */

import type { Lease } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import { Burst, type Conditions } from "./burst.ts";
import { changesOf, END } from "./history.ts";
import { drawItem, ITEMS } from "./writes.ts";

interface RoundOptions {
  /** All its keys and names begin with this. */
  readonly name: string;
  readonly isRough: boolean;
  /** The processes are idle between `prepare` and `play`, so they hold no lease to renew. */
  readonly isIdle: boolean;
  readonly beatRevisions: Conditions["beatRevisions"];
}

/** Leases outlast every fault. */
const LONG = { ttlMs: 600_000 } as const;

export class Round {
  readonly #cluster: ScriptedCluster;
  readonly #callers: readonly Program[];
  readonly #options: RoundOptions;
  readonly #conditions: Conditions;
  readonly #bursts: Burst[] = [];
  readonly #prefixes = new Set<string>();
  readonly #leases: Lease[] = [];
  #firstRevision = 0;
  #lastNumber = 0;

  constructor(cluster: ScriptedCluster, callers: readonly Program[], options: RoundOptions) {
    this.#cluster = cluster;
    this.#callers = callers;
    this.#options = options;
    const acknowledged = { values: new Set<string>(), revision: 0 };
    this.#conditions = {
      isRough: options.isRough,
      isShared: cluster.dice.chance(50),
      acknowledged,
      beatRevisions: options.beatRevisions,
    };
  }

  /** Takes leases, opens maps, and puts locks and marks of jobs among the keys. */
  async prepare(): Promise<void> {
    const { dice } = this.#cluster;
    const { name, isIdle } = this.#options;
    const hasMaps = dice.chance(40);
    const nextNumber = (): number => ++this.#lastNumber;
    this.#firstRevision = await dice.pick(this.#callers).cluster.kv.put(name, "", PATIENT);
    const prepareOne = async (program: Program): Promise<void> => {
      const { cluster } = program;
      const folder = `${name}-${this.#conditions.isShared ? "all" : program.name}`;
      const prefix = `${folder}/`;
      const lease = !isIdle && dice.chance(80) ? await cluster.kv.lease(LONG) : undefined;
      if (lease !== undefined) this.#leases.push(lease);
      if (!isIdle && dice.chance(20))
        this.#leases.push(await cluster.lock(`${prefix}lock of ${program.name}`, LONG));
      if (dice.chance(20)) await cluster.once(prefix + drawItem(dice), () => {});
      const map = hasMaps ? await cluster.map(folder) : undefined;
      this.#prefixes.add(prefix);
      const tools = { program, prefix, lease, map, nextNumber };
      this.#bursts.push(new Burst(this.#cluster, tools, this.#conditions));
    };
    await Promise.all(this.#callers.map(prepareOne));
  }

  async play(): Promise<void> {
    await Promise.all(this.#bursts.map((burst) => burst.play()));
  }

  /** Ends the watches with a last write of each key, and checks all calls against the history. */
  async check(): Promise<void> {
    const { kv } = this.#cluster.dice.pick(this.#callers).cluster;
    const keys = [...this.#prefixes].flatMap((prefix) => ITEMS.map((item) => prefix + item));
    await kv.txn({ do: keys.map((key) => ({ put: key, value: END })) }, PATIENT);
    const all = { prefix: `${this.#options.name}-` };
    const history = await changesOf(kv.watch(all, { revision: this.#firstRevision }));
    for (const burst of this.#bursts) await burst.check(history);
    await Promise.all(this.#leases.map((lease) => lease.release()));
  }
}
