/** Workers that share one directory, under pm2 and `node:cluster`, and then unlike ones. */

import assert from "node:assert/strict";
import { packedProduct } from "../install.ts";
import { install, save } from "../project.ts";
import type { Scene } from "../scene.ts";
import { Deployment } from "./deployment.ts";
import type { Journal } from "./journal.ts";
import { clusterManager, type Pm2, pm2In, pm2Manager } from "./managers.ts";
import { runOneHost } from "./one-host.ts";
import { runUnlike } from "./unlike/unlike.ts";

export async function runWorkers(scene: Scene): Promise<void> {
  const { PARTS = "guide,equal,unlike" } = process.env;
  let pm2: Pm2 | undefined;
  for (const part of PARTS.split(",")) {
    assert.match(part, /^(guide|equal|unlike)$/, `PARTS has guide, equal or unlike, got ${part}`);
    if (part === "unlike") {
      await runUnlike(scene);
      continue;
    }
    pm2 ??= await installPm2(scene);
    await (part === "guide" ? runOneHost(scene) : runEqual(scene, pm2));
  }
}

async function installPm2(scene: Scene): Promise<Pm2> {
  save(scene, "package.json", "{}");
  await install(scene, await packedProduct(scene), "pm2@7", "fastify@5", "express@5");
  return pm2In(scene);
}

async function runEqual(scene: Scene, pm2: Pm2): Promise<void> {
  for (const [kills, manage] of [
    [8, (journal: Journal) => pm2Manager(pm2, journal)],
    [200, (journal: Journal) => clusterManager(scene, journal)],
  ] as const) {
    await new Deployment(scene, { kills, manage, patienceMs: undefined }).run();
  }
}
