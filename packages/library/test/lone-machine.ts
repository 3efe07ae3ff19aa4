/** A declared machine without a cluster around it. */

import type { Machine } from "@holdfast/library";
import {
  ApplicationMachine,
  ATOMIC_FORMAT,
  encodeCall,
  type MachineEvent,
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

  constructor(declared: Machine<S, C, Q>, isChecked = false) {
    const observe = (event: MachineEvent) => this.events.push(event);
    this.machine = new ApplicationMachine(declared, { isChecked, observe }) as never;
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
  founded(): this {
    const { release, newest } = this.machine;
    const atomic = newest.wantsAtomic ? { isAtomic: true as const } : {};
    this.machine.agree({ ...release, format: ATOMIC_FORMAT, date: DATE, ...atomic }, this.next());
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
