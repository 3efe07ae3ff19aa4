/** Version 2 also counts the votes against it. */

import { fromEnv, machine, open } from "holdfast";

const votes = machine({
  version: 2,
  state: () => ({ yes: 0, no: 0 }),
  commands: { yes: (state) => ++state.yes, no: (state) => ++state.no },
  upgrade: (old) => ({ no: 0, ...(old as { yes: number }) }),
});
const cluster = await open({ ...fromEnv(), machine: votes });
setInterval(() => cluster.do.yes().then((n) => console.log("yes", n), console.error), 500);
setInterval(() => cluster.do.no().then((n) => console.log("no", n), console.error), 500);
