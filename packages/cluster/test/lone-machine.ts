/** A declared machine without a cluster around it. */

import type { Machine } from "@holdfast/cluster";
import {
  ApplicationMachine,
  encodeCall,
  type MachineEvent,
  readAnswer,
} from "@holdfast/cluster/internal";

export const DATE = 1_700_000_000_000;

/** A member: gives its machine commands with the next index. */
export class Member<S extends object, C extends object, Q extends object> {
  readonly machine: Omit<ApplicationMachine, "state"> & { readonly state: S };
  readonly events: MachineEvent[] = [];
  index = 0;
  time = 0;

  constructor(declared: Machine<S, C, Q>, isChecked = false) {
    const observe = (event: MachineEvent) => this.events.push(event);
    this.machine = new ApplicationMachine(declared, { isChecked, observe }) as never;
  }

  /** All members have this machine, and the log says so. */
  agreed(): this {
    this.machine.agree(this.machine.release);
    return this;
  }

  do(name: string & keyof C, input?: unknown, version = 1): unknown {
    const bytes = encodeCall({ name, input, date: DATE, version });
    return readAnswer(this.machine.apply(bytes, { index: ++this.index, term: 1, time: this.time }));
  }

  async restore(other: Member<S, C, Q>): Promise<void> {
    async function* chunks() {
      yield* other.machine.snapshot(() => {});
    }
    await this.machine.restore(chunks(), { index: other.index, term: 1, time: other.time }, 1);
  }

  pass(ms: number): void {
    this.time += ms;
    this.machine.expire({ index: ++this.index, term: 1, time: this.time });
  }

  ask(name: string & keyof Q, input?: unknown): unknown {
    return readAnswer(this.machine.ask(name, input));
  }
}
