/** What a cluster owes to those before it, after a restore or a recovery. */

import type { Entry } from "@holdfast/raft";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import type { Check } from "./checks.ts";
import type { Judge } from "./judge.ts";
import { type Truth, textOf, unconfirmedBefore } from "./truth.ts";

/** The part of an earlier history that a new cluster must begin with. */
export interface Kept {
  readonly truth: Truth;
  readonly index: number;
  /** Fails if it doesn't. */
  readonly check: Check;
}

export class Heritage {
  /** The revisions of all earlier clusters. Tokens are among them. */
  readonly revisions: readonly number[];
  /** The highest `at.index` that a call has returned in this cluster or before. */
  stamp: number;
  readonly #earlierStamp: number;
  readonly #highest: number;
  readonly #judge: Judge;
  readonly #truth: Truth;
  readonly #kept: Kept | undefined;

  /** `last` is that of the cluster before, if there was one. */
  constructor(judge: Judge, truth: Truth, last?: Heritage, kept?: Kept) {
    this.#judge = judge;
    this.#truth = truth;
    this.#kept = kept;
    const ended = last === undefined ? [] : [...last.#truth.changes, last.#truth];
    this.revisions = [...(last?.revisions ?? []), ...ended.map(({ revision }) => revision)];
    this.#highest = Math.max(0, ...this.revisions);
    this.stamp = last?.stamp ?? 0;
    this.#earlierStamp = this.stamp;
  }

  /** A call has got a new revision or token. */
  given(program: Program, kind: "revisions" | "tokens", number: number): void {
    if (this.#kept === undefined) return;
    const detail = (): string => `gets ${number}, and an earlier cluster was at ${this.#highest}`;
    this.#judge.expect(`${kind}: never go back`, number > this.#highest, program, detail);
  }

  stamped(program: Program, index: number): void {
    this.stamp = Math.max(this.stamp, index);
    if (this.#kept === undefined) return;
    const detail = (): string => `gets ${index} after ${this.#earlierStamp}`;
    this.#judge.expect("at.index: never goes back", index > this.#earlierStamp, program, detail);
  }

  /** Call it before the truth learns of the entry. */
  applied(program: Program, member: Member, entry: Entry): void {
    const { store, state } = member;
    const kept = this.#kept;
    const truth = this.#truth;
    if (kept === undefined) return;
    const { index, term } = entry;
    if (index <= kept.index) {
      const detail = (): string => `entry ${index} has term ${term}, not ${truth.termAt(index)}`;
      this.#judge.expect(kept.check, term === truth.termAt(index), program, detail);
    }
    const unconfirmed = unconfirmedBefore(entry);
    if (unconfirmed === undefined || index <= truth.index) return;
    // The keys of unconfirmed entries are kept, but only the revision after the gap shows them.
    const shown = unconfirmed > 0 ? store.watchableFrom(truth.revision) : truth.revision;
    const has = (member.pairsAt(shown) ?? []).map(
      ({ key, value, modRevision, lease }) =>
        `${textOf(key)}=${textOf(value)}@${modRevision} ${lease}`,
    );
    const had = [...truth.keys.values()].map(
      ({ key, value, revision, lease }) => `${key}=${value}@${revision} ${lease}`,
    );
    const found = [index - 1, entry.time, state.lines, has.sort()].join("; ");
    const wanted = [truth.index, truth.timeMs, truth.lines.map(({ id }) => id), had.sort()].join(
      "; ",
    );
    this.#judge.expect(kept.check, found === wanted, program, () => `has ${found}, not ${wanted}`);
  }
}
