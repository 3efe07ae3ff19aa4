/** State machines as users write them: correct ones, and others with one mistake each. */

import type { Machine, Moment } from "@holdfast/replica";
import type { BoundMachine } from "@holdfast/sim";
import { Random, type RandomStream } from "@holdfast/virtual";

/** Commands of a small shop. */
export interface Order {
  readonly item: string;
  readonly pieces: number;
}

export function order(random: RandomStream): Order {
  return { item: `item ${random.below(5)}`, pieces: 1 + random.below(9) };
}

export function encode(command: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(command));
}

export function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(new TextDecoder().decode(bytes)) as T;
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}

/** Counts articles. Each subclass has the mistake that its name says. */
export class Shop implements Machine<unknown> {
  stock = new Map<string, number>();
  orders = 0;

  apply(bytes: Uint8Array): unknown {
    const { item, pieces } = decode<Order>(bytes);
    const total = (this.stock.get(item) ?? 0) + pieces;
    this.stock.set(item, total);
    this.orders++;
    return this.answer(item, total);
  }

  answer(item: string, total: number): unknown {
    return { item, total, orders: this.orders };
  }

  snapshot(_resume: () => void): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    return [encode({ stock: [...this.stock], orders: this.orders })];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { stock, orders } = JSON.parse(await textOf(chunks)) as {
      readonly stock: readonly (readonly [string, number])[];
      readonly orders: number;
    };
    this.stock = new Map(stock);
    this.orders = orders;
  }
}

export class ClockShop extends Shop {
  override answer(item: string, total: number): unknown {
    return { item, total, at: Date.now() };
  }
}

export class DiceShop extends Shop {
  override answer(item: string): unknown {
    return { item, lucky: Math.random() < 0.1 };
  }
}

/**
 * All machines draw from this one generator, so they differ from each other. It is seeded, because
 * some draws happen to look like a snapshot that loses something.
 */
const secretDice = new Random(1);

/** Only the state is random, not the results. */
export class SecretDiceShop extends Shop {
  override answer(item: string, total: number): unknown {
    if (secretDice.below(20) === 0) this.stock.set(item, total + 1);
    return null;
  }
}

/** Returns the first key of a map, which depends on insertion order. Its snapshot sorts them. */
export class SortingShop extends Shop {
  override answer(): unknown {
    return [...this.stock.keys()].at(0);
  }

  override snapshot(): Iterable<Uint8Array> {
    return [encode({ stock: [...this.stock].sort(), orders: this.orders })];
  }
}

export class ForgetfulShop extends Shop {
  override snapshot(): Iterable<Uint8Array> {
    return [encode({ stock: [...this.stock], orders: 0 })];
  }
}

export class ThrowingShop extends Shop {
  override answer(item: string, total: number): unknown {
    if (total > 100) throw new RangeError(`no more than 100 of ${item}`);
    return total;
  }
}

/** Empties the shelves after half a second without an order. */
export class FleetingShop extends Shop {
  deadline: number = Number.POSITIVE_INFINITY;

  override apply(bytes: Uint8Array, at?: Moment): unknown {
    if (at !== undefined && at.time >= this.deadline) this.expire(at);
    this.deadline = (at?.time ?? 0) + 500;
    return super.apply(bytes);
  }

  expire(_at: Moment): void {
    this.stock.clear();
    this.deadline = Number.POSITIVE_INFINITY;
  }

  override snapshot(): Iterable<Uint8Array> {
    return [encode({ stock: [...this.stock], orders: this.orders, deadline: this.deadline })];
  }

  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const text = await textOf(chunks);
    // JSON has no Infinity.
    this.deadline = (JSON.parse(text) as FleetingShop).deadline ?? Number.POSITIVE_INFINITY;
    await super.restore(
      (async function* () {
        yield new TextEncoder().encode(text);
      })(),
    );
  }
}

/** Half of the nodes keep what has expired. */
export class HoardingShop extends FleetingShop {
  static #made = 0;
  readonly #isHoarding: boolean = HoardingShop.#made++ % 2 === 0;

  override expire(at: Moment): void {
    const stock = new Map(this.stock);
    super.expire(at);
    if (this.#isHoarding) this.stock = stock;
  }
}

/** The same, but asynchronous. */
export class RejectingShop extends ThrowingShop {
  override async apply(bytes: Uint8Array): Promise<unknown> {
    await undefined;
    return super.apply(bytes);
  }
}

/** Overwrites the bytes of an older command. */
export class ScribblingShop extends Shop {
  #older: Uint8Array | undefined;

  override apply(bytes: Uint8Array): unknown {
    const result = super.apply(bytes);
    this.#older?.fill(0x20);
    this.#older = bytes;
    return result;
  }
}

let everywhere = 0;

/** Uses a counter that all machines of the process share. */
export class SharingShop extends Shop {
  override answer(): unknown {
    return ++everywhere;
  }
}

/** Returns its own map, which later commands change. */
export class LendingShop extends Shop {
  override answer(): unknown {
    return this.stock;
  }
}

/** Waits for a timer. */
export class WaitingShop extends Shop {
  override async apply(bytes: Uint8Array): Promise<unknown> {
    await new Promise((resolve) => setTimeout(resolve, 1));
    return super.apply(bytes);
  }
}

/** Expects the snapshot in one chunk. */
export class OnePieceShop extends Shop {
  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) {
      const { stock, orders } = decode<{ stock: [string, number][]; orders: number }>(chunk);
      this.stock = new Map(stock);
      this.orders = orders;
    }
  }
}

/** Lets commands go on while its snapshot is read. */
export class FrozenShop extends Shop {
  readonly version = 1;

  override *snapshot(resume: () => void): Generator<Uint8Array> {
    const state = this.frozen();
    resume();
    const encoder = new TextEncoder();
    yield encoder.encode(`{"stock":${JSON.stringify([...state.stock])},`);
    yield encoder.encode(`"orders":${state.orders}}`);
  }

  frozen(): Pick<Shop, "stock" | "orders"> {
    return { stock: new Map(this.stock), orders: this.orders };
  }
}

/** Its snapshot sees later commands. */
export class MeltingShop extends FrozenShop {
  override frozen(): Pick<Shop, "stock" | "orders"> {
    return this;
  }
}

/** Does everything asynchronously. */
export class SlowShop extends Shop {
  override async apply(bytes: Uint8Array): Promise<unknown> {
    for (let hops = 0; hops < 5; hops++) await undefined;
    return super.apply(bytes);
  }

  override async *snapshot(): AsyncGenerator<Uint8Array> {
    const [whole = new Uint8Array(0)] = super.snapshot(() => {}) as readonly Uint8Array[];
    for (let at = 0; at < whole.length; at += 7) {
      await undefined;
      yield whole.subarray(at, at + 7);
    }
  }
}

/** A machine with typed commands, as `simulated` of `holdfast` returns it. */
export function bound(shop: Shop): BoundMachine & {
  readonly machine: Shop;
  encode(command: Order): Uint8Array;
} {
  return {
    machine: shop,
    encode,
    state: () => ({ stock: shop.stock, orders: shop.orders }),
  };
}
