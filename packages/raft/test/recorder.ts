/** Records all calls of the core, so that a test can repeat them on another copy of the state. */

import assert from "node:assert/strict";
import { CORE, type Core, cloneRaft } from "@holdfast/explorer";
import {
  type Effects,
  type Input,
  type Raft,
  type StepResult,
  step,
  takeEffects,
} from "@holdfast/raft";

/** One call. Without a result, the call threw. */
export type Call =
  | { readonly kind: "step"; readonly input: Input; readonly now: number; result?: StepResult }
  | { readonly kind: "take"; effects?: Effects };

/** Everything that happened to a server from one start to the next. */
export interface Life {
  /** A copy of the state at the start. */
  readonly first: Raft;
  readonly calls: Call[];
  /** Copies of later states, by the number of calls before them. */
  readonly copies: Map<number, Raft>;
}

const COPY_EVERY = 40;

export class Recorder implements Core {
  /** By the state that the calls changed. */
  readonly lives = new Map<Raft, Life>();
  /** All byte arrays that went in or out, and their content at that time. */
  readonly bytes = new Map<Uint8Array, string>();

  readonly step = (raft: Raft, input: Input, now: number): StepResult => {
    freezeDeep(input, this.bytes);
    const call: Call = { kind: "step", input, now };
    this.#record(raft, call);
    call.result = CORE.step(raft, input, now);
    return call.result;
  };

  readonly takeEffects = (raft: Raft): Effects => {
    const call: Call = { kind: "take" };
    this.#record(raft, call);
    call.effects = CORE.takeEffects(raft);
    freezeDeep(call.effects, this.bytes);
    return call.effects;
  };

  #record(raft: Raft, call: Call): void {
    let life = this.lives.get(raft);
    if (life === undefined) {
      life = { first: cloneRaft(raft), calls: [], copies: new Map() };
      this.lives.set(raft, life);
    }
    const { length } = life.calls;
    if (length % COPY_EVERY === COPY_EVERY - 1) life.copies.set(length, cloneRaft(raft));
    life.calls.push(call);
  }
}

/** Repeats the calls on `raft`, and compares all results and effects. */
export function replay(raft: Raft, calls: readonly Call[]): void {
  for (const call of calls) {
    if (call.kind === "step") assert.deepEqual(step(raft, call.input, call.now), call.result);
    else assert.deepEqual(takeEffects(raft), call.effects);
  }
}

/** Freezes a value and all it contains. Byte arrays can't be frozen: `bytes` gets their content. */
export function freezeDeep(value: unknown, bytes: Map<Uint8Array, string>): void {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return;
  if (value instanceof Uint8Array) {
    if (!bytes.has(value)) bytes.set(value, String(value));
    return;
  }
  Object.freeze(value);
  for (const each of Object.values(value)) freezeDeep(each, bytes);
}
