/** A declared machine without a cluster around it. */

import assert from "node:assert/strict";
import type { At, Machine } from "@holdfast/library";
import {
  ApplicationMachine,
  type ApplicationMachineOptions,
  encodeCall,
  type MachineEvent,
  machine,
  OWNING_FORMAT,
  Refused,
  readAnswer,
} from "@holdfast/library";
import type { Moment } from "@holdfast/replica";

export const DATE = 1_700_000_000_000;

/** A member: gives its machine commands with the next index. */
export class Member<S extends object, C extends object, Q extends object> {
  readonly machine: Omit<ApplicationMachine, "state"> & { readonly state: S };
  readonly events: MachineEvent[] = [];
  index = 0;
  time = 0;
  /** The date that the log has for the next entries. */
  date: number | undefined;

  constructor(declared: Machine<S, C, Q>, isChecked = false, options?: ApplicationMachineOptions) {
    const observe = (event: MachineEvent) => this.events.push(event);
    this.machine = new ApplicationMachine(declared, { isChecked, observe, ...options }) as never;
  }

  next(): Moment {
    return { index: ++this.index, term: 1, time: this.time };
  }

  /** All members have this machine, and the log says so. */
  agreed(): this {
    this.machine.agree(this.machine.release, { index: this.index, term: 1, time: this.time });
    return this;
  }

  /** The log begins as that of a new cluster does. */
  founded(format: number = OWNING_FORMAT): this {
    const { release, newest } = this.machine;
    const atomic = newest.wantsAtomic ? { isAtomic: true as const } : {};
    const seed = format >= OWNING_FORMAT ? "a seed" : undefined;
    this.machine.agree({ ...release, format, seed, date: DATE, ...atomic }, this.next());
    return this;
  }

  do(name: string & keyof C, input?: unknown, version = 1): unknown {
    const bytes = encodeCall({ name, input, date: DATE, version });
    return readAnswer(this.machine.apply(bytes, this.next(), this.date));
  }

  async restore(other: Member<S, C, Q>): Promise<void> {
    async function* chunks() {
      yield* other.machine.snapshot(() => {});
    }
    await this.machine.restore(chunks(), { index: other.index, term: 1, time: other.time }, 1);
  }

  pass(ms: number): void {
    this.time += ms;
    this.machine.expire(this.next(), this.date);
  }

  ask(name: string & keyof Q, input?: unknown): unknown {
    return readAnswer(this.machine.ask(name, input));
  }
}

// biome-ignore lint/suspicious/noExplicitAny: Each test has a state of its own.
export type Any = any;
type Script = (state: Any, at: At) => unknown;

/** A new cluster whose only command runs the function that `run` gets. So does its only query. */
export function scripted(
  state: () => object,
  format?: number,
  options?: ApplicationMachineOptions,
) {
  let script: Script = () => undefined;
  const commands = { run: (own: Any, _input: unknown, at: At) => script(own, at) };
  const queries = { run: (own: Any) => script(own, undefined as never) };
  const member = new Member(machine({ state, commands, queries }), false, options).founded(format);
  const run = (next: Script): unknown => {
    script = next;
    return member.do("run");
  };
  const ask = (next: Script): unknown => {
    script = next;
    return member.ask("run");
  };
  const undo = (next: Script): void => {
    const failing: Script = (own, at) => {
      next(own, at);
      throw new Refused("Undone");
    };
    assert.throws(() => run(failing), /Undone/);
  };
  return { member, run, ask, undo, state: member.machine.state as Any };
}

/** Freezes a value as immer does, which also gives maps and sets methods that throw. */
export function freezeDeeply<T>(value: T): T {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  const isCollection = value instanceof Map || value instanceof Set;
  const refuse = () => assert.fail("This object is frozen");
  if (isCollection)
    Object.assign(value, { set: refuse, add: refuse, delete: refuse, clear: refuse });
  Object.freeze(value);
  for (const inner of isCollection ? value.values() : Object.values(value)) freezeDeeply(inner);
  return value;
}
