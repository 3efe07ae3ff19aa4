/** Two versions of an application with timers, whose members can be made to differ. */
import { machine, nextVersion } from "holdfast";
const commands = {
    hold({ held }, { seat, forMs }, at) {
        held.set(seat, at.uuid());
        at.schedule(seat, { afterMs: forMs, command: "free", input: seat });
    },
    free({ held, freed }, seat) {
        held.delete(seat);
        freed.push(seat);
    },
    fail() {
        throw new TypeError("A bug in a command");
    },
};
const queries = { all: (state) => state };
export const SEATS = machine({
    state: () => ({ held: new Map(), freed: [], strays: [] }),
    commands,
    queries,
});
/**
 * `buy` returns whether the seat had a timer. `stray` changes the state only if it names `id`, so
 * without an id the machine is deterministic, and only a copy can bring such a change back.
 */
export function countedSeats(id = 0) {
    return nextVersion(SEATS, {
        state: () => ({ ...SEATS.state(), sold: 0 }),
        upgrade: (old) => ({ ...old, sold: 0 }),
        commands: {
            buy(state, seat, at) {
                state.sold++;
                return at.cancel(seat);
            },
            stray({ strays }, ids) {
                if (ids.includes(id))
                    strays.push(`of member ${id}`);
            },
        },
    });
}
