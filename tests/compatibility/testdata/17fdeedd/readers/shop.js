/** Two versions of the application whose data the fixtures hold, and its three members. */
import { once } from "node:events";
import { createServer } from "node:net";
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
export const SECOND = nextVersion(machine({ version: 1, state: () => ({}), commands: {} }), {
    version: 2,
    state: () => ({ ...FIRST.state(), canceled: [] }),
    upgrade: (old) => ({ ...old, canceled: [] }),
    commands: {
        order: (state, { id, cents }, at) => order(state, id, at.version < 2 ? cents : cents + 50, at),
        note: FIRST.commands.note,
        cancel(state, id) {
            state.canceled.push(id);
            return state.orders.delete(id);
        },
    },
    queries: { all: (state) => state },
});
/** Addresses for members 1 to 3 that no program listens on. */
export async function freeAddresses() {
    const servers = [1, 2, 3].map(() => createServer().listen(0, "127.0.0.1"));
    await Promise.all(servers.map((server) => once(server, "listening")));
    const ports = servers.map((server) => server.address().port);
    await Promise.all(servers.map((server) => once(server.close(), "close")));
    return Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}
