/** An application whose releases change what its commands do, and what its callers have seen. */

import type { ClusterHandle } from "@holdfast/library";
import { type At, type Machine, machine, NotDone, Unknown } from "@holdfast/library";
import type { ExemptionName } from "../../exemptions.ts";
import type { Judge } from "../checks/judge.ts";
import type { Program } from "../world/program.ts";

/** The price that each command uses in one release. */
export type Prices = Readonly<Record<"sell" | "give" | "quote" | "expire", number>>;
export const FIRST_PRICES: Prices = { sell: 1, give: 1, quote: 1, expire: 1 };

type Sales = Map<number, number>;
type Books = { readonly sales: Sales; readonly archive: readonly number[] };
type Commands = {
  readonly sell: (books: Books, id: number, at: At) => number;
  /** Only the state shows its price. */
  readonly give: (books: Books, id: number, at: At) => void;
  /** Only the result shows its price. */
  readonly quote: (books: Books, id: number, at: At) => number;
  /** Sets a timer for `expire`. */
  readonly hold: (books: Books, id: number, at: At) => void;
  readonly expire: (books: Books, id: number, at: At) => void;
};
type Queries = { readonly sales: (books: Books) => [number, number][] };
export type Shop = ClusterHandle<Books, Commands, Queries>;

export const CALLS = ["sell", "give", "quote", "hold"] as const;
export const HOLD_MS = 300;
const PAST = "deploy: what was answered stays";

/** With this many numbers, the state is too large to be hashed before an answer. */
const ARCHIVE_LENGTH = 80_000;
/** With this many sales, the outline of the state has only the last ones. */
const OLD_SALES = 40;

/** `priceOf` is called whenever a command runs, also in a replay. */
export function shopOf(
  priceOf: (name: keyof Prices, id: number, at: At) => number,
  isLarge: boolean,
): Machine<Books, Commands, Queries> {
  const commands: Commands = {
    sell: ({ sales }, id, at) => sales.set(id, priceOf("sell", id, at)).get(id) ?? 0,
    give: ({ sales }, id, at) => void sales.set(id, priceOf("give", id, at)),
    quote: (_books, id, at) => priceOf("quote", id, at),
    hold: (_books, id, at) =>
      at.schedule(String(id), { afterMs: HOLD_MS, command: "expire", input: id }),
    expire: ({ sales }, id, at) => void sales.set(id, priceOf("expire", id, at)),
  };
  return machine({
    state: (): Books => ({
      sales: new Map(Array.from({ length: isLarge ? OLD_SALES : 0 }, (_, nth) => [-1 - nth, 1])),
      archive: new Array(isLarge ? ARCHIVE_LENGTH : 0).fill(0),
    }),
    commands,
    queries: { sales: ({ sales }) => [...sales] },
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
  /** The sales whose price a documented limit may change. None of them may get lost. */
  readonly unsure: Map<number, ExemptionName> = new Map();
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

  peek(program: Program, isAlone: boolean): void {
    try {
      const sales = program.member?.parts?.port.application.peek("sales", undefined);
      const shown = sales as [number, number][];
      if (isAlone) this.#see(program, this.#known, shown);
      else this.#compare(program, shown, "peek-before-comparison");
    } catch (error) {
      if (!(error instanceof NotDone)) throw error;
    }
  }

  forget(): void {
    this.#known = new Map();
  }

  #see(program: Program, known: Sales, sales: readonly (readonly [number, number])[]): void {
    if (known !== this.#known) return;
    this.#compare(program, sales);
    for (const sale of sales) known.set(...sale);
  }

  #compare(
    program: Program,
    sales: Iterable<readonly [number, number]>,
    limit?: ExemptionName,
  ): void {
    const known = this.#known;
    const isKept = ([id, price]: readonly [number, number]): boolean => {
      if ((known.get(id) ?? price) === price) return true;
      const exemption = this.unsure.get(id) ?? limit;
      return exemption !== undefined && this.#judge.excuses(exemption, true);
    };
    const [id, price] = [...sales].find((sale) => !isKept(sale)) ?? [];
    const detail = (): string => `has the sale ${id} at ${price}, not ${known.get(id ?? 0)}`;
    this.#judge.expect(PAST, id === undefined, program, detail);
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
