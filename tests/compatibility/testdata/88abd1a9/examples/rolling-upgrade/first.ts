/** Version 1 of an application: it counts the votes for something. */

import { fromEnv, machine, open } from "holdfast";

const votes = machine({
  state: () => ({ yes: 0 }),
  commands: { yes: (state) => ++state.yes },
});
const cluster = await open({ ...fromEnv(), machine: votes });
setInterval(() => cluster.do.yes().then((n) => console.log("yes", n), console.error), 500);
