/** Jobs of node-cron with `distributed: true`: each run happens in one process. */

import { fromEnv, open } from "holdfast";
import { type RunCoordinator, schedule, setRunCoordinator } from "node-cron";

const cluster = await open(fromEnv());
const running = new Map<string, () => void>();

/** Others that ask wait until the run has ended. If its process dies, one of them runs the job. */
const coordinator: RunCoordinator = {
  shouldRun: (key) =>
    new Promise((resolve, reject) => {
      const run = (): Promise<void> => {
        resolve(true);
        return new Promise((end) => running.set(key, end));
      };
      cluster.once(key, run).then(resolve, reject);
    }),
  onComplete(key) {
    running.get(key)?.();
    running.delete(key);
  },
};

setRunCoordinator(coordinator);
const backup = async () => console.log(`member ${fromEnv().id} runs the backup`);
schedule("* * * * * *", backup, { name: "backup", distributed: true });
