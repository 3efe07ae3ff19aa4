/** A planted bug: a realistic mistake, made by replacing text in a copy of the compiled code. */

/** The engine of a bug that names none. */
export const DEFAULT_ENGINE = "sim-engine.js";

/** Replaces one text in a compiled file. */
export interface Change {
  /** The package's folder and the path in its `dist/src`, such as `raft/log.js`. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly put: string;
}

export interface CoveringTest {
  /** Its source, relative to the root of the repository. */
  readonly file: string;
  readonly name: string;
}

export interface PlantedBug {
  /** Kebab-case. Used in documents and on the command line. */
  readonly name: string;
  /** Describes the mistake in one sentence, without a period. */
  readonly title: string;
  /** Where the mistake is known from: ids of bugs and faults, sections of the paper and thesis. */
  readonly cites: readonly string[];
  readonly changes: readonly Change[];
  /** The checks that may find it, by the start of their names. */
  readonly expect: readonly string[];
  /** The module that exports the engine to find it with. Default: clusters with a simple map. */
  readonly engine?: string;
  /** Uses only plans that follow this recipe. Default: all plans. */
  readonly recipe?: string;
  /** Number of seeds within which it must be found. */
  readonly seedsMax: number;
  /** For a bug that survives its seeds: the test that fails with it. A hunt runs that instead. */
  readonly coveredBy?: CoveringTest;
}

/** The compiled code has changed and no longer contains the text. Update the planted bug. */
export class PlantError extends Error {
  readonly code = "CAMPAIGN_PLANT";

  constructor(bug: string, { file, find }: Change, count: number) {
    const [line = ""] = find.trim().split("\n");
    super(`Bug ${bug}: the text to replace must occur once in ${file}, found ${count}: ${line}`);
    this.name = "PlantError";
  }
}

/** Makes the change in the text of its file. Throws `PlantError`. */
export function planted(text: string, bug: string, change: Change): string {
  const parts = text.split(change.find);
  if (parts.length !== 2) throw new PlantError(bug, change, parts.length - 1);
  return parts.join(change.put);
}
