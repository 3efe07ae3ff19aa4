/** The results of a campaign, as a file with one line of JSON per run. */

import { appendFileSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { CliError } from "@holdfast/cli";
import type { RunResult } from "./job.ts";

interface Line {
  readonly seed: number;
  readonly replay?: string;
  readonly failure?: object;
}

export class ResultsFile {
  /** The seeds whose results were kept from an earlier campaign. */
  readonly passed: ReadonlySet<number>;
  readonly #path: string;
  readonly #replayOf: (seed: number) => string;

  /**
   * Empties the file. If the campaign `resumes`, the runs that have passed stay in it. Throws
   * `CliError` if they are from another world or profile.
   */
  constructor(path: string, resumes: boolean, replayOf: (seed: number) => string) {
    this.#replayOf = replayOf;
    this.#path = path;
    // What follows the last line break is empty, or a line that a kill has cut short.
    const lines =
      resumes && existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
    const runs = lines.map((line) => JSON.parse(line) as Line);
    const other = runs.find(({ seed, replay }) => replay && replay !== replayOf(seed));
    if (other !== undefined) {
      throw new CliError(`${path} is from another campaign (${other.replay}): name a new file`);
    }
    const kept = runs.filter(({ failure }) => failure === undefined);
    this.passed = new Set(kept.map(({ seed }) => seed));
    if (kept.length === 0) {
      writeFileSync(path, "");
    } else {
      writeFileSync(`${path}.tmp`, kept.map((run) => `${JSON.stringify(run)}\n`).join(""));
      renameSync(`${path}.tmp`, path);
    }
  }

  add(seed: number, { failure, outcome, wallMs }: RunResult): void {
    const { hash, figures, marks, features, exempted } = outcome ?? {};
    const replay = this.#replayOf(seed);
    const result = { seed, replay, wallMs, failure, hash, figures, marks, features, exempted };
    appendFileSync(this.#path, `${JSON.stringify(result)}\n`);
  }
}
