/** Jobs of node-cron with `distributed: true`: each run happens in one process. */

import { fromEnv, open } from "holdfast";
import {
  getTasks,
  type ScheduledTask,
  schedule,
  setRunCoordinator,
  type TaskContext,
} from "node-cron";

/**
 * `timed-out`: the process of a background task has stopped waiting for the answer, after 5 s.
 * `lost`: the task was stopped before it began, or its process has died.
 */
type Stage = "asked" | "timed-out" | "started" | "finished" | "lost";

interface Run {
  readonly task: ScheduledTask;
  stage: Stage;
  onChange?: () => void;
}

export const cluster = await open(fromEnv());
/** By node-cron's key: the name of the task, a colon, and the time of the run. */
const runs = new Map<string, Run>();
const followed = new WeakSet<ScheduledTask>();

/** Others that ask wait until the run has ended. If it is lost, one of them runs the job. */
function shouldRun(key: string): Promise<boolean> {
  const name = key.replace(/:\d{4}-[^T]+T[\d:.]+Z$/, "");
  const task = [...getTasks().values()].findLast((one) => one.name === name);
  if (task === undefined || runs.has(key)) return Promise.resolve(false);
  if (!followed.has(task)) follow(task);
  const run: Run = { task, stage: "asked" };
  runs.set(key, run);
  return new Promise((answer) => {
    void cluster
      .once(key, () => perform(run, answer))
      .catch((error: Error) => console.error(`${key}: ${error.message}`))
      .finally(() => {
        runs.delete(key);
        answer(false);
      });
  });
}

/** Called when it is this process's turn. */
async function perform(run: Run, answer: (isAllowed: boolean) => void): Promise<void> {
  answer(run.stage === "asked");
  while (run.stage !== "finished") {
    if (run.stage === "lost") throw new Error("The task has stopped: another process may run it");
    if (run.stage === "timed-out") {
      advance(run, "started");
      const finish = () => advance(run, "finished");
      run.task.execute().then(finish, finish);
    }
    await new Promise<void>((resolve) => {
      run.onChange = resolve;
    });
  }
}

/** `onComplete` isn't enough: node-cron calls it only for runs that get to their end. */
function follow(task: ScheduledTask): void {
  followed.add(task);
  const reach = (stage: Stage) => (context: TaskContext) =>
    advance(runs.get(`${task.name}:${context.date.toISOString()}`), stage);
  task.on("execution:skipped", reach("timed-out"));
  task.on("execution:started", reach("started"));
  task.on("execution:finished", reach("finished"));
  task.on("execution:failed", reach("finished"));
  for (const event of ["task:stopped", "task:destroyed", "task:failed"] as const) {
    task.on(event, () => {
      for (const run of runs.values()) {
        const goesOn = run.stage === "started" && event !== "task:failed";
        if (run.task === task && !goesOn) advance(run, "lost");
      }
    });
  }
}

function advance(run: Run | undefined, stage: Stage): void {
  if (run === undefined || run.stage === "finished" || run.stage === "lost") return;
  run.stage = stage;
  run.onChange?.();
}

setRunCoordinator({ shouldRun, onComplete: (key) => advance(runs.get(key), "finished") });
const backup = async () => console.log(`member ${fromEnv().id} runs the backup`);
schedule("* * * * * *", backup, { name: "backup", distributed: true });
