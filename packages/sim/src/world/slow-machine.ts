/**
 * A state machine that is slow now and then. Heartbeats, snapshots and answers must not depend on
 * its speed (E3, E8, G8, G10).
 */

import type { Clock, Machine, PackingMachine } from "@holdfast/replica";

/** Delays the results of `machine`. `nextMs` returns the next delay; 0 for none. */
export function slowed<R>(
  machine: Machine<R> & PackingMachine,
  clock: Clock,
  nextMs: () => number,
): Machine<R> & PackingMachine {
  const position = machine.position?.bind(machine);
  return {
    apply(command, at) {
      const result = machine.apply(command, at);
      const forMs = nextMs();
      if (forMs <= 0) return result;
      return new Promise((resolve) => {
        clock.setTimer(forMs, () => resolve(result));
      });
    },
    get deadline() {
      return machine.deadline ?? Number.POSITIVE_INFINITY;
    },
    expire: (at) => machine.expire?.(at),
    snapshot: (resume) => machine.snapshot(resume),
    saveWithPacks: machine.saveWithPacks?.bind(machine),
    patchPacks: machine.patchPacks,
    packUser: machine.packUser,
    restore: (chunks, at) => machine.restore(chunks, at),
    results: machine.results,
    ...(position === undefined ? {} : { position }),
  };
}
