/** The list of exemptions agrees with the manual and with the checkers. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { ASSUMPTIONS, EXEMPTIONS, type Exemption } from "../src/exemptions.ts";
import { UNSIMULATED_LIMITS } from "../src/unsimulated-limits.ts";

const ROOT = new URL("../../../../", import.meta.url);
const LISTED = Object.entries<Exemption>({ ...EXEMPTIONS, ...ASSUMPTIONS });

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), "utf8").replace(/\s+/g, " ");
}

test("the manual has the sentence of each exemption", () => {
  for (const [name, { page, sentence }] of [...LISTED, ...Object.entries(UNSIMULATED_LIMITS)]) {
    assert.ok(sentence.length >= 20, `${name} quotes too little`);
    assert.ok(read(`docs/${page}`).includes(sentence), `${name}: ${page} lacks "${sentence}"`);
  }
});

test("each exemption names a check that exists, and a checker uses it", () => {
  const sources = ["tests/campaign/src/", "packages/sim/src/"].flatMap((folder) =>
    readdirSync(new URL(folder, ROOT), { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts") && path !== "exemptions.ts")
      .map((path) => read(folder + path)),
  );
  const isQuoted = (text: string): boolean => sources.some((one) => one.includes(`"${text}"`));
  for (const [name, { check }] of LISTED) {
    assert.ok(isQuoted(check), `${name}: there is no check "${check}"`);
    assert.ok(isQuoted(name), `No checker uses ${name}`);
  }
});
