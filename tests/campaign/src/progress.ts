/** Shows the progress of a campaign: one updated line on a terminal, else a line every 5 s. */

import { counted, duration, grouped, short } from "./number-text.ts";
import type { Tally } from "./tally.ts";

export interface Screen {
  readonly isTerminal: boolean;
  /** Characters per line. */
  readonly width: number;
  write(text: string): void;
}

/** The limits of a campaign, for the percentage. */
export interface Goal {
  /** Infinite if only the time is limited. */
  readonly seeds: number;
  readonly timeMs: number;
  /** Number of all marks. */
  readonly marks: number;
}

const TERMINAL_MS = 200;
const LINES_MS = 5000;

export class Progress {
  readonly #screen: Screen;
  readonly #tally: Tally;
  readonly #goal: Goal;
  readonly #now: () => number;
  readonly #startedAt: number;
  #shownAt: number;
  #isLineOpen = false;

  constructor(screen: Screen, tally: Tally, goal: Goal, now: () => number) {
    this.#screen = screen;
    this.#tally = tally;
    this.#goal = goal;
    this.#now = now;
    this.#startedAt = now();
    this.#shownAt = this.#startedAt;
  }

  get elapsedMs(): number {
    return this.#now() - this.#startedAt;
  }

  /** Call it often; it updates the line at a fixed interval. */
  tick(): void {
    const { isTerminal } = this.#screen;
    if (this.#now() - this.#shownAt < (isTerminal ? TERMINAL_MS : LINES_MS)) return;
    this.#shownAt = this.#now();
    const line = progressLine(this.#tally, this.#goal, this.elapsedMs);
    if (!isTerminal) {
      this.#screen.write(`${line}\n`);
      return;
    }
    this.#screen.write(`\r${line.slice(0, this.#screen.width - 1)}\x1b[K`);
    this.#isLineOpen = true;
  }

  /** Prints a permanent line above the progress line. */
  print(line: string): void {
    this.clear();
    this.#screen.write(`${line}\n`);
  }

  /** Removes the progress line. */
  clear(): void {
    if (this.#isLineOpen) this.#screen.write("\r\x1b[K");
    this.#isLineOpen = false;
  }
}

function progressLine(tally: Tally, goal: Goal, elapsedMs: number): string {
  const seconds = Math.max(elapsedMs / 1000, 0.001);
  const share = shareDone(tally, goal, elapsedMs);
  // The most important parts come first, because a narrow terminal cuts off the end.
  return [
    `${share}${counted(tally.seeds, "seed")}, ${grouped(tally.failed.length)} failed`,
    `${short(tally.seeds / seconds)}/s`,
    `${duration(tally.sums.simulatedMs)} simulated, ${short(tally.sums.simulatedMs / 1000 / seconds)}x`,
    `${short(tally.sums.events / seconds)} events/s`,
    `${short(tally.faultCount)} faults`,
    `${tally.marks.size}/${goal.marks} marks`,
  ].join(" | ");
}

function shareDone(tally: Tally, goal: Goal, elapsedMs: number): string {
  const share = Math.max(tally.seeds / goal.seeds, elapsedMs / goal.timeMs);
  return share > 0 ? `${Math.min(Math.floor(share * 100), 100)}% ` : "";
}
