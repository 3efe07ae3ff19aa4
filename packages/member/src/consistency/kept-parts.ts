/**
 * Keeps this member's state or store in a file when members differ, and before an adoption replaces
 * it, because it may be the only copy with an acknowledged write (application-16).
 */

import type { Observe } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import type { CopyFiles } from "./copy-files.ts";
import type { Part } from "./ledger-entries.ts";
import type { SavedState } from "./saved-state.ts";
import type { Machines } from "./shadows.ts";

export class KeptParts {
  /** Undefined: nothing is kept. */
  readonly files: CopyFiles | undefined;
  /** A file is being written. */
  isBusy = false;
  /** The files that this process has written or found. */
  readonly #names = new Set<string>();
  readonly #own: Machines;
  readonly #saved: Pick<SavedState, "reserve">;
  readonly #observe: Observe;

  constructor(
    files: CopyFiles | undefined,
    own: Machines,
    saved: Pick<SavedState, "reserve">,
    observe: Observe,
  ) {
    this.files = files;
    this.#own = own;
    this.#saved = saved;
    this.#observe = observe;
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  /**
   * Writes the part as of the entry `index`, and resolves with the end of a sentence about that. If
   * the replay has differed from the saved state, that one gets a file too. A failure stops
   * nothing: all members must apply the entry alike. No other entry may be applied meanwhile.
   */
  async keep(part: Part, index: Index, own: Machines = this.#own): Promise<string> {
    const { files } = this;
    if (files === undefined) return "";
    const reserve = part === "state" ? this.#saved.reserve : undefined;
    const write = async (what: string, name: string, machines: Machines): Promise<string> => {
      this.isBusy = true;
      const failure = await files.keep(part, name, machines);
      this.isBusy = false;
      if (failure !== undefined) return `; ${what} could not be kept: ${failure}`;
      this.#names.add(name);
      return `; ${what} is in ${files.pathOf(name)}`;
    };
    const where = await write("its own", `${part}-${index}`, own);
    if (reserve === undefined) return where;
    return (
      where + (await write("the one from before its restart", `state-${index}-saved`, reserve))
    );
  }

  /** Like `keep`, and tells the operator. */
  async setAside(part: Part, index: Index, own?: Machines): Promise<void> {
    const text = `waits for an operator to choose a ${part}${await this.keep(part, index, own)}`;
    this.#observe({ kind: "set-aside", subject: `${part} ${index}`, text });
  }
}
