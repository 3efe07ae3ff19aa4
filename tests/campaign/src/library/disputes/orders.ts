/** The machine of the recipe `disputes`, and the customers who remember what it has accepted. */

import {
  type ClusterHandle,
  decodeChunks,
  encodeChunks,
  machine,
  Refused,
} from "@holdfast/library";
import type { Application } from "../application.ts";
import type { Program } from "../world/program.ts";

interface Shop {
  readonly archive: readonly number[];
  readonly orders: number[];
}

type Order = { readonly id: number; readonly isLarge: boolean };
type Commands = { order(state: Shop, order: Order): void };
type Queries = { orders(state: Shop): readonly number[] };

export interface ShopKind {
  /** The state takes several slices of a comparison, and the orders are in the last one. */
  readonly isLarge: boolean;
  readonly hasOwnSnapshot: boolean;
}

/** `isStrict`: a release has added a check to the command, without a new version. */
export function shopOf(isStrict: boolean, { isLarge, hasOwnSnapshot }: ShopKind): Application {
  return machine({
    state: (): Shop => ({ archive: new Array(isLarge ? 100_000 : 0).fill(1), orders: [] }),
    commands: {
      order({ orders }: Shop, { id, isLarge }: Order): void {
        if (isStrict && isLarge) throw new Refused("That is too many");
        orders.push(id);
      },
    },
    queries: { orders: ({ orders }: Shop) => orders },
    ...(hasOwnSnapshot && {
      snapshot: (state: Shop) => encodeChunks(state),
      restore: (chunks: AsyncIterable<Uint8Array>) => decodeChunks(chunks) as Promise<Shop>,
    }),
  }) as unknown as Application;
}

export function shopIn({ cluster }: Program): ClusterHandle<Shop, Commands, Queries> {
  return cluster as never;
}

export class Customers {
  /** The orders whose calls have succeeded. */
  readonly accepted: number[] = [];
  #count = 0;

  /** Resolves with whether the call has succeeded. */
  async order(program: Program, isLarge: boolean): Promise<boolean> {
    const id = ++this.#count;
    const call = shopIn(program).do.order({ id, isLarge });
    const isDone = await call.then(
      () => true,
      () => false,
    );
    if (isDone) this.accepted.push(id);
    return isDone;
  }

  /** The accepted orders that a query of this process lacks. Rejects like the query. */
  async missingAt(program: Program): Promise<readonly number[]> {
    const earlier = [...this.accepted];
    const orders = new Set(await shopIn(program).ask.orders());
    return earlier.filter((id) => !orders.has(id));
  }
}
