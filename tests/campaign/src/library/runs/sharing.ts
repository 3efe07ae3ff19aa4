/**
 * Makes the clients of a run workers of `share`, as far as their schedules can tell. The script
 * says which of them is the host. Their messages stand in for the socket in a shared directory.
 */

import { Coworker, RunOffers } from "@holdfast/library";
import type { Program } from "../world/program.ts";

type Line = ReturnType<RunOffers["connect"]>;

const LATENCY_MS = 1;
const SERVICE = "service";

export class Sharing {
  /** The workers that start while this is set have another entry file than the service. */
  startsScripts = false;
  readonly #workers = new Map<Program, Coworker>();
  readonly #lines = new Map<Program, Line>();
  #host: { readonly program: Program; readonly offers: RunOffers } | undefined;

  join(program: Program): Coworker {
    const coworker = new Coworker({
      clock: program.clock,
      command: this.startsScripts ? "script" : SERVICE,
      offers: () => (this.#host?.program === program ? this.#host.offers : undefined),
      send: (reply) => {
        const line = this.#lines.get(program);
        this.#host?.program.after(LATENCY_MS, () => line?.hear(reply));
      },
    });
    this.#workers.set(program, coworker);
    return coworker;
  }

  moveTo(program: Program): void {
    this.#host = { program, offers: new RunOffers(program.clock, SERVICE) };
    this.#lines.clear();
    this.reconnect();
  }

  /** Call it after a worker has started or ended. */
  reconnect(): void {
    const host = this.#host;
    if (host === undefined) return;
    for (const [program, coworker] of this.#workers) {
      const line = this.#lines.get(program);
      if (!program.process.isAlive) {
        this.#workers.delete(program);
        host.program.after(LATENCY_MS, () => line?.close());
      } else if (line === undefined && program !== host.program) {
        const hear: Parameters<RunOffers["connect"]>[0] = (offer) =>
          program.after(LATENCY_MS, () => coworker.hear(offer, true));
        this.#lines.set(program, host.offers.connect(hear));
        program.after(LATENCY_MS, () => coworker.greet());
      }
    }
  }
}
