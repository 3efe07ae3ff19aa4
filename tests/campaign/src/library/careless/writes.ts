/** The writes that a careless program draws, and what each does to a model of its keys. */

import type { KvOperation, KvPutOptions, Lease, SharedMap } from "@holdfast/library";
import type { Dice } from "@holdfast/sim";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";

export const ITEMS: readonly string[] = ["a", "b", "c"];

/** What a program has at hand for its writes. Its keys are `prefix` and one of `ITEMS`. */
export interface Tools {
  readonly program: Program;
  readonly prefix: string;
  readonly lease: Lease | undefined;
  /** Its items are these keys. */
  readonly map: SharedMap<unknown> | undefined;
  /** Returns a number that no other value of the run has. */
  readonly nextNumber: () => number;
}

/** The values that each key has had, in order. Undefined is a deletion. */
export class Model {
  readonly #values = new Map<string, (string | undefined)[]>();

  historyOf(key: string): readonly (string | undefined)[] {
    return this.#values.get(key) ?? [];
  }

  get(key: string): string | undefined {
    return this.historyOf(key).at(-1);
  }

  put(key: string, value: string | undefined): void {
    this.#values.set(key, [...this.historyOf(key), value]);
  }

  /** Returns the number of keys that existed. */
  delete(keys: readonly string[]): number {
    const existing = keys.filter((key) => this.get(key) !== undefined);
    for (const key of existing) this.put(key, undefined);
    return existing.length;
  }
}

export interface Result {
  /** Only puts and transactions report one. */
  readonly revision?: number;
  /** The count of a delete, or whether a transaction has succeeded. */
  readonly answer?: unknown;
}

export interface Write {
  readonly text: string;
  /** The keys that it checks or changes. */
  readonly keys: readonly string[];
  /** The value that it stores, if it does so unconditionally. */
  readonly value?: string;
  /** The item that it deletes through the map. */
  readonly deletedItem?: string;
  /** Its `answer`, if the model is right. */
  readonly expected?: unknown;
  call(): Promise<Result>;
}

type Draw = (dice: Dice, tools: Tools, model: Model) => Write;

/** Draws a write, and applies it to the model. */
export function drawWrite(dice: Dice, tools: Tools, model: Model): Write {
  const draws = [put, put, put, put, put, deleteKey, deleteKey, transaction, transaction];
  if (tools.map !== undefined) draws.push(setItem, setItem, deleteItem, deleteItem);
  return (dice.chance(5) ? deletePrefix : dice.pick(draws))(dice, tools, model);
}

/** Half of all calls are about the first item. */
export function drawItem(dice: Dice): string {
  return dice.pick(dice.chance(30) ? ITEMS.slice(0, 1) : ITEMS);
}

const put: Draw = (dice, tools, model) => {
  const { key, value, options } = drawPut(dice, tools);
  model.put(key, value);
  const { kv } = tools.program.cluster;
  const call = async (): Promise<Result> => ({
    revision: await kv.put(key, value, { ...options, ...PATIENT }),
  });
  return { text: `put ${key} ${value} ${Object.keys(options)}`, keys: [key], value, call };
};

const deleteKey: Draw = (dice, { program, prefix }, model) => {
  const key = prefix + drawItem(dice);
  const call = async (): Promise<Result> => ({
    answer: await program.cluster.kv.delete(key, PATIENT),
  });
  return { text: `delete ${key}`, keys: [key], expected: model.delete([key]), call };
};

const deletePrefix: Draw = (_dice, { program, prefix }, model) => {
  const keys = ITEMS.map((item) => prefix + item);
  const call = async (): Promise<Result> => ({
    answer: await program.cluster.kv.delete({ prefix }, PATIENT),
  });
  return { text: `delete ${prefix}*`, keys, expected: model.delete(keys), call };
};

const transaction: Draw = (dice, tools, model) => {
  const { key, value, options } = drawPut(dice, tools);
  const checked = dice.chance(60) ? key : tools.prefix + drawItem(dice);
  const known = dice.chance(70) ? model.get(checked) : undefined;
  const condition = { key: checked, ...(known === undefined ? { revision: 0 } : { value: known }) };
  const expected = model.get(checked) === known;
  if (expected) model.put(key, value);
  else model.delete([key]);
  const operation: KvOperation = { put: key, value, ...options };
  const request = { if: [condition], do: [operation], else: [{ delete: key }] };
  const call = async (): Promise<Result> => {
    const { revision, succeeded } = await tools.program.cluster.kv.txn(request, PATIENT);
    return { revision, answer: succeeded };
  };
  const text = `txn ${checked} is ${known}: put ${key} ${value} ${Object.keys(options)}`;
  return { text, keys: [checked, key], expected, call };
};

const setItem: Draw = (dice, { map, prefix, nextNumber }, model) => {
  const [item, text] = [drawItem(dice), `item${nextNumber()}`];
  const [key, value] = [prefix + item, JSON.stringify(text)];
  model.put(key, value);
  const call = async (): Promise<Result> => ({ answer: await map?.set(item, text, PATIENT) });
  return { text: `set ${key} ${value}`, keys: [key], value, call };
};

const deleteItem: Draw = (dice, { map, prefix }, model) => {
  const item = drawItem(dice);
  const keys = [prefix + item];
  const call = async (): Promise<Result> => ({ answer: await map?.delete(item, PATIENT) });
  return { text: `unset ${keys}`, keys, deletedItem: item, expected: model.delete(keys) > 0, call };
};

/** On a lease, a JSON string begins like an old mark of `once`, and `"host 12"` is like one. */
function drawPut(
  dice: Dice,
  { prefix, lease, nextNumber }: Tools,
): { readonly key: string; readonly value: string; readonly options: KvPutOptions } {
  const number = nextNumber();
  const values = [`${number}`, `"step${number}"`, `"host ${number}"`];
  const leased = lease === undefined ? [] : [{ lease }, { lease }, { lease }];
  const options = dice.pick<KvPutOptions>([{}, {}, { ttlMs: 1e8 }, ...leased]);
  return { key: prefix + drawItem(dice), value: dice.pick(values), options };
}
