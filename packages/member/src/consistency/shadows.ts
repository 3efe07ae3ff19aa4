/** The machines of a member, and second ones beside them in which a copy is prepared. */

import { StoreMachine } from "@holdfast/kv";
import type { ApplicationMachine, ApplicationMachineOptions } from "@holdfast/library";
import { EMPTY } from "@holdfast/raft";
import { type Clock, combineMachines, type Machine } from "@holdfast/replica";
import type { Part } from "./ledger-entries.ts";

export interface Machines {
  readonly application: ApplicationMachine;
  readonly store: StoreMachine;
}

export interface Shadow extends Machines {
  /** Whether the lease of the next command was held. */
  isHeld: boolean;
}

/** Learns all that changes the state of a member's machine, in order to repeat that later. */
export interface Witness
  extends Required<Pick<ApplicationMachineOptions, "onOutcome" | "revalidate">> {
  /** Called after an entry, with a step that does the same to a shadow. */
  applied(index: number, step: (shadow: Shadow) => unknown, state: object): void;
}

const TURN_MS = 5;

export class Shadows {
  readonly own: Machines;
  readonly #clock: Clock;
  readonly #hashSeed: number;
  #turnEndsAt = 0;

  constructor(own: Machines, clock: Clock, hashSeed: number) {
    this.own = own;
    this.#clock = clock;
    this.#hashSeed = hashSeed;
  }

  create(options?: ApplicationMachineOptions): Shadow {
    const shadow: Shadow = {
      application: this.own.application.sibling({ isHeld: () => shadow.isHeld, ...options }),
      store: new StoreMachine({ hashSeed: this.#hashSeed, pause: () => this.#pause() }),
      isHeld: false,
    };
    return shadow;
  }

  /** Gives other work a turn now and then, so that heartbeats aren't late. */
  async *inTurns<T>(items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T, void> {
    for await (const item of items) {
      yield item;
      if (this.#clock.now() >= this.#turnEndsAt) await this.#pause();
    }
  }

  async #pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    this.#turnEndsAt = this.#clock.now() + TURN_MS;
  }
}

/** A part in the form in which it travels through the log. */
export function machineOf(
  { application, store }: Machines,
  part: Part,
): Pick<Machine<unknown>, "snapshot" | "restore"> {
  if (part === "store") {
    return {
      snapshot: (resume) => store.snapshotFromDisk(resume),
      restore: (chunks) => store.restore(chunks),
    };
  }
  return combineMachines({ app: application, ledger: application.ledger(() => EMPTY) });
}
