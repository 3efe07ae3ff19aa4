/** Follows docs/guide/start.md to the letter: saves its files, and runs its commands. */

import assert from "node:assert/strict";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, freePorts, INSTALLED, Program, tmpDir } from "@holdfast/testkit";

const ROOT = fileURLToPath(new URL("../../../../", import.meta.url));
const PAGE = readFileSync(join(ROOT, "docs/guide/start.md"), "utf8");

function blocks(language: string): readonly string[] {
  const found = PAGE.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, "gms"));
  return [...found].map(([, text = ""]) => text);
}

class Terminal extends Program {
  constructor(t: TestContext, command: string, cwd: string, first = "") {
    const script = `${first}\n${command.replace(/^(\w+=\S+ +)*/, "$&exec ")}`;
    super(["sh", "-c", script], { t, cwd, env: { ...process.env, NODE_TEST_CONTEXT: undefined } });
  }

  get numbers(): readonly number[] {
    return (this.output.match(/^\d+$/gm) ?? []).map(Number);
  }
}

test("who follows the page gets a counter, three members, and a test that passes", async (context) => {
  const dir = tmpDir(context);
  symlinkSync(join(INSTALLED, "node_modules"), join(dir, "node_modules"));
  for (const code of blocks("js")) {
    const [, name] = /^\/\/ (\S+)\n/.exec(code) ?? [];
    assert.ok(name !== undefined, code);
    writeFileSync(join(dir, name), code);
  }
  const [install = "", alone = "", three = "", check = ""] = blocks("sh");
  // A git URL, the tarball, or a link to a built clone. `npm run verify` installs the first two.
  assert.match(install, /^npm install (git\+\S+|\S*holdfast-[\d.]+\.tgz|\S+\/packages\/node\b)/m);

  const first = new Terminal(context, alone, dir);
  await eventually("it counts", () => first.numbers.length > 1);
  await first.kill();
  const again = new Terminal(context, alone, dir);
  await eventually("it goes on where it was", () => again.numbers.length > 0);
  assert.ok((again.numbers[0] ?? 0) > (first.numbers.at(-1) ?? 0));
  await again.kill();

  const ports = await freePorts(3);
  const [variable = "", ...starts] = three
    .replaceAll(/710(\d)/g, (_, nth) => `${ports[Number(nth) - 1]}`)
    .trim()
    .split("\n");
  const members = starts.map((start) => {
    return new Terminal(context, start, dir, variable);
  });
  assert.equal(members.length, 3);
  const [one, two, last] = members;
  await eventually("all count", () => members.every(({ numbers }) => numbers.length > 0));
  await one?.kill();
  const before = last?.numbers.length ?? 0;
  await eventually("the others go on", () => (last?.numbers.length ?? 0) > before + 2);
  await Promise.all([two?.kill(), last?.kill()]);
  const all = members.flatMap(({ numbers }) => numbers);
  assert.equal(new Set(all).size, all.length);

  const testing = new Terminal(context, check, dir);
  assert.equal((await testing.ended()).code, 0, testing.output);
  assert.match(testing.output, /pass 1/);
});
