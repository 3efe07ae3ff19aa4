/** An application whose timers note their dates, and the schedules that run beside it. */
import { machine } from "holdfast";
export const ALARMS = machine({
    state: () => ({ rung: new Map() }),
    commands: {
        set(_, { name, afterMs }, at) {
            at.schedule(name, { afterMs, command: "ring", input: name });
        },
        ring({ rung }, name, at) {
            rung.set(name, new Date(at.date));
        },
    },
    queries: { rung: ({ rung }) => rung },
});
export const HOURLY = { everyMs: 3_600_000 };
/** A short TTL, because the reader waits until the run that crashed has lost its lease. */
export const CATCHING_UP = { missed: "all", retryMs: HOURLY.everyMs, ttlMs: 5000 };
