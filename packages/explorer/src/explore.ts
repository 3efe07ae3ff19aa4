/** Breadth-first search of everything that can happen in a scope. */

import { Keys } from "./canonical.ts";
import type { Invariant, Violation } from "./invariants.ts";
import { actionsOf, codeOf } from "./move.ts";
import { checkScope, type Scope } from "./scope.ts";
import { Seen } from "./seen.ts";
import { CORE, type Core } from "./server.ts";
import { isWithin, perform, type Rules, type Turn } from "./turn.ts";
import { beginning, type World } from "./world.ts";

/** What to search, and how far. */
export interface ExploreOptions {
  readonly scope: Scope;
  /** The core to search. Tests use cores with planted bugs. Default: the core as it ships. */
  readonly core?: Core;
  /** Invariants that may be broken. Default: none. */
  readonly ignored?: readonly Invariant[];
  /** Stop after this many distinct worlds. Default: no limit. */
  readonly worldsMax?: number;
  /** Stop after this many moves. Default: no limit. */
  readonly depthMax?: number;
  /** Keep whole keys, and fail if two have the same hash. Needs a lot of memory. Default off. */
  readonly verify?: boolean;
  /** Called after each depth. `frontier` is the number of worlds to expand next. */
  readonly onDepth?: (depth: number, distinct: number, frontier: number) => void;
}

/** A shortest history that ends in a violation. */
export interface Finding {
  readonly violation: Violation;
  /** For `replay`. */
  readonly moves: readonly number[];
}

/** The result of a search. */
export interface Report {
  /** Worlds reached, counting repeats. */
  readonly reached: number;
  /** Different worlds reached. Worlds that differ only in the ids of their servers count once. */
  readonly distinct: number;
  /** Moves from the first world to the farthest one. */
  readonly depth: number;
  /** The search covered the whole scope: neither a limit nor a finding stopped it. */
  readonly isExhausted: boolean;
  readonly finding: Finding | undefined;
}

/** Visits every world of the scope, nearest first, until one breaks an invariant. */
export function explore(options: ExploreOptions): Report {
  checkScope(options.scope);
  return new Search(options).run();
}

class Search {
  readonly #options: ExploreOptions;
  readonly #rules: Rules;
  readonly #keys: Keys;
  readonly #seen: Seen;
  #reached = 0;
  #depth = 0;
  #next: World[] = [];
  #finding: Finding | undefined;

  constructor(options: ExploreOptions) {
    const { scope, core = CORE, ignored = [] } = options;
    this.#options = options;
    this.#seen = new Seen(options.verify === true);
    this.#rules = { scope, core, ignored };
    this.#keys = new Keys(scope.voters);
  }

  run(): Report {
    const { depthMax = Number.POSITIVE_INFINITY, onDepth } = this.#options;
    this.#visit(beginning(this.#rules.scope), 0, 0);
    let first = 0;
    while (this.#next.length > 0 && this.#depth < depthMax && !this.#isOver()) {
      const level = this.#next;
      this.#next = [];
      for (let at = 0; at < level.length && !this.#isOver(); at++) {
        this.#expand(level[at] as World, first + at);
      }
      first += level.length;
      if (this.#next.length > 0) this.#depth++;
      onDepth?.(this.#depth, this.#seen.count, this.#next.length);
    }
    return this.#report();
  }

  #report(): Report {
    const isExhausted = this.#next.length === 0 && !this.#isOver();
    return {
      reached: this.#reached,
      distinct: this.#seen.count,
      depth: this.#depth,
      isExhausted,
      finding: this.#finding,
    };
  }

  #isOver(): boolean {
    const { worldsMax = Number.POSITIVE_INFINITY } = this.#options;
    return this.#finding !== undefined || this.#seen.count >= worldsMax;
  }

  /** Tries everything that can happen in `world`. */
  #expand(world: World, number: number): void {
    const { scope } = this.#rules;
    for (const action of actionsOf(world, scope)) {
      const turn = perform(world, action, this.#rules);
      if (turn.violation !== undefined) {
        const moves = [...this.#seen.pathTo(number), codeOf(action, 0)];
        this.#finding = { violation: turn.violation, moves };
        return;
      }
      if (!isWithin(turn.world, scope)) continue;
      this.#lose(turn, number, (lost) => codeOf(action, lost));
    }
  }

  /** Tries every combination of lost messages. Losing one later would make no difference. */
  #lose({ world, sent }: Turn, number: number, code: (lost: number) => number): void {
    const wireSpace = this.#rules.scope.messagesMax - world.wire.length;
    for (let lost = 0; lost < 1 << sent.length; lost++) {
      const left = sent.filter((_, at) => (lost & (1 << at)) === 0);
      if (left.length > wireSpace) continue;
      const { servers, wire, past } = world;
      this.#visit({ servers, wire: [...wire, ...left], past }, number, code(lost));
    }
  }

  #visit(world: World, parent: number, move: number): void {
    this.#reached++;
    if (this.#seen.add(this.#keys.of(world), parent, move)) this.#next.push(world);
  }
}
