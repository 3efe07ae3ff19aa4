/** The guide's recipe for Next.js, without Next.js. `npm run consumers` runs the whole example. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { transformSync } from "esbuild";
import type { ClusterWorker } from "holdfast";

const GUIDE = new URL("../../../../docs/guide/tools.md", import.meta.url);

test("the recipe opens at its first call, again after a failure, and once for all copies", async (t) => {
  const dir = tmpDir(t);
  const data = join(dir, "data");
  process.env["HOLDFAST_DIR"] = data;
  const [, recipe = ""] =
    /^## Next\.js.*?```ts\n(.*?)```/ms.exec(readFileSync(GUIDE, "utf8")) ?? [];
  const script = transformSync(recipe, { loader: "ts" }).code;
  const code = script.replace('"holdfast"', JSON.stringify(import.meta.resolve("holdfast")));
  const load = (copy: number): Promise<{ getCluster(): Promise<ClusterWorker> }> =>
    import(`data:text/javascript,${encodeURIComponent(`${code}// ${copy}`)}`);

  const [first, second] = [await load(1), await load(2)];
  assert.deepEqual(readdirSync(dir), []);

  writeFileSync(data, "");
  await assert.rejects(first.getCluster());
  rmSync(data);
  const [one, other] = await Promise.all([first.getCluster(), second.getCluster()]);
  await one.close();
  assert.equal(one, other);
});
