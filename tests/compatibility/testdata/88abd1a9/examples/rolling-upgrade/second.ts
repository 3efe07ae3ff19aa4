/** Version 2 also counts the votes against it. */

import { fromEnv, machine, nextVersion, open } from "holdfast";

const previous = machine({
  state: () => ({ yes: 0 }),
  commands: { yes: (state) => ++state.yes },
});
const votes = nextVersion(previous, {
  upgrade: (old) => ({ ...old, no: 0 }),
  commands: { no: (state) => ++state.no },
});
const cluster = await open({ ...fromEnv(), machine: votes });
setInterval(() => cluster.do.yes().then((n) => console.log("yes", n), console.error), 500);
setInterval(() => cluster.do.no().then((n) => console.log("no", n), console.error), 500);
