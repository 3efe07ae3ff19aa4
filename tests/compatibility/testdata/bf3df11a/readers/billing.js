/** An application whose commands fail halfway, draw values, read the clock and store a constant. */
import { machine, nextVersion, Refused } from "holdfast";
const DAY_MS = 86_400_000;
/** Each call has a constant of its own, as each process of a real application has. */
export function billing({ atomic = true } = {}) {
    const defaults = { cents: 100, features: ["invoices"] };
    return machine({
        atomic,
        state: () => ({ accounts: new Map(), notes: [] }),
        commands: {
            open({ accounts }, name, at) {
                const drawn = [at.uuid(), at.random(), Math.random(), Date.now(), new Date()];
                accounts.set(name, { ...defaults, drawn });
            },
            enable: ({ accounts }, { name, feature }) => void accounts.get(name)?.features.push(feature),
            pay,
            set: (_, { key, ...timer }, at) => at.schedule(key, { ...timer, input: key }),
            cancel: (_, key, at) => at.cancel(key),
            note: ({ notes }, text) => void notes.push(text),
            dun(state, key, at) {
                at.schedule(key, { afterMs: DAY_MS, command: "dun", input: key });
                fail(state, key, at);
            },
            fail,
        },
        queries: { all: (state) => state },
    });
}
/** The second version, whose `upgrade` leaves a note. */
export function upgradedBilling() {
    return nextVersion(billing(), {
        upgrade: (old) => ({ ...old, notes: [...old.notes, `upgraded at ${Date.now()}`] }),
    });
}
/** Returns the id of the payment. It has changed the state and the timers before it refuses. */
function pay({ accounts, notes }, { from, to, cents }, at) {
    const [payer, payee, id] = [accounts.get(from), accounts.get(to), at.uuid()];
    if (payer === undefined)
        throw new Refused(`There is no account ${from}`);
    payer.cents -= cents;
    notes.push(`${from} pays ${to} with ${id}`);
    at.schedule(`receipt for ${to}`, { afterMs: DAY_MS, command: "note", input: id });
    if (payee === undefined)
        throw new Refused(`There is no account ${to}`);
    payee.cents += cents;
    return id;
}
/** Deletes the oldest account, sets one timer and cancels another, and then throws. */
function fail({ accounts, notes }, text, at) {
    accounts.delete([...accounts.keys()][0] ?? "");
    notes.push(`${text} has begun`);
    at.schedule("of a failed command", { afterMs: DAY_MS, command: "note", input: text });
    at.cancel("tomorrow");
    throw new TypeError("A bug in a command");
}
