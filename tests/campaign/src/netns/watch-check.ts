/** Checks that watches have reported every change once, in order, and nothing else. */

import { grouped } from "../number-text.ts";
import type { Judgment } from "./clients.ts";

export interface Change {
  readonly revision: number;
  readonly key: string;
  /** Null for a deletion. */
  readonly value: string | null;
}

/** What a watch of all keys, from the first revision on, has reported. */
export interface Watched {
  readonly changes: readonly Change[];
  /** All changes up to this revision were acknowledged before it was stopped. */
  readonly dueRevision: number;
}

export interface Written {
  readonly acknowledged: readonly Change[];
  /** The values of all writes that may have had an effect. */
  readonly values: ReadonlySet<string>;
}

/** What one watch has reported, the others must report too. So unacknowledged writes count. */
export function judgeWatches(watches: readonly Watched[], written: Written): Judgment {
  const reported = watches.flatMap(({ changes }) => changes);
  const known = new Map([...written.acknowledged, ...reported].map((one) => [textOf(one), one]));
  const invented = reported.filter(({ value }) => value !== null && !written.values.has(value));
  let missing = 0;
  let misplaced = 0;
  for (const { changes, dueRevision } of watches) {
    const texts = new Set(changes.map(textOf));
    const due = Math.max(dueRevision, changes.at(-1)?.revision ?? 0);
    for (const [text, { revision }] of known) if (revision <= due && !texts.has(text)) missing++;
    misplaced += changes.length - texts.size;
    misplaced += changes.filter(
      (one, at) => one.revision < (changes[at - 1]?.revision ?? 0),
    ).length;
  }
  const text =
    `${watches.length} watches, ${grouped(reported.length)} events: ${missing} missing, ` +
    `${misplaced} repeated or out of order, ${invented.length} invented`;
  return { isPassed: reported.length > 0 && missing + misplaced + invented.length === 0, text };
}

function textOf({ revision, key, value }: Change): string {
  return `${revision} ${key} ${value}`;
}
