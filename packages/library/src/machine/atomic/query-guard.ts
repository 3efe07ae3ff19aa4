/**
 * Makes a query fail before it changes the state (application-7). Such a change would happen on one
 * member only, and no entry in the log would explain it.
 *
 * A journal makes a scan at least 20 times slower. So the checks of scans get a share of the time,
 * and the other calls run under a cheaper journal that guards only the collections. A scan that
 * would block the member starts again under that journal. It can't just go on: the query would then
 * see some objects both as proxies and as they are.
 */

import { copyForQuery } from "../call-bytes.ts";
import { CollectionJournal } from "./collection-journal.ts";
import type { Heap } from "./journal.ts";
import { QueryJournal, SCAN_ITEMS } from "./query-journal.ts";

/** The state that a query gets. */
export interface Queried {
  readonly value: object;
  /** See `Journal`. */
  needsThaw: boolean;
}

/** See `ApplicationMachineOptions`. */
export interface QueryOptions {
  readonly checksScans?: boolean | undefined;
  readonly now?: () => number;
  readonly heap?: Heap | undefined;
}

export type Query = (state: object, input: unknown) => unknown;

interface Asked {
  readonly name: string;
  readonly run: Query;
  readonly input: unknown;
}

type Ending = { readonly result: unknown } | { readonly thrown: unknown };

/** What is known about a query that has scanned. */
interface Scan {
  /** The most items that it has read. Infinity if a call was too large to count them. */
  items: number;
  /** When the time for its checks so far has been earned. */
  paidAt: number;
}

/** The checks of this many take about 10 ms. */
const ITEMS_MAX = 50_000;
/** The checks of all scans get this much time at once, and this share in the long run. */
const BURST_MS = 50;
const SHARE = 0.05;
/** The process may be suspended during a check, and that must not turn the checks off for long. */
const CHARGE_MS_MAX = 200;

export class QueryGuard {
  readonly #scans = new Map<string, Scan>();
  /** The queries that have tried to change or freeze the state. They are checked to their end. */
  readonly #caught = new Set<string>();

  /** Returns the result of the query, or throws what it throws. */
  run(query: Asked, state: Queried, options: QueryOptions): unknown {
    const { name } = query;
    const ending =
      this.#checked(query, state, options) ??
      this.#attempt(new CollectionJournal(name, this.#scans.get(name)?.items), state, query);
    if ("thrown" in ending) throw ending.thrown;
    return ending.result;
  }

  /** Undefined if there is no time for a whole check, or if the call is too large for one. */
  #checked(query: Asked, state: Queried, options: QueryOptions): Ending | undefined {
    const { name } = query;
    const { checksScans = false, now, heap } = options;
    const isAlways = checksScans || this.#caught.has(name);
    const beganAt = now?.() ?? 0;
    const scan = this.#scans.get(name);
    const paidAt = Math.max(beganAt, scan?.paidAt ?? beganAt);
    if (!isAlways && (paidAt - beganAt) * SHARE > BURST_MS) return undefined;
    const journal = new QueryJournal(name, isAlways ? Number.POSITIVE_INFINITY : ITEMS_MAX, heap);
    // A scan may have to start again, and may change its input.
    const input = scan === undefined ? query.input : copyForQuery(query.input);
    const ending = this.#attempt(journal, state, { name, run: query.run, input });
    const items = journal.isAbandoned ? Number.POSITIVE_INFINITY : journal.items;
    if (items > SCAN_ITEMS) {
      // Each query has an equal part of the share, so a frequent one can't take it from the others.
      const queries = this.#scans.size + Number(scan === undefined);
      const ms = queries * Math.min((now?.() ?? 0) - beganAt, CHARGE_MS_MAX);
      const most = Math.max(items, scan?.items ?? 0);
      this.#scans.set(name, { items: most, paidAt: paidAt + ms / SHARE });
    }
    return journal.isAbandoned ? undefined : ending;
  }

  /** Throws if the query has tried to change the state. */
  #attempt(journal: QueryJournal, state: Queried, { run, input }: Asked): Ending {
    let ending: Ending;
    try {
      ending = { result: journal.run(state.value, (face) => run(face, input)) };
    } catch (thrown) {
      ending = { thrown };
    }
    // The query may have caught the journal's errors, so only the journal knows what has happened.
    const failure = journal.end();
    state.needsThaw ||= journal.needsThaw;
    if (failure || journal.hasFrozen || journal.needsThaw) this.#caught.add(journal.name);
    if (failure !== undefined) throw failure;
    return ending;
  }
}
