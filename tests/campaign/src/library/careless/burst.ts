/** The calls that one process makes in a round without awaiting them, and the checks on those. */

import { type KvItem, NotDone, Unknown } from "@holdfast/cluster";
import { PATIENT } from "../checks/checker.ts";
import { callsOf } from "../waits/office.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import { type Change, changesOf, ofKey } from "./history.ts";
import {
  drawItem,
  drawWrite,
  ITEMS,
  Model,
  type Result,
  type Tools,
  type Write,
} from "./writes.ts";

/** What the processes of a round have in common. */
export interface Conditions {
  /** There are faults, so calls may be sent again and be overtaken. */
  readonly isRough: boolean;
  /** Other processes write the same keys. */
  readonly isShared: boolean;
  /** The values whose writes have resolved in any process, and the highest of their revisions. */
  readonly acknowledged: { readonly values: Set<string>; revision: number };
}

interface Made extends Write {
  /** The highest revision that was acknowledged before its call. */
  readonly knownRevision: number;
  outcome: Result | NotDone | Unknown | undefined;
}

/** A watch, and the read that has followed it. */
interface Handler {
  readonly keys: readonly string[];
  /** What was acknowledged before the watch was called. */
  readonly revision: number;
  /** The number of writes that the process had made before. */
  readonly writes: number;
  readonly read: Promise<readonly KvItem[]>;
  readonly changes: Promise<readonly Change[]>;
}

export class Burst {
  readonly #cluster: ScriptedCluster;
  readonly #tools: Tools;
  readonly #conditions: Conditions;
  readonly #model = new Model();
  readonly #writes: Made[] = [];
  readonly #handlers: Handler[] = [];
  /** The result of each command is its place among all commands. */
  readonly #commands: Promise<number | undefined>[] = [];
  readonly #pending: Promise<unknown>[] = [];

  constructor(cluster: ScriptedCluster, tools: Tools, conditions: Conditions) {
    this.#cluster = cluster;
    this.#tools = tools;
    this.#conditions = conditions;
  }

  /** Resolves when all calls have ended, except for the watches. */
  async play(): Promise<void> {
    const { dice } = this.#tools.program;
    const [commandPercent, watchPercent] = [dice.pick([0, 20, 60]), dice.pick([0, 10, 30])];
    const pausePercent = dice.pick([10, 50, 100]);
    for (let left = dice.between(10, 40); left > 0; left--) {
      if (dice.chance(commandPercent)) this.#command();
      else if (dice.chance(watchPercent)) this.#watchAndRead();
      else this.#write();
      if (dice.chance(pausePercent)) await this.#pause();
    }
    await Promise.all(this.#pending);
  }

  /** `history` has the changes of all processes. */
  async check(history: readonly Change[]): Promise<void> {
    for (const write of this.#writes) this.#checkEffect(write, history);
    for (const handler of this.#handlers) await this.#checkHandler(handler, history);
    const { isRough, isShared } = this.#conditions;
    if (isRough) return;
    const places = await Promise.all(this.#commands);
    const isOrdered = places.every((place = -1, at) => place > (places[at - 1] ?? 0));
    this.#expect("do: unawaited commands keep their order", isOrdered, `they ran as ${places}`);
    this.#checkRevisions(history);
    if (!isShared) this.#checkModel(history);
  }

  /** Calls follow each other within a turn, in the next one, or as an answer arrives. */
  async #pause(): Promise<void> {
    const { program } = this.#tools;
    const { dice } = program;
    const kind = dice.pick(["jobs", "turn", "time", "time", "answer"] as const);
    if (kind === "turn") await new Promise<void>((resolve) => program.clock.soon(resolve));
    if (kind === "time")
      await program.sleep(dice.spreadMs(0.05, this.#cluster.world.plan.latencyMs));
    if (kind === "answer") await callsOf(program).ask.pending("none");
    for (let jobs = dice.between(0, 20); jobs > 0; jobs--) await undefined;
  }

  #command(): void {
    const command = callsOf(this.#tools.program)
      .do.beat()
      .catch((error: unknown) => void this.#failure(error, "a command"));
    this.#commands.push(command);
    this.#await(command);
  }

  #write(): void {
    const { program } = this.#tools;
    const { acknowledged } = this.#conditions;
    const write: Made = {
      ...drawWrite(program.dice, this.#tools, this.#model),
      knownRevision: acknowledged.revision,
      outcome: undefined,
    };
    const { deletedItem } = write;
    const older = deletedItem === undefined ? undefined : new Set(acknowledged.values);
    this.#cluster.judge.say(program, write.text);
    this.#writes.push(write);
    const done = async (result: Result): Promise<void> => {
      write.outcome = result;
      acknowledged.revision = Math.max(acknowledged.revision, result.revision ?? 0);
      if (write.value !== undefined) acknowledged.values.add(write.value);
      if (deletedItem !== undefined && older !== undefined) await this.#lookAt(deletedItem, older);
    };
    const failed = (error: unknown): void => {
      write.outcome = this.#failure(error, write.text);
    };
    this.#await(write.call().then(done, failed));
  }

  /** The map has deleted this item, so it must never show one of the older values again. */
  async #lookAt(item: string, older: ReadonlySet<string>): Promise<void> {
    const { program, map } = this.#tools;
    for (let looks = 0; looks < 8; looks++) {
      const shown = JSON.stringify(map?.get(item));
      this.#expect(
        "map.delete: the item doesn't come back",
        !older.has(shown),
        `${item}: ${shown}`,
      );
      await program.sleep(this.#cluster.world.plan.latencyMs);
    }
  }

  #watchAndRead(): void {
    const { program, prefix } = this.#tools;
    const { kv } = program.cluster;
    const key = program.dice.chance(70) ? prefix + drawItem(program.dice) : undefined;
    this.#cluster.judge.say(program, `watch and read ${key ?? prefix}`);
    const changes = changesOf(kv.watch(key ?? { prefix }));
    const keys = key === undefined ? ITEMS.map((item) => prefix + item) : [key];
    const read =
      key === undefined
        ? kv.list({ prefix }, PATIENT)
        : kv.get(key, PATIENT).then((item) => (item === undefined ? [] : [item]));
    const { revision } = this.#conditions.acknowledged;
    this.#handlers.push({ keys, revision, writes: this.#writes.length, read, changes });
    this.#cluster.judge.spawn(changes);
    this.#await(read);
  }

  #await(call: Promise<unknown>): void {
    this.#cluster.judge.spawn(call);
    this.#pending.push(call);
  }

  #failure(error: unknown, what: string): NotDone | Unknown {
    if (!(error instanceof NotDone || error instanceof Unknown)) throw error;
    const { isRough } = this.#conditions;
    this.#expect("call: succeeds while all is well", isRough, `${what}: ${error}`);
    return error;
  }

  #checkEffect({ text, value, outcome }: Made, history: readonly Change[]): void {
    if (value === undefined) return;
    const revisions = history.flatMap((change) => (change.value === value ? change.revision : []));
    const detail = `${text} is in the revisions [${revisions}]`;
    if (outcome instanceof NotDone) {
      this.#expect("kv.write: NotDone and Refused change nothing", revisions.length === 0, detail);
    } else if (outcome instanceof Unknown) {
      this.#expect("kv.write: takes effect once", revisions.length <= 1, detail);
    } else {
      const isOnce = revisions.length === 1 && (outcome?.revision ?? revisions[0]) === revisions[0];
      this.#expect("kv.write: takes effect once", isOnce, detail);
    }
  }

  #checkRevisions(history: readonly Change[]): void {
    const lastOf = new Map<string, Made>();
    for (const write of this.#writes) {
      const { text, keys } = write;
      const revision = revisionOf(write);
      if (revision === undefined) continue;
      for (const key of keys) {
        const last = lastOf.get(key) ?? write;
        const lastRevision = revisionOf(last) ?? 0;
        const detail = `${text} has revision ${revision}, the earlier ${last.text} ${lastRevision}`;
        const isKept =
          lastRevision <= revision ||
          this.#cluster.judge.excuses("passed-second-try", this.#isRaced(last, revision, history));
        this.#expect(ORDER, isKept, detail);
        lastOf.set(key, write);
      }
    }
  }

  /**
   * Whether another process may have replaced a value that turns this write back, after its call
   * and up to `revision`. The first change may replace the mark of a job, which no watch shows.
   */
  #isRaced({ keys, knownRevision }: Made, revision: number, history: readonly Change[]): boolean {
    if (!this.#conditions.isShared) return false;
    const own = new Set(this.#writes.flatMap(({ value }) => value ?? []));
    const isRace = (change: Change, before: Change | undefined): boolean =>
      (before === undefined || before.value?.startsWith('"') === true) &&
      (change.value === undefined || !own.has(change.value)) &&
      change.revision > knownRevision &&
      change.revision <= revision;
    return keys.some((key) => ofKey(history, key).some((one, at, all) => isRace(one, all[at - 1])));
  }

  /** If overlapping writes keep their order, all is as if each write had been awaited. */
  #checkModel(history: readonly Change[]): void {
    for (const item of ITEMS) {
      const key = this.#tools.prefix + item;
      const values = ofKey(history, key).map(({ value }) => value ?? "deleted");
      const wanted = this.#model.historyOf(key).map((value) => value ?? "deleted");
      this.#expect(ORDER, `${values}` === `${wanted}`, `${key} was ${values}, not ${wanted}`);
    }
    for (const { text, expected, outcome } of this.#writes) {
      const { answer } = outcome as Result;
      this.#expect(ORDER, answer === expected, `${text} has answered ${answer}`);
    }
  }

  async #checkHandler(handler: Handler, history: readonly Change[]): Promise<void> {
    const [items, changes] = [await handler.read, await handler.changes];
    for (const key of handler.keys) {
      const [all, seen] = [ofKey(history, key), ofKey(changes, key)];
      const firstAt = all.length - seen.length;
      const detail = `${key} has changed in ${revisionsOf(all)}, the watch has ${revisionsOf(seen)}`;
      const isTail = JSON.stringify(all.slice(firstAt)) === JSON.stringify(seen);
      this.#expect("kv.watch: each change in order", isTail, detail);
      const isNew = seen.every(({ revision }) => revision > handler.revision);
      this.#expect("kv.watch: starts at its call", isNew, detail);
      const unseen = new Set(all.slice(0, firstAt).map(({ value }) => value));
      const hasOwn = this.#writes
        .slice(handler.writes)
        .every(({ value }) => value === undefined || !unseen.has(value));
      this.#expect("kv.watch: has the later writes of its process", hasOwn, detail);
      const read = items.find((item) => item.key === key)?.value;
      const isCovered = [all[firstAt - 1], ...seen].some((change) => change?.value === read);
      this.#expect(NO_GAP, isCovered, `${detail}, and the read has ${read}`);
    }
  }

  #expect(check: string, isKept: boolean, detail: string): void {
    this.#cluster.judge.expect(check, isKept, this.#tools.program, () => detail);
  }
}

const ORDER = "kv.write: overlapping keys keep their order";
const NO_GAP = "kv.watch: no change falls before a later read";

function revisionOf({ outcome }: Made): number | undefined {
  return outcome instanceof Error ? undefined : outcome?.revision;
}

function revisionsOf(changes: readonly Change[]): string {
  return `[${changes.map(({ revision }) => revision)}]`;
}
