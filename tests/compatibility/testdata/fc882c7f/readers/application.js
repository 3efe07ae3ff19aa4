/** Three nodes of a program of fc882c7, with a machine of `defineMachine`. */
import { defineMachine, openNode } from "holdfast";
import { TIMING } from "./surroundings.js";
const stock = defineMachine({
    initial: () => ({}),
    apply: (state, { item, count }) => {
        const result = (state[item] ?? 0) + count;
        return { state: { ...state, [item]: result }, result };
    },
});
/** With `everyEntries`, each node takes its snapshots at other indexes. */
export function openNodes(name, peers, everyEntries, trace) {
    const nodes = [1, 2, 3].map((id) => openNode({
        id,
        dir: `application/${name}/${id}`,
        listen: peers[id] ?? "",
        peers,
        clusterId: 7,
        machine: stock,
        timing: TIMING,
        snapshot: { everyEntries: everyEntries * (id + 1), trailingEntries: 2 },
        ...(trace !== undefined && { trace: `${trace}-${id}.jsonl` }),
    }));
    return Promise.all(nodes);
}
