/** The results of a release's steps. Each is appended to a file at once, so a stop loses none. */

import { appendFileSync, existsSync, readFileSync } from "node:fs";

/** What a step has counted, in the unit of its row. */
export interface Counts {
  readonly passed: number;
  readonly failed: number;
  /** The time of all parts, if the step may have been resumed. */
  readonly seconds?: number;
  /** The marks that this step hasn't reached. */
  readonly missed?: readonly string[];
}

export interface Result extends Counts {
  /** The command line of the step. */
  readonly step: string;
  readonly commit: string;
  /** The other commits on which a part of the step has run. */
  readonly earlier?: readonly string[];
  readonly seconds: number;
  readonly log: string;
}

export class Journal {
  readonly #file: string;
  readonly #results: Result[];

  constructor(file: string) {
    this.#file = file;
    const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
    this.#results = lines.flatMap((line) => {
      try {
        return [JSON.parse(line) as Result];
      } catch {
        // A crash has cut this line short, so its step runs again.
        return [];
      }
    });
  }

  /** The results of a step, the oldest first. */
  of(step: string): readonly Result[] {
    return this.#results.filter((result) => result.step === step);
  }

  add(result: Result): void {
    // The line break comes first, because the last line may be incomplete.
    appendFileSync(this.#file, `\n${JSON.stringify(result)}`);
    this.#results.push(result);
  }
}
