/** What the commands of a campaign need from the program that runs them. */

import type { Screen } from "./progress.ts";

export interface CommandContext {
  /** Writes to standard output. */
  readonly write: (text: string) => void;
  /** Shows progress. */
  readonly screen: Screen;
  /** URL of the module that exports the engine. */
  readonly engine: string;
  /** The folder with the plans that once failed with this engine. */
  readonly regressions: string;
  /** The command line of this program: `npm run sim --`, and the flag that selects the engine. */
  readonly command: string;
  /** Stops a campaign or a shrinking early. */
  readonly signal: AbortSignal;
}
