/** Version 2 also counts the votes against it. */

import { fromEnv, machine, open } from "holdfast";

const previous = machine({
  state: () => ({ yes: 0 }),
  commands: { yes: (state) => ++state.yes },
});
const votes = machine({
  version: 2,
  previous,
  state: () => ({ yes: 0, no: 0 }),
  commands: { yes: (state) => ++state.yes, no: (state) => ++state.no },
  upgrade: (old) => ({ ...old, no: 0 }),
});
const cluster = await open({ ...fromEnv(), machine: votes });
setInterval(() => cluster.do.yes().then((n) => console.log("yes", n), console.error), 500);
setInterval(() => cluster.do.no().then((n) => console.log("no", n), console.error), 500);
