/** The calls that one process makes in a round without awaiting them, and the checks on those. */

import { type KvItem, NotDone, Unknown } from "@holdfast/library";
import { assert } from "@holdfast/raft";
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
  /** There are faults, so calls may fail. */
  readonly isRough: boolean;
  /** Other processes write the same keys. */
  readonly isShared: boolean;
  /** The values whose writes have resolved in any process, and the highest of their revisions. */
  readonly acknowledged: { readonly values: Set<string>; revision: number };
  /** By the result of a command: the revision of the store when the members have applied it. */
  readonly beatRevisions: ReadonlyMap<number, number>;
}

interface Made extends Write {
  outcome: Result | NotDone | Unknown | undefined;
}

/** A command. Its result is its place among all commands, and is undefined if it has failed. */
interface Beat {
  result: number | undefined;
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
  /** The writes and the commands, in the order of their calls. */
  readonly #calls: (Made | Beat)[] = [];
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
    this.#checkOrder(history);
    const hasFailed = this.#writes.some(({ outcome }) => outcome instanceof Error);
    if (!this.#conditions.isShared && !hasFailed) this.#checkModel(history);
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
    const beat: Beat = { result: undefined };
    const done = (result: number): void => {
      beat.result = result;
    };
    this.#cluster.judge.say(this.#tools.program, "beat");
    this.#calls.push(beat);
    const command = callsOf(this.#tools.program).do.beat();
    this.#await(command.then(done, (error: unknown) => this.#failure(error, "a command")));
  }

  #write(): void {
    const { program } = this.#tools;
    const { acknowledged } = this.#conditions;
    const write: Made = {
      ...drawWrite(program.dice, this.#tools, this.#model),
      outcome: undefined,
    };
    const { deletedItem } = write;
    const older = deletedItem === undefined ? undefined : new Set(acknowledged.values);
    this.#cluster.judge.say(program, write.text);
    this.#writes.push(write);
    this.#calls.push(write);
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

  /** The calls that have succeeded stand in the log as they were made, whatever their keys. */
  #checkOrder(history: readonly Change[]): void {
    let last = { text: "the start", revision: 0, beats: 0 };
    for (const call of this.#calls) {
      const place = "text" in call ? placeOf(call, history) : this.#placeOfBeat(call);
      if (place === undefined) continue;
      const { text, revision, isChange = false, beats = last.beats } = place;
      const detail = `${text} is at revision ${revision}, the earlier ${last.text} at ${last.revision}`;
      const isLater = isChange ? revision > last.revision : revision >= last.revision;
      this.#expect(ORDER, isLater, detail);
      this.#expect("do: unawaited commands keep their order", beats >= last.beats, detail);
      last = { text, revision, beats };
    }
  }

  #placeOfBeat({ result }: Beat): Place | undefined {
    if (result === undefined) return undefined;
    const revision = this.#conditions.beatRevisions.get(result);
    assert(revision !== undefined, "careless: no member has applied a command that has a result");
    return { text: `beat ${result}`, revision, beats: result };
  }

  /** If writes keep their order, all is as if each write had been awaited. */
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

const ORDER = "kv.write: commands, keys and maps keep their order";
const NO_GAP = "kv.watch: no change falls before a later read";

/** Where a call stands in the log. */
interface Place {
  readonly text: string;
  readonly revision: number;
  /** It has made that revision. Otherwise it may have come after the write that has. */
  readonly isChange?: boolean;
  readonly beats?: number;
}

/** Undefined if the write has failed, and for a delete, which only the model checks. */
function placeOf({ text, value, outcome }: Made, history: readonly Change[]): Place | undefined {
  if (outcome instanceof Error) return undefined;
  const change = value === undefined ? undefined : history.find((one) => one.value === value);
  const revision = outcome?.revision ?? change?.revision;
  const isChange = change !== undefined || outcome?.answer === true;
  return revision === undefined ? undefined : { text, revision, isChange };
}

function revisionsOf(changes: readonly Change[]): string {
  return `[${changes.map(({ revision }) => revision)}]`;
}
