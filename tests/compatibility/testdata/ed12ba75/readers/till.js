/** An application whose second version waits for its activation. */
import { machine, nextVersion } from "holdfast";
export const TILL = machine({
    state: () => ({ sales: [] }),
    commands: { sell: (state, item) => void state.sales.push(item) },
    queries: { sales: (state) => state.sales },
});
export const WAITING_TILL = nextVersion(TILL, {
    activation: "manual",
    upgrade: (old) => ({ sales: old.sales.map((item) => `${item}, converted`) }),
    commands: { sell: (state, item) => void state.sales.push(`${item}, version 2`) },
});
/** Only member 3 has this quota. The other members remember it while member 3 is down. */
export const LOW_QUOTA_BYTES = 200_000;
