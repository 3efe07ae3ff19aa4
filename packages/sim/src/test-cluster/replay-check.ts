/**
 * Finds the commands that aren't deterministic, by running them again on a second state. In
 * production they work on one host, and stop a cluster of three.
 *
 * The member's own replay wouldn't do: it skips what a snapshot covers, and can't tell which of its
 * commands has changed the state in another way.
 */

import { type Hash, type Outcome, shown, textOf, ValueError } from "@holdfast/library";
import {
  hashOutcome,
  hashState,
  machineOf,
  type Shadow,
  type Shadows,
  type Witness,
} from "@holdfast/member";

/** An entry of the log, as the member has applied it. */
interface Entry {
  /** Its commands, with those of timers. An `upgrade` has none. */
  readonly names: readonly string[];
  /** The hashes of their outcomes. */
  readonly outcomes: string;
  /** What a validator has said if an upgrade has overtaken the call. */
  readonly isValid: boolean;
  readonly step: (shadow: Shadow) => unknown;
}

/** A second state, and a function that applies an entry to it and returns its outcomes. */
interface Replay {
  readonly shadow: Shadow;
  apply(entry: Entry): string;
}

/** The search for the command that is to blame hashes the state at most this often. */
const COMPARISONS_MAX = 200;
const START = { index: 0, term: 0, time: 0 };
const REMEDY =
  "A command may use only its state, its input and its third argument. lodash, uuid and nanoid " +
  "have their own random numbers: use at.random() or at.uuid(), or pass the value as input";

/** Covers the entries from one start of the member until it is closed. */
export class ReplayCheck implements Witness {
  /** The last entry that has changed the state. */
  #index: number;
  /** A start replays the entries before this one, which an earlier check has covered. */
  readonly #firstIndex: number;
  /** The closed member that has applied the entries before. */
  #before: Shadows | undefined;
  #entries: Entry[] = [];
  #hashes = new Map<string, Hash>();
  #isValid = true;

  constructor(before?: { readonly check: ReplayCheck; readonly shadows: Shadows }) {
    this.#index = before ? before.check.#index : 0;
    this.#firstIndex = this.#index + 1;
    this.#before = before?.shadows;
  }

  onOutcome(name: string, outcome: Outcome): void {
    hashOutcome(this.#hashes, name, outcome);
  }

  revalidate(isValid: () => boolean): boolean {
    this.#isValid = isValid();
    return this.#isValid;
  }

  applied(index: number, step: Entry["step"]): void {
    const [names, outcomes] = [[...this.#hashes.keys()], textFor(this.#hashes)];
    if (index >= this.#firstIndex)
      this.#entries.push({ names, outcomes, isValid: this.#isValid, step });
    this.#index = Math.max(this.#index, index);
    this.#hashes = new Map();
  }

  /** Call it once, with the closed member. Resolves with an error if a replay differs from it. */
  async verdict(shadows: Shadows): Promise<Error | undefined> {
    try {
      return this.#entries.length === 0 ? undefined : await this.#compare(this.#entries, shadows);
    } finally {
      // The next check keeps this member, and must not keep all those before it.
      [this.#entries, this.#before] = [[], undefined];
    }
  }

  async #compare(entries: readonly Entry[], shadows: Shadows): Promise<Error | undefined> {
    // The state may share objects with the program, which the replay could change.
    const expected = await hashOf(shadows.own, shadows);
    const replay = await this.#begin(shadows);
    if (replay === undefined) return undefined;
    const differing = entries.find((entry) => replay.apply(entry) !== entry.outcomes);
    if (differing === undefined && expected === (await hashOf(replay.shadow, shadows)))
      return undefined;
    const suspects = (await this.#blamed(entries, shadows)) ?? (differing ? [differing] : entries);
    const names = [...new Set(suspects.flatMap(({ names }) => names))].map(shown);
    const who = names.length > 1 ? "One of the commands" : "The command";
    const what = names.length === 0 ? "The function upgrade" : `${who} ${names.join(", ")}`;
    return new Error(
      `${what} had another effect when it ran again, so members would differ. ${REMEDY}`,
    );
  }

  /** Undefined if the state that the entries began with can't be stored, which has its own warning. */
  async #begin(shadows: Shadows): Promise<Replay | undefined> {
    let hashes = new Map<string, Hash>();
    let isValid = true;
    const shadow = shadows.create({
      onOutcome: (name, outcome) => hashOutcome(hashes, name, outcome),
      revalidate: () => isValid,
    });
    try {
      const chunks = this.#before && machineOf(this.#before.own, "state").snapshot(() => {});
      if (chunks) await machineOf(shadow, "state").restore(shadows.inTurns(chunks), START);
    } catch (error) {
      if (error instanceof ValueError) return undefined;
      throw error;
    }
    const apply = (entry: Entry): string => {
      [hashes, isValid] = [new Map(), entry.isValid];
      try {
        entry.step(shadow);
        return textFor(hashes);
      } catch (error) {
        // The machine has `onThrow: "stop"`.
        return textOf(error);
      }
    };
    return { shadow, apply };
  }

  /**
   * Runs two replays side by side, and returns the first entry after which they differ. Later
   * commands may only be using what that one has stored.
   */
  async #blamed(entries: readonly Entry[], shadows: Shadows): Promise<Entry[] | undefined> {
    const [one, other] = [await this.#begin(shadows), await this.#begin(shadows)];
    if (one === undefined || other === undefined) return undefined;
    let comparisons = 0;
    for (const [nth, entry] of entries.entries()) {
      if (one.apply(entry) !== other.apply(entry)) return [entry];
      if (entries[nth + 1]?.names.join() === entry.names.join()) continue;
      if ((await hashOf(one.shadow, shadows)) !== (await hashOf(other.shadow, shadows)))
        return [entry];
      if (++comparisons === COMPARISONS_MAX) break;
    }
    return undefined;
  }
}

/** As in production, the state of a machine with its own `snapshot` isn't compared. */
async function hashOf({ application }: Shadows["own"], shadows: Shadows): Promise<number> {
  return (
    (await hashState(application, shadows)) ??
    application.timers.digest ^ application.records.digest
  );
}

function textFor(hashes: ReadonlyMap<string, Hash>): string {
  return Array.from(hashes.values(), ({ value }) => value).join();
}
