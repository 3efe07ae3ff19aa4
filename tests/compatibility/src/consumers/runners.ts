/** Jest and Vitest with their default settings, on real timers and on their fake ones. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { WORKING_TREE } from "../checkout.ts";
import { packedProduct } from "./install.ts";
import { install, npm, save } from "./project.ts";
import type { Scene } from "./scene.ts";

const JEST = { head: "const timers = jest;", load: "require", ending: "js", command: ["jest"] };
const RUNNERS = {
  "jest@29": JEST,
  "jest@30": JEST,
  "vitest@4": {
    head: 'import { test, vi as timers } from "vitest";',
    load: "await import",
    ending: "mjs",
    command: ["vitest", "run"],
  },
};

/** When the fake timers are switched on. */
const MOMENTS = ["never", "before-import", "before-open", "after-open"];

export async function runRunners(scene: Scene): Promise<void> {
  const tarball = await packedProduct(scene);
  cpSync(join(WORKING_TREE, "packages/node/testdata/runners"), scene.dir, { recursive: true });
  for (const [name, runner] of Object.entries(RUNNERS)) {
    await scene.check(`${name} runs members, clients and test clusters, and exits`, async () => {
      save(scene, "package.json", "{}");
      await install(scene, tarball, name);
      const folder = name.replace("@", "-");
      for (const moment of MOMENTS) {
        save(scene, `${folder}/${moment}.test.${runner.ending}`, testText(runner, moment));
      }
      const output = await npm(scene, "exec", "--", ...runner.command, "--maxWorkers=1", folder);
      assert.match(output, new RegExp(`Tests:? +${MOMENTS.length} passed`));
      assert.doesNotMatch(output, /did not exit|torn down/);
    });
  }
}

function testText({ head, load }: typeof JEST, moment: string): string {
  return `${head}
    const reach = (moment) => moment === "${moment}" && timers.useFakeTimers();
    test("${moment}", async () => {
      reach("before-import");
      const { useRealCluster, useTestCluster } = ${load}("../scenario.cjs");
      const holdfast = ${load}("holdfast");
      reach("before-open");
      await useRealCluster(holdfast, ${load}("holdfast/server"), () => reach("after-open"));
      await useTestCluster(holdfast, ${load}("holdfast/sim"));
    }, 60_000);`;
}
