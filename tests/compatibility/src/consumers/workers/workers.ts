/** Workers that share one directory, under pm2 and `node:cluster`, and then unlike ones. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePorts } from "@holdfast/testkit";
import { packedProduct } from "../install.ts";
import { edit, install, npm, recipeFor, save } from "../project.ts";
import type { Scene } from "../scene.ts";
import { Deployment } from "./deployment.ts";
import type { Journal } from "./journal.ts";
import { clusterManager, type Pm2, pm2In, pm2Manager } from "./managers.ts";
import { runUnlike } from "./unlike/unlike.ts";

export async function runWorkers(scene: Scene): Promise<void> {
  const { PARTS = "equal,unlike" } = process.env;
  for (const part of PARTS.split(",")) {
    assert.match(part, /^(equal|unlike)$/, `PARTS has equal or unlike, got ${part}`);
    await (part === "equal" ? runEqual(scene) : runUnlike(scene));
  }
}

async function runEqual(scene: Scene): Promise<void> {
  save(scene, "package.json", "{}");
  await install(scene, await packedProduct(scene), "pm2@7", "express@5", "croner@10");
  const pm2 = pm2In(scene);
  await scene.check("the guide's Express application runs its job once", () =>
    runRecipe(scene, pm2),
  );
  for (const [kills, manage] of [
    [8, (journal: Journal) => pm2Manager(pm2, journal)],
    [200, (journal: Journal) => clusterManager(scene, journal)],
  ] as const) {
    await new Deployment(scene, { kills, manage, patienceMs: undefined }).run();
  }
}

async function runRecipe(scene: Scene, pm2: Pm2): Promise<void> {
  const [port] = await freePorts(1);
  save(scene, "web.mjs", recipeFor("web.mjs"));
  edit(scene, "web.mjs", "listen(3000", `listen(${port}, "127.0.0.1"`);
  edit(scene, "web.mjs", '"* * * * *"', '"* * * * * *"');
  const output = (): string => readFileSync(join(scene.dir, "web.log"), "utf8");
  const reports = (): readonly string[] => output().match(/^Report for .*/gm) ?? [];
  for (const line of ["start web.mjs -i 4 --merge-logs --log web.log", "reload web"]) {
    await pm2(line);
    const { length } = reports();
    await eventually("the job runs", () => reports().length > length + 3);
    assert.equal((await fetch(`http://127.0.0.1:${port}/`)).status, 200);
    assert.match(await npm(scene, "exec", "--", "holdfast", "jobs", "--dir", "data"), /^report /m);
  }
  await pm2("delete web");
  assert.equal(new Set(reports()).size, reports().length, output());
  assert.doesNotMatch(output(), /client:|Error/);
  assert.doesNotMatch(readFileSync(join(scene.dir, "pm2/pm2.log"), "utf8"), /SIGKILL/);
}
