/** The flag of V8 that a server sets. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { usableBytes } from "@holdfast/node";

const MODULE = new URL("../src/serve/heap-growth.js", import.meta.url);

/** The tag changes with V8's flags. */
function changesFlags(...flags: string[]) {
  const program = `import { cachedDataVersionTag as tag } from "node:v8";
    import { allowHeapGrowth } from "${MODULE}";
    const before = tag();
    allowHeapGrowth();
    console.log(tag() !== before);`;
  const args = [...flags, "--input-type=module", "-e", program];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" }));
}

test("a server with 2 GB lets its heap grow, unless the operator has said how", () => {
  assert.equal(changesFlags(), usableBytes() >= 2e9);
  assert.equal(changesFlags("--heap-growing-percent=50"), false);
});
