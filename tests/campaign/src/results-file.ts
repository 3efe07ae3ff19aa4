/** The results of a campaign, as a file with one line of JSON per run. */

import { appendFileSync, existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import type { RunResult } from "./job.ts";

export class ResultsFile {
  /** The seeds whose results were kept from an earlier campaign. */
  readonly passed: ReadonlySet<number>;
  readonly #path: string;

  /** Empties the file. If the campaign `resumes`, the runs that have passed stay in it. */
  constructor(path: string, resumes: boolean) {
    this.#path = path;
    // What follows the last line break is empty, or a line that a kill has cut short.
    const lines =
      resumes && existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
    const kept = lines
      .map((line) => JSON.parse(line) as { readonly seed: number; readonly failure?: object })
      .filter(({ failure }) => failure === undefined);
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
    const result = { seed, wallMs, failure, hash, figures, marks, features, exempted };
    appendFileSync(this.#path, `${JSON.stringify(result)}\n`);
  }
}
