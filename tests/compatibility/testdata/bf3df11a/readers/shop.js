/** Two versions of the application whose data the fixtures hold. */
import { machine, nextVersion, Refused } from "holdfast";
function order(state, id, cents, at) {
    if (state.orders.has(id)) {
        // What a command changes before it refuses stays changed.
        state.refusals++;
        throw new Refused(`Order ${id} exists`);
    }
    const { index, date, version } = at;
    const made = { cents, index, date, version, draws: [at.random(), at.random()] };
    state.orders.set(id, made);
    return made;
}
export const FIRST = machine({
    state: () => ({ orders: new Map(), notes: [], refusals: 0 }),
    commands: {
        order: (state, { id, cents }, at) => order(state, id, cents, at),
        note: (state, note) => state.notes.push(note),
    },
    queries: { all: (state) => state },
});
/** Adds a fee to new orders, and a field to the state. */
export const SECOND = nextVersion(FIRST, {
    upgrade: (old) => ({ ...old, canceled: [] }),
    commands: {
        order: (state, { id, cents }, at) => order(state, id, cents + 50, at),
        cancel(state, id) {
            state.canceled.push(id);
            return state.orders.delete(id);
        },
    },
});
