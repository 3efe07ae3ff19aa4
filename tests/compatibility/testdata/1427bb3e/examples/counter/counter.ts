/** Members that count together. */

import { fromEnv, machine, open } from "holdfast";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});
const cluster = await open({ ...fromEnv(), machine: counter });
setInterval(() => cluster.do.add(1).then(console.log, console.error), 500);
