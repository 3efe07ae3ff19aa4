/** Projects of NestJS, Next.js and SvelteKit, installed with the packed package as a user would. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { WORKING_TREE } from "../checkout.ts";
import { packedProduct } from "./install.ts";
import { edit, install, npm, recipeFor, save } from "./project.ts";
import type { Scene } from "./scene.ts";
import { checkFailover, checkLifeCycle, startThree } from "./web-app.ts";

const SVELTE_ROUTE = `
import { json, type RequestHandler } from "@sveltejs/kit";
import { getCluster } from "$lib/cluster";

export const POST: RequestHandler = async ({ request }) => {
  await request.text();
  const { kv } = await getCluster();
  await kv.put("visits/" + crypto.randomUUID(), "");
  return json({ total: await kv.list({ prefix: "visits/" }).then((all) => all.length) });
};
`;

export async function runNestjs(scene: Scene): Promise<void> {
  await installExample(scene, "nestjs");
  await scene.check("the Jest tests of the example and of the guide pass", async () => {
    for (const name of ["cluster.module.ts", "sweep.service.ts", "sweep.service.spec.ts"]) {
      save(scene, `src/guide/${name}`, recipeFor(`src/${name}`));
    }
    assert.match(await npm(scene, "test", "--", "--runInBand"), /Test Suites: 2 passed/);
  });
  edit(scene, "src/reports.service.ts", "everyMs: 60_000", "everyMs: 500");
  const start = ["dist/main.js"];
  await checkLifeCycle(scene, {
    start,
    develop: () => ["node_modules/.bin/nest", "start", "--watch"],
    clusterFile: "src/cluster.module.ts",
    routeFile: "src/app.controller.ts",
  });
  const ports = await startThree(scene, start);
  await scene.check("each run of the schedule happens in one of three processes", async () => {
    const { processes } = scene;
    const linesOf = (pattern: RegExp): string[] =>
      processes.names.flatMap((name) => processes.get(name).output.match(pattern) ?? []);
    await processes.until("all have started", () => linesOf(/successfully started/).length === 3);
    const reports = (): string[] => linesOf(/guests by \S+/g);
    const wanted = reports().length + 6;
    await processes.until("there are six more reports", () => reports().length >= wanted);
    assert.deepEqual(reports(), [...new Set(reports())]);
  });
  await checkFailover(scene, ports);
}

export async function runNextjs(scene: Scene): Promise<void> {
  await installExample(scene, "nextjs");
  save(scene, "next.config.mjs", 'export default { output: "standalone" };');
  const routeFile = "src/app/visits/route.ts";
  edit(scene, routeFile, "(): Promise<Response> {", "(request: Request) { await request.text();");
  const [next, loopback] = ["node_modules/.bin/next", "--hostname=127.0.0.1"];
  await checkLifeCycle(scene, {
    start: [".next/standalone/server.js"],
    develop: () => [next, "dev", loopback],
    clusterFile: "src/lib/cluster.ts",
    routeFile,
  });
  await checkFailover(scene, await startThree(scene, [next, "start", loopback]));
}

export async function runSveltekit(scene: Scene): Promise<void> {
  const [clusterFile, routeFile] = ["src/lib/cluster.ts", "src/routes/visits/+server.ts"];
  await scene.check("a generated project with the guide's recipe passes its checks", async () => {
    const choices = ["--template=minimal", "--types=ts", "--no-add-ons", "--no-install"];
    await npm(scene, "exec", "--yes", "--", "sv@0.17.1", "create", ".", ...choices);
    await install(scene, await packedProduct(scene), "@sveltejs/adapter-node@5", "@types/node@20");
    edit(scene, "vite.config.ts", "adapter-auto", "adapter-node");
    for (const file of [clusterFile, "src/hooks.server.ts"]) save(scene, file, recipeFor(file));
    save(scene, routeFile, SVELTE_ROUTE);
    await npm(scene, "run", "check");
  });
  const start = ["build"];
  await checkLifeCycle(scene, {
    start,
    develop: (port) => ["node_modules/.bin/vite", "dev", "--host=127.0.0.1", `--port=${port}`],
    clusterFile,
    routeFile,
  });
  await checkFailover(scene, await startThree(scene, start));
}

/** Copies an example that is a project of its own into the scene, and installs its packages. */
export function installExample(scene: Scene, example: string): Promise<void> {
  return scene.check("the example installs", async () => {
    cpSync(join(WORKING_TREE, "examples", example), scene.dir, { recursive: true });
    await install(scene, await packedProduct(scene));
  });
}
