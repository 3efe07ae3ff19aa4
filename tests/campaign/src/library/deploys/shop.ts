/** An application whose releases change what its commands do, and what its callers have seen. */

import { type At, type Machine, machine, NotDone, Unknown } from "@holdfast/cluster";
import type { ClusterHandle } from "@holdfast/cluster/internal";
import type { Judge } from "../checks/judge.ts";
import type { Program } from "../world/program.ts";

/** The price that each command uses in one release. */
export type Prices = Readonly<Record<"sell" | "give" | "quote" | "expire", number>>;
export const FIRST_PRICES: Prices = { sell: 1, give: 1, quote: 1, expire: 1 };

type Sales = Map<number, number>;
type Commands = {
  readonly sell: (sales: Sales, id: number) => number;
  /** Only the state shows its price. */
  readonly give: (sales: Sales, id: number) => void;
  /** Only the result shows its price. */
  readonly quote: (sales: Sales, id: number) => number;
  /** Sets a timer for `expire`. */
  readonly hold: (sales: Sales, id: number, at: At) => void;
  readonly expire: (sales: Sales, id: number) => void;
};
type Queries = { readonly sales: (sales: Sales) => [number, number][] };
export type Shop = ClusterHandle<Sales, Commands, Queries>;

export const CALLS = ["sell", "give", "quote", "hold"] as const;
export const HOLD_MS = 300;
const PAST = "deploy: what was answered stays";

export function shopOf(prices: Prices): Machine<Sales, Commands, Queries> {
  const commands: Commands = {
    sell: (sales, id) => sales.set(id, prices.sell).get(id) ?? 0,
    give: (sales, id) => void sales.set(id, prices.give),
    quote: () => prices.quote,
    hold: (_sales, id, at) =>
      at.schedule(String(id), { afterMs: HOLD_MS, command: "expire", input: id }),
    expire: (sales, id) => void sales.set(id, prices.expire),
  };
  return machine({
    state: (): Sales => new Map(),
    commands,
    queries: { sales: (all) => [...all] },
  });
}

export function shopIn(program: Program): Shop {
  return program.cluster as unknown as Shop;
}

/** Makes calls, and checks that no answer contradicts an earlier one. */
export class Customers {
  readonly counts = { ok: 0, failed: 0, unknown: 0 };
  /** The price of `give` on all members that run; undefined if they differ. */
  givePrice: number | undefined;
  readonly #judge: Judge;
  /** Replaced when an operator accepts another past. */
  #known: Sales = new Map();
  #ids = 0;

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** Resolves with the result; undefined if there is none. */
  async call(program: Program, name: (typeof CALLS)[number]): Promise<unknown> {
    const id = ++this.#ids;
    const [known, { givePrice }] = [this.#known, this];
    const [isDone, result] = await this.#try<unknown>(() => shopIn(program).do[name](id));
    if (!isDone) return undefined;
    this.#judge.say(program, `${name} ${id}: ${result}`);
    const isGiven = name === "give" && givePrice === this.givePrice;
    const price = isGiven ? givePrice : name === "sell" && result;
    if (typeof price === "number") this.#see(program, known, [[id, price]]);
    return result;
  }

  /** Resolves with whether the query was answered. */
  async ask(program: Program): Promise<boolean> {
    const known = this.#known;
    const before = [...known.keys()];
    const [isDone, sales = []] = await this.#try(() => shopIn(program).ask.sales());
    if (!isDone || known !== this.#known) return isDone;
    const shown = new Map(sales);
    const lost = before.find((id) => !shown.has(id));
    this.#judge.expect(PAST, lost === undefined, program, () => `lacks the sale ${lost}`);
    this.#see(program, known, sales);
    return true;
  }

  peek(program: Program): void {
    try {
      const sales = program.member?.parts?.port.application.peek("sales", undefined);
      this.#see(program, this.#known, sales as [number, number][]);
    } catch (error) {
      if (!(error instanceof NotDone)) throw error;
    }
  }

  forget(): void {
    this.#known = new Map();
  }

  #see(program: Program, known: Sales, sales: readonly (readonly [number, number])[]): void {
    if (known !== this.#known) return;
    const [id, price] = sales.find(([id, price]) => (known.get(id) ?? price) !== price) ?? [];
    const detail = (): string => `has the sale ${id} at ${price}, not ${known.get(id ?? 0)}`;
    this.#judge.expect(PAST, id === undefined, program, detail);
    for (const sale of sales) known.set(...sale);
  }

  async #try<T>(call: () => Promise<T>): Promise<readonly [isDone: boolean, result?: T]> {
    try {
      const result = await call();
      this.counts.ok++;
      return [true, result];
    } catch (error) {
      if (error instanceof NotDone) this.counts.failed++;
      else if (error instanceof Unknown) this.counts.unknown++;
      else throw error;
      return [false];
    }
  }
}
