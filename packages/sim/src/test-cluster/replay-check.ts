/**
 * Finds the commands that aren't deterministic, by running them again on a second state. In
 * production they work on one host, and stop a cluster of three.
 *
 * The member's own replay wouldn't do: it skips what a snapshot covers, and can't tell which of its
 * commands has changed the state in another way.
 */

import { type Hash, type Outcome, shown, textOf, ValueError } from "@holdfast/library";
import {
  digestSlice,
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
  /** The hashes of the beginning of the state after it. Only some entries have them. */
  readonly sample: Sample | undefined;
  /** What a validator has said if an upgrade has overtaken the call. */
  readonly isValid: boolean;
  readonly step: (shadow: Shadow) => unknown;
}

interface Sample {
  readonly hashes: string;
  readonly isWhole: boolean;
}

/** A second state, and a function that applies an entry to it and returns its outcomes. */
interface Replay {
  readonly shadow: Shadow;
  apply(entry: Entry): string;
}

/** The state is sampled after this many runs of each command, and then ever more rarely. */
const SAMPLED_RUNS = 8;
const START = { index: 0, term: 0, time: 0 };
const REMEDY =
  "A command may use only its state, its input and its third argument. lodash, uuid and nanoid " +
  "have their own random numbers: use at.random() or at.uuid(), or pass the value as input";

const LOSSY = "Check that snapshot and restore keep all of the state";
const OTHER_FIRST_STATE =
  "state() has returned another state when it was called again, so a replay would differ: let it " +
  "make new objects at each call, as commands change them";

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
  /** How often each command has run. */
  readonly #runs = new Map<string, number>();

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

  applied(index: number, step: Entry["step"], state: object): void {
    const [names, outcomes] = [[...this.#hashes.keys()], textFor(this.#hashes)];
    this.#index = Math.max(this.#index, index);
    this.#hashes = new Map();
    if (index < this.#firstIndex) return;
    const runs = (this.#runs.get(names.join()) ?? 0) + 1;
    this.#runs.set(names.join(), runs);
    const isSampled = runs <= SAMPLED_RUNS || Number.isInteger(Math.log2(runs));
    const sample = isSampled ? sampleOf(state) : undefined;
    this.#entries.push({ names, outcomes, sample, isValid: this.#isValid, step });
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
    const { application } = replay.shadow;
    // The entries since the states were last known to be equal.
    let suspects: Entry[] = [];
    let isFirstAlike = true;
    for (const [nth, entry] of entries.entries()) {
      const { outcomes, sample } = entry;
      const isAlike = replay.apply(entry) === outcomes;
      const isSame = sample === undefined || sample.hashes === sampleOf(application.state).hashes;
      if (nth === 0 && this.#before === undefined) isFirstAlike = isSame;
      // As in production, the state of a machine with its own `snapshot` isn't compared.
      const { isPlain } = application.current.version;
      suspects.push(entry);
      if (!isAlike || (!isSame && isPlain)) return this.#blame(suspects, isFirstAlike, isPlain);
      if (isSame && sample?.isWhole) suspects = [];
    }
    if (expected === (await hashOf(replay.shadow, shadows))) return undefined;
    return this.#blame(suspects.length > 0 ? suspects : entries, isFirstAlike, true);
  }

  #blame(suspects: readonly Entry[], isFirstAlike: boolean, isPlain: boolean): Error {
    if (!isFirstAlike) return new Error(OTHER_FIRST_STATE);
    const names = [...new Set(suspects.flatMap(({ names }) => names))].map(shown);
    const who = names.length > 1 ? "One of the commands" : "The command";
    const what = names.length === 0 ? "The function upgrade" : `${who} ${names.join(", ")}`;
    const remedy = isPlain || this.#before === undefined ? REMEDY : `${LOSSY}. ${REMEDY}`;
    return new Error(
      `${what} had another effect when it ran again, so members would differ. ${remedy}`,
    );
  }

  /**
   * Undefined if the state that the entries began with can't be stored, which has its own warning.
   */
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
}

function sampleOf(state: object): Sample {
  const { marks, next, flaw } = digestSlice(state, []);
  return { hashes: [...marks.values()].join(), isWhole: next === undefined && flaw === undefined };
}

async function hashOf({ application }: Shadows["own"], shadows: Shadows): Promise<number> {
  return (
    (await hashState(application, shadows)) ??
    application.timers.digest ^ application.records.digest
  );
}

function textFor(hashes: ReadonlyMap<string, Hash>): string {
  return Array.from(hashes.values(), ({ value }) => value).join();
}
