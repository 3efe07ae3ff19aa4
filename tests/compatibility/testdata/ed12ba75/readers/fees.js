/** An application whose command a reader can change, to show which state a start has used. */
import { machine } from "holdfast";
/** The writers charge 1 percent. */
export function fees(percent = 1) {
    return machine({
        state: () => ({ fees: [], documents: new Map() }),
        commands: {
            charge(state, cents) {
                state.fees.push((cents * percent) / 100);
            },
            file({ documents }, { slot, text }) {
                documents.set(slot, text);
            },
        },
        queries: {
            fees: (state) => state.fees,
            documents: ({ documents }) => Array.from(documents.values(), (text) => `${text.slice(0, 4)} ${text.length}`),
        },
    });
}
