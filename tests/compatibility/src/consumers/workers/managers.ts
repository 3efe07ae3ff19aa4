/** pm2 and `node:cluster`. Both run `worker.mjs`, and replace a worker that was killed. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { eventually, isAlive } from "@holdfast/testkit";
import { ENV, save } from "../project.ts";
import type { Scene } from "../scene.ts";
import type { Journal } from "./journal.ts";

export interface Manager {
  readonly name: string;
  /** Starts or stops workers until there are this many. */
  scale(count: number): Promise<void>;
  reload(): Promise<void>;
}

/** Runs a command of pm2, which must succeed. */
export type Pm2 = (line: string) => Promise<void>;

const PRIMARY = `import cluster from "node:cluster";
cluster.setupPrimary({ exec: "worker.mjs" });
process.on("message", () => cluster.fork());
cluster.on("exit", (_worker, _code, signal) => signal === "SIGKILL" && cluster.fork());
`;

export function clusterManager(scene: Scene, journal: Journal): Manager {
  save(scene, "primary.mjs", PRIMARY);
  const command = [process.execPath, "primary.mjs"];
  const { child } = scene.processes.start("primary", command, { cwd: scene.dir, hasChannel: true });
  const scale = async (count: number): Promise<void> => {
    const { workers } = journal;
    const oldest = workers.slice(0, Math.max(0, workers.length - count));
    for (const pid of oldest) process.kill(pid, "SIGINT");
    for (let nth = workers.length; nth < count; nth++) child.send("fork");
    await eventually(
      `${count} run`,
      () => journal.workers.length === count && !oldest.some(isAlive),
    );
  };
  const reload = async (): Promise<void> => {
    const { length } = journal.workers;
    for (let nth = 0; nth < length; nth++) {
      await scale(length + 1);
      await scale(length);
    }
  };
  return { name: "node:cluster", scale, reload };
}

/** It keeps pm2's default of 1.6 s between SIGINT and SIGKILL. */
export function pm2Manager(pm2: Pm2, journal: Journal): Manager {
  const scale = (count: number): Promise<void> => {
    if (count === 0) return pm2("stop worker").then(() => pm2("delete worker"));
    if (journal.workers.length > 0) return pm2(`scale worker ${count}`);
    return pm2(`start worker.mjs -i ${count} --wait-ready --listen-timeout 60000`);
  };
  return { name: "pm2", scale, reload: () => pm2("reload worker") };
}

/** The scene gets a daemon of its own, which ends with it. */
export function pm2In(scene: Scene): Pm2 {
  const program = join(scene.dir, "node_modules/.bin/pm2");
  const env = pm2EnvIn(scene);
  scene.after(() => execFileSync(program, ["kill"], { env }));
  return async (line) => {
    const { isOk, output } = await scene.run(program, line.split(" "), { env });
    assert.ok(isOk, output);
  };
}

/** With these variables, pm2 uses the daemon of the scene, and contacts no other host. */
export function pm2EnvIn(scene: Pick<Scene, "dir">): NodeJS.ProcessEnv {
  const offline = { PM2_DISCRETE_MODE: "true", PM2_DISABLE_VERSION_CHECK: "true" };
  return { ...ENV, ...offline, PM2_HOME: join(scene.dir, "pm2") };
}
