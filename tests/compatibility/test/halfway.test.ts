/** A log of 0.10 whose commands have thrown and refused halfway replays as it ran. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { tmpDir } from "@holdfast/testkit";
import { nextVersion, open, share } from "holdfast";
import { FIXTURES, makeProject, RELEASES, WORKING_TREE } from "../src/checkout.ts";
import { expandFolder } from "../src/pin/compressed-folder.ts";
import { writeAtOnce } from "./first-writes.ts";

const FOLDER = join(FIXTURES, `${RELEASES.get("0.10")}`, "halfway");
/** What `write.js` has printed under 0.10. */
const STORED = { seats: ["1D"], euros: 35, reminded: 3, codes: 1 };
const log = { debug() {}, info() {}, warn() {}, error() {} };

// biome-ignore lint/suspicious/noExplicitAny: The machine is in a JavaScript file.
type Any = any;

async function unpacked(t: TestContext) {
  const file = join(makeProject(tmpDir(t), WORKING_TREE), "shop.js");
  cpSync(join(FOLDER, "shop.js"), file);
  const { shop } = await import(pathToFileURL(file).href);
  const dir = tmpDir(t);
  expandFolder(join(FOLDER, "stored.zip"), dir);
  return { shop, dir };
}

test("the version that ran under 0.10 keeps its behavior, and the next one is atomic", async (t) => {
  const { shop, dir } = await unpacked(t);

  {
    await using member: Any = await open({ dir, machine: shop, log });
    assert.deepEqual(await member.ask.all(), STORED);
    await assert.rejects(member.do.book(1), { code: "REFUSED" });
    await assert.rejects(member.do.drawCode(), /use at.uuid/);
    for await (const { reminded } of member.watch.all()) if (reminded === 4) break;
    assert.equal(member.status().versions.isAtomic, false);
  }

  await using member: Any = await open({ dir, machine: nextVersion(shop, {}), log });
  await assert.rejects(member.do.book(1), { code: "REFUSED" });
  assert.deepEqual(await member.ask.all(), { seats: [], euros: 36, reminded: 4, codes: 1 });
  assert.equal(member.status().versions.isAtomic, true);
});

test("a version that comes with the first start of this release is atomic", async (t) => {
  const { shop, dir } = await unpacked(t);

  // A worker that takes over holds the format back for a second, in case an old worker follows.
  await using worker: Any = await share({ dir, machine: nextVersion(shop, {}), log });

  await assert.rejects(worker.do.book(1), { code: "REFUSED" });
  assert.deepEqual(await worker.ask.all(), STORED);
});

test("the directory takes writes at once", async (t) => {
  const { shop, dir } = await unpacked(t);

  await using member: Any = await open({ dir, machine: shop, log });

  await writeAtOnce(member, "1");
});
