/** Tables, colors and one-line messages. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { lineOf } from "../src/program/cli-error.ts";
import { bytesText, paint, printable, table, wantsColor } from "../src/program/output.ts";

test("table aligns columns without trailing spaces", () => {
  assert.equal(
    table(["id", "role"], [["1", "leader"], ["127", "-"], ["x"]]),
    "id   role\n1    leader\n127  -\nx",
  );
});

test("printable shows text as it is, escapes everything else, and cuts what is long", () => {
  const shown = (text: string, encoding: BufferEncoding = "utf8"): string =>
    printable(Buffer.from(text, encoding));
  assert.equal(shown("set größe = 3"), "set größe = 3");
  assert.equal(shown("\x01two\nlines\u200b"), String.raw`\x01two\x0alines\u{200b}`);
  assert.equal(shown("caf\xe9\\", "latin1"), String.raw`caf\xe9\\`);
  assert.equal(shown(`${"x".repeat(199)}ößt`), `${"x".repeat(199)}... (204 bytes)`);
});

test("bytesText has a unit that fits", () => {
  assert.deepEqual([0, 999, 1000, 8_388_608, 2e15].map(bytesText), [
    "0 bytes",
    "999 bytes",
    "1.0 kB",
    "8.4 MB",
    "2000.0 TB",
  ]);
});

test("wantsColor follows NO_COLOR, then FORCE_COLOR, then the terminal", () => {
  assert.equal(wantsColor({}, { isTTY: true }), true);
  assert.equal(wantsColor({}, {}), false);
  assert.equal(wantsColor({ NO_COLOR: "1" }, { isTTY: true }), false);
  assert.equal(wantsColor({ NO_COLOR: "" }, { isTTY: true }), true);
  assert.equal(wantsColor({ FORCE_COLOR: "1" }, {}), true);
  assert.equal(wantsColor({ FORCE_COLOR: "0" }, { isTTY: true }), false);
  assert.equal(wantsColor({ FORCE_COLOR: "1", NO_COLOR: "1" }, {}), false);
  assert.equal(paint("red", "x"), "\x1b[31mx\x1b[39m");
});

test("lineOf turns any error into one line", () => {
  assert.equal(lineOf(new Error("first\n  second\n")), "first; second");
  assert.equal(lineOf("text"), "text");
});

test("printLines waits for its reader, and stops when that has gone", async () => {
  const output = import.meta.resolve("../src/program/output.js");
  const program = `
    const { printLines } = await import(${JSON.stringify(output)});
    const { ignoreClosedPipes } = await import(new URL("closed-pipes.js", ${JSON.stringify(output)}));
    ignoreClosedPipes();
    const lines = new Array(10_000).fill("-".repeat(10_000));
    console.error(await printLines(lines, (line) => line));`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program]);
  await once(child.stdout, "readable");

  child.stdout.destroy();

  const printed = Number.parseInt(await text(child.stderr), 10);
  assert.ok(printed > 0 && printed < 2000, `${printed} lines`);
});
