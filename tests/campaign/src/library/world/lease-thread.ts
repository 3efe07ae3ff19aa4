/** The lease thread of a simulated process. It is a process of its own, with the real renewer. */

import { BlockRenewer, ClientPort, type Dialer, type LeaseThread } from "@holdfast/library";
import type { Program } from "./program.ts";

export class SimulatedThread implements LeaseThread {
  readonly #buffers: SharedArrayBuffer[] = [];
  readonly #start: () => BlockRenewer;
  #renewer: BlockRenewer | undefined;

  /** `program` stands for the thread, whose warnings count as those of its `owner`. */
  constructor(owner: Program, program: Program, dialer: Dialer, members: readonly string[]) {
    const { clock, dice } = program;
    const random = (): number => dice.between(0, 999_999) / 1e6;
    this.#start = () =>
      new BlockRenewer({
        clock,
        buffers: this.#buffers,
        async connect() {
          const port = new ClientPort({ members, clock, dialer, random });
          return { store: port.store, close: () => port.close() };
        },
        warn: (text) => owner.warnings.push(text),
      });
  }

  prepare(): boolean {
    this.#renewer ??= this.#start();
    return true;
  }

  share(buffer: SharedArrayBuffer): void {
    this.#buffers.push(buffer);
  }

  close(): void {
    this.#renewer?.close();
  }
}
