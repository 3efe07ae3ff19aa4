/** Tells the user when the undo journal makes a command slow, or when `atomic` has no effect. */

import { shown } from "../../known-options.ts";
import type { ApplicationMachineOptions } from "../application-options.ts";
import type { Version } from "../version.ts";

/** A member that is blocked for longer delays its heartbeats noticeably. */
const SLOW_MS = 100;
/**
 * A smaller journal takes a few ms, so the command or a pause of the process has taken the rest.
 */
const LARGE_JOURNAL = 10_000;

export class AtomicWarnings {
  readonly #options: ApplicationMachineOptions;
  #beganAt = 0;
  /** The last version whose option `atomic` was compared with the ledger. */
  #compared: Version | undefined;

  constructor(options: ApplicationMachineOptions) {
    this.#options = options;
  }

  /** Call it before each command. `isAtomic` is what the ledger says of `version`. */
  begin(version: Version, isAtomic: boolean): void {
    if (version !== this.#compared) this.#compare(version, isAtomic);
    if (isAtomic) this.#beganAt = this.#options.now?.() ?? 0;
  }

  /** Call it after each atomic command, when a failed one has been undone. */
  end(name: string, journalSize: number): void {
    if (journalSize < LARGE_JOURNAL) return;
    const ms = (this.#options.now?.() ?? 0) - this.#beganAt;
    if (ms <= SLOW_MS) return;
    const what = `needed ${Math.round(ms)} ms for command ${shown(name)}, and could do nothing else`;
    const remedy = "let it touch fewer objects, or release a new version with atomic: false";
    this.#options.observe?.({ kind: "slow-command", subject: name, text: `${what}: ${remedy}` });
  }

  #compare(version: Version, isAtomic: boolean): void {
    this.#compared = version;
    const { atomic = isAtomic } = version.declared;
    if (atomic === isAtomic || !version.isPlain) return;
    const why = `as version ${version.number} of the machine began without that`;
    const text = `ignores atomic: ${atomic}, ${why}: pass it to nextVersion`;
    this.#options.observe?.({ kind: "atomic-ignored", subject: String(version.number), text });
  }
}
