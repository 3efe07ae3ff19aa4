/**
 * Names a command that doesn't return. It blocks the event loop, and with it the log, so another
 * thread has to notice it and write to standard error.
 */

import { oneLine } from "../basics/plain-text.ts";
import { startThread } from "../system/text-thread.ts";

/** Counted in looks of the thread, not on a clock, so that a paused process isn't reported. */
const SECONDS = 5;
const TEXT_BYTES = 2048;

const THREAD = `
const { writeSync } = require("node:fs");
const { run, index, text } = require("node:worker_threads").workerData;
let [seen, looks] = [0, 0];
setInterval(() => {
  const now = Atomics.load(run, 0);
  looks = now === seen ? looks + 1 : 0;
  seen = now;
  if (now === 0 || looks !== ${SECONDS}) return;
  const command = Buffer.from(text.slice(0, text.indexOf(0)));
  try {
    writeSync(2, \`holdfast: \${command} (entry \${index[0]}) hasn't returned for ${SECONDS} s, \` +
      "and blocks this process. If it never does, correct it and restart all members, or see " +
      \`holdfast recover DIR --before \${index[0]}\\n\`);
  } catch {}
}, 1000);
`;

class CommandWatchdog {
  /** Differs for each run of a command; 0 between two. */
  readonly #run = new Int32Array(new SharedArrayBuffer(4));
  readonly #index = new Float64Array(new SharedArrayBuffer(8));
  /** Says which command runs, in UTF-8, and ends with a zero. */
  readonly #text = new Uint8Array(new SharedArrayBuffer(TEXT_BYTES));
  #runs = 0;

  /** The option `onRunning` for the member in `dir`. The first command starts the thread. */
  observerFor(dir: string): (name: string | undefined, index: number) => void {
    const texts = new Map<string, Uint8Array>();
    return (name, index) => {
      if (name === undefined) {
        Atomics.store(this.#run, 0, 0);
        return;
      }
      let text = texts.get(name);
      if (text === undefined) {
        const words = `command ${JSON.stringify(name)} of the member in ${JSON.stringify(dir)}`;
        text = Buffer.concat([
          Buffer.from(oneLine(words)).subarray(0, TEXT_BYTES - 1),
          Uint8Array.of(0),
        ]);
        texts.set(name, text);
      }
      this.#begin(text, index);
    };
  }

  #begin(text: Uint8Array, index: number): void {
    if (this.#runs === 0) this.#startThread();
    this.#text.set(text);
    this.#index[0] = index;
    this.#runs = (this.#runs % 2 ** 30) + 1;
    Atomics.store(this.#run, 0, this.#runs);
  }

  #startThread(): void {
    const shared = { run: this.#run, index: this.#index, text: this.#text };
    try {
      startThread(THREAD, shared)
        .on("error", () => {})
        .unref();
    } catch {
      // Threads may be forbidden. The member works without this one.
    }
  }
}

/** Commands of one event loop never overlap, so its members share a thread. */
export const WATCHDOG: CommandWatchdog = new CommandWatchdog();
