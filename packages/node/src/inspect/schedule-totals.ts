/**
 * Sums over all schedules. A search may take several calls to get through them, so the sums have
 * what it last found in each range of names, and don't drop while it is on its way.
 */

import { shown } from "@holdfast/library";
import type { ShownSchedule } from "../observing/shown-schedule.ts";
import { shortText } from "./outline.ts";
import { type JobState, jobStateOf, type WorkNote } from "./problems.ts";

export interface ScheduleTotals {
  readonly openFailures: number;
  /** How many schedules have open failures. */
  readonly schedules: number;
  /** Up to three of them, those with the most. */
  readonly most: readonly { readonly name: string; readonly openFailures: number }[];
  /** How many schedules have each problem. */
  readonly states: Readonly<Record<JobState, number>>;
  /** False until a search has got through all schedules once. The sums may then be too low. */
  readonly isWhole: boolean;
}

/** A schedule that has open failures or a problem. */
interface Entry {
  readonly key: Uint8Array;
  readonly name: string;
  readonly openFailures: number;
  readonly state: JobState | undefined;
}

const NAMED_MAX = 3;

export class ScheduleTally {
  /** In the order of their keys. */
  readonly #entries: Entry[] = [];
  #isWhole = false;

  /** Replaces what is known of the keys from `from` to before `to`, or else to the end. */
  note(
    from: Uint8Array,
    to: Uint8Array | undefined,
    found: readonly { readonly key: Uint8Array; readonly status: ShownSchedule }[],
    now: number,
  ): void {
    const entries = found.flatMap(({ key, status }): Entry | [] => {
      const [{ name, openFailures = 0 }, state] = [status, jobStateOf(status, now)];
      return openFailures > 0 || state !== undefined ? { key, name, openFailures, state } : [];
    });
    const start = this.#placeOf(from);
    const end = to === undefined ? this.#entries.length : this.#placeOf(to);
    this.#entries.splice(start, end - start, ...entries);
    this.#isWhole ||= to === undefined;
  }

  totals(): ScheduleTotals {
    const states = { stuck: 0, overdue: 0, failing: 0 };
    for (const { state } of this.#entries) if (state !== undefined) states[state]++;
    const owing = this.#entries.filter(({ openFailures }) => openFailures > 0);
    const most = owing.sort((one, other) => other.openFailures - one.openFailures);
    return {
      openFailures: owing.reduce((sum, { openFailures }) => sum + openFailures, 0),
      schedules: owing.length,
      most: most.slice(0, NAMED_MAX).map(({ name, openFailures }) => ({ name, openFailures })),
      states,
      isWhole: this.#isWhole,
    };
  }

  /** The index of the first entry that isn't before the key. */
  #placeOf(key: Uint8Array): number {
    let [low, high] = [0, this.#entries.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (Buffer.compare(this.#entries[middle]?.key ?? key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The line of `holdfast status` about the open failures, if there are any. */
export function openFailuresNote(totals: ScheduleTotals | undefined): WorkNote[] {
  if (!totals?.openFailures) return [];
  const { openFailures: sum, schedules, most, isWhole } = totals;
  const parts = most.map((one) => `${one.openFailures} in ${shown(shortText(one.name))}`);
  const others = schedules - most.length;
  if (others > 0) parts.push(`and the rest in ${others} more`);
  const remedy = "Run `holdfast jobs retry --all` or `holdfast jobs dismiss`";
  const count = `${isWhole ? "" : "at least "}${sum} open failure${sum === 1 ? "" : "s"}`;
  const text = `The jobs have ${count}: ${parts.join(", ")}. ${remedy}.`;
  return [{ kind: "job", name: "", state: "open", text }];
}
