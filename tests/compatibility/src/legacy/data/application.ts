/** Three nodes of a program of fc882c7, with a machine of `defineMachine`. */

import { defineMachine, type HoldfastNode, openNode } from "holdfast";
import { TIMING } from "./surroundings.ts";

type Stock = Record<string, number>;
type Delivery = { readonly item: string; readonly count: number };
export type StockNode = HoldfastNode<Delivery, number, Stock>;

const stock = defineMachine({
  initial: (): Stock => ({}),
  apply: (state, { item, count }: Delivery) => {
    const result = (state[item] ?? 0) + count;
    return { state: { ...state, [item]: result }, result };
  },
});

/** With `everyEntries`, each node takes its snapshots at other indexes. */
export function openNodes(
  name: string,
  peers: Readonly<Record<number, string>>,
  everyEntries: number,
  trace?: string,
): Promise<StockNode[]> {
  const nodes = [1, 2, 3].map((id) =>
    openNode({
      id,
      dir: `application/${name}/${id}`,
      listen: peers[id] ?? "",
      peers,
      clusterId: 7,
      machine: stock,
      timing: TIMING,
      snapshot: { everyEntries: everyEntries * (id + 1), trailingEntries: 2 },
      ...(trace !== undefined && { trace: `${trace}-${id}.jsonl` }),
    }),
  );
  return Promise.all(nodes);
}
