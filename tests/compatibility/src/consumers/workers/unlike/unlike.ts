/** Workers that differ in their user, network, options and release, on one directory. */

import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { printLine } from "@holdfast/cli";
import { freePorts, whyNoNamespaces } from "@holdfast/testkit";
import { buildRelease, PREVIOUS_RELEASE, WORKING_TREE } from "../../../checkout.ts";
import { packedProduct } from "../../install.ts";
import { npm, save } from "../../project.ts";
import type { Scene } from "../../scene.ts";
import { Fleet } from "./fleet.ts";
import { Turmoil } from "./turmoil.ts";

export async function runUnlike(scene: Scene): Promise<void> {
  const { SEED = "1", STEPS = "200" } = process.env;
  assert.match(`${SEED} ${STEPS}`, /^\d+ \d+$/, "SEED and STEPS must be whole numbers");
  assert.equal(process.getuid?.(), 0, "Only root can start the workers of other users");
  assert.ifError(whyNoNamespaces());
  // Other users must be able to read the projects.
  process.umask(0o022);
  chmodSync(scene.dir, 0o755);
  const projects = new Map<string | undefined, string>();
  projects.set(undefined, await installIn(scene, "current", WORKING_TREE));
  const old = await buildRelease(PREVIOUS_RELEASE);
  projects.set(PREVIOUS_RELEASE, await installIn(scene, PREVIOUS_RELEASE, old));
  printLine(`  unlike workers of seed ${SEED}, beside release ${PREVIOUS_RELEASE}`);
  const [port = 0] = await freePorts(1);
  await new Turmoil(scene, new Fleet(scene, projects, port), Number(SEED)).run(Number(STEPS));
}

async function installIn(scene: Scene, name: string, checkout: string): Promise<string> {
  save(scene, `${name}/package.json`, "{}");
  const tarball = await packedProduct(scene, checkout, `${name}/packs`);
  await npm(scene, "install", "--prefix", name, "--offline", "--no-audit", tarball);
  return join(scene.dir, name);
}
