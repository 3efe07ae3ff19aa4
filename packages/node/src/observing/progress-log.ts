/** Says how far long work with a large state has got, so that nobody takes the node for stuck. */

import type { ReplicaStatus } from "@holdfast/replica";
import { clearInterval, setInterval } from "../system/timers.ts";
import { count } from "./sentences.ts";

/** Shorter work gets no line. */
const EVERY_MS = 5000;

type Status = Pick<ReplicaStatus, "snapshotProgress" | "snapshotIndex" | "applied">;

export class ProgressLog {
  /** All that the node has read from its directory. */
  readBytes = 0;
  readonly #write: (text: string) => void;
  readonly #now: () => number;
  #work: { readonly text: string; readonly readBefore: number; saidAt: number } | undefined;

  constructor(write: (text: string) => void, now: () => number) {
    this.#write = write;
    this.#now = now;
  }

  /** Reports the start until `opening` has ended. */
  async during<T>(opening: Promise<T>): Promise<T> {
    const note = (): void => this.#note("is checking and loading its data", undefined);
    note();
    const timer = setInterval(note, EVERY_MS / 5);
    return await opening.finally(() => clearInterval(timer));
  }

  /** Call it about once a second. `takenShare` is how much of a local snapshot is saved. */
  check({ snapshotProgress, snapshotIndex, applied }: Status, takenShare?: number): void {
    if (snapshotProgress !== undefined) {
      const { kind, index, share = kind === "taking" ? takenShare : undefined } = snapshotProgress;
      const verb = kind === "taking" ? "saving" : "receiving";
      if (share !== undefined)
        this.#note(`is ${verb} a snapshot up to entry ${count(index)}`, share);
    } else if (applied < snapshotIndex) {
      this.#note(`is loading the snapshot up to entry ${count(snapshotIndex)}`, undefined);
    } else this.#work = undefined;
  }

  #note(text: string, share: number | undefined): void {
    const now = this.#now();
    if (this.#work?.text !== text) this.#work = { text, readBefore: this.readBytes, saidAt: now };
    if (now - this.#work.saidAt < EVERY_MS) return;
    this.#work.saidAt = now;
    const megabytes = Math.round((this.readBytes - this.#work.readBefore) / 1e6);
    // Without reads, the time goes into something else, such as waiting for peers.
    if (share === undefined && megabytes === 0) return;
    const done =
      share === undefined ? `${count(megabytes)} MB read` : `${Math.floor(100 * share)} %`;
    this.#write(`${text}: ${done}`);
  }
}
