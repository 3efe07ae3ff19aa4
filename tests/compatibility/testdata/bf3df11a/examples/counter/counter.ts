/** Members that count together. */

import { fromEnv, machine, share } from "holdfast";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, n: number) => (state.total += n) },
});
const cluster = await share({ ...fromEnv(), machine: counter });
const timer = setInterval(() => cluster.do.add(1).then(console.log, console.error), 500);

// Closing saves the state, so you can edit the command between two runs. nodemon sends SIGUSR2.
for (const signal of ["SIGINT", "SIGTERM", "SIGUSR2"]) {
  process.on(signal, () => {
    clearInterval(timer);
    void cluster.close();
  });
}
