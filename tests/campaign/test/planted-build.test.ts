/** Planted bugs fit the compiled code, and their builds don't change the original. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { missingOnWindows } from "@holdfast/testkit";
import { PlantError, type PlantedBug, planted } from "../src/bugs/bug.ts";
import { PLANTED_BUGS, plantedBug } from "../src/bugs/catalogue.ts";
import { FREQUENT_BUGS } from "../src/bugs/frequent.ts";
import { BUG_SEEDS_FILE, keptSeeds } from "../src/bugs/kept-seeds.ts";
import { withPlantedBuild } from "../src/bugs/planted-build.ts";

const ROOT = new URL("../../../../", import.meta.url);

function compiled(file: string): string {
  const [name = "", ...path] = file.split("/");
  const folder = name === "campaign" ? "tests" : "packages";
  return readFileSync(new URL(`${folder}/${name}/dist/src/${path.join("/")}`, ROOT), "utf8");
}

/** Returns the changed files of a bug. */
function changed({ name, changes }: PlantedBug): Map<string, string> {
  const texts = new Map<string, string>();
  for (const change of changes) {
    const text = texts.get(change.file) ?? compiled(change.file);
    texts.set(change.file, planted(text, name, change));
  }
  return texts;
}

/** Rejects with `SyntaxError` if the text isn't a module. Ignores imports that can't be found. */
async function parse(text: string): Promise<void> {
  try {
    await import(`data:text/javascript,${encodeURIComponent(text)}`);
  } catch (error) {
    if (error instanceof SyntaxError) throw error;
  }
}

test("the catalogue has more than 40 bugs, each with a unique name, a source and a check", () => {
  assert.equal(PLANTED_BUGS.length > 40, true);
  assert.equal(new Set(PLANTED_BUGS.map(({ name }) => name)).size, PLANTED_BUGS.length);
  for (const { name, title, cites, changes, expect, seedsMax } of PLANTED_BUGS) {
    assert.match(name, /^[a-z0-9]+(-[a-z0-9]+)+$/);
    assert.equal(title.length > 20 && !title.endsWith("."), true, name);
    assert.equal(cites.length > 0 && changes.length > 0 && expect.length > 0, true, name);
    assert.equal(Number.isSafeInteger(seedsMax) && seedsMax > 0, true, name);
  }
  assert.equal(plantedBug("votes-twice")?.name, "votes-twice");
  assert.equal(plantedBug("no-such-bug"), undefined);
});

test("each test that covers a bug exists", () => {
  const covered = PLANTED_BUGS.flatMap(({ coveredBy }) => coveredBy ?? []);
  assert.notEqual(covered.length, 0);
  for (const { file, name } of covered) {
    const source = readFileSync(new URL(file, ROOT), "utf8");
    const titles = [...source.matchAll(/\b(?:test|it)\((["`])(.*?)\1,/g)];
    const isThere = titles.some(([, quote, title = ""]) =>
      // A template stands for every name that has its constant parts.
      quote === "`"
        ? title.split(/\$\{.*?\}/).every((part) => name.includes(part))
        : title === name,
    );
    assert.equal(isThere, true, `${file} lacks: ${name}`);
  }
});

test("each bug that is frequent or has a kept seed is in the catalogue", () => {
  assert.deepEqual(
    [...FREQUENT_BUGS, ...keptSeeds(BUG_SEEDS_FILE).keys()].filter(
      (name) => plantedBug(name) === undefined,
    ),
    [],
  );
});

test("parse rejects only text that isn't a module", async () => {
  await parse('import { a } from "./a.js"; export const b = a + 1;');
  await assert.rejects(parse("export const b = ;"), SyntaxError);
});

test("every bug fits the compiled code and leaves it valid", async () => {
  for (const bug of PLANTED_BUGS) {
    for (const [file, text] of changed(bug)) {
      assert.notEqual(text, compiled(file), bug.name);
      await parse(text).catch((error: unknown) => {
        throw new Error(`Bug ${bug.name} makes ${file} invalid`, { cause: error });
      });
    }
  }
});

test("a text that is missing or occurs twice is an error that names bug, file and text", () => {
  const change = { file: "raft/log.js", find: "\n  gone;\n  also", put: "" };
  const isAbout = (error: unknown, count: number): boolean => {
    assert(error instanceof PlantError);
    assert.equal(error.code, "CAMPAIGN_PLANT");
    const where = `must occur once in raft/log.js, found ${count}: gone;`;
    assert.equal(error.message, `Bug some-bug: the text to replace ${where}`);
    return true;
  };
  assert.throws(
    () => planted("nothing", "some-bug", change),
    (error) => isAbout(error, 0),
  );
  const twice = `${change.find}${change.find}`;
  assert.throws(
    () => planted(twice, "some-bug", change),
    (error) => isAbout(error, 2),
  );
});

test("a planted build differs from the original only by its bug, and is deleted afterwards", async () => {
  const bug = plantedBug("no-up-to-date-check");
  assert(bug !== undefined);
  let place = "";
  const linesOf = async (campaign: URL): Promise<Set<string>> => {
    place = fileURLToPath(campaign);
    const texts = readdirSync(campaign).map((file) =>
      readFileSync(new URL(file, campaign), "utf8"),
    );
    // The names of chunks have a hash of their contents.
    return new Set(
      texts
        .join("")
        .replaceAll(/-\w{8}\.js/g, "")
        .split("\n"),
    );
  };
  const original = await withPlantedBuild(undefined, linesOf);
  const changes = [
    { file: "raft/trace.js", find: "pre-candidate in term", put: "planted in term" },
  ];
  const lines = await withPlantedBuild({ ...bug, changes }, linesOf);
  assert.equal(lines.size, original.size);
  assert.match(
    [...lines].filter((line) => !original.has(line)).join("\n"),
    /^.*planted in term.*$/,
  );
  assert.equal(existsSync(place), false);
});

test("a bug that doesn't fit the code rejects before its build is used", async () => {
  const bug = plantedBug("votes-twice");
  const [change] = bug?.changes ?? [];
  assert(bug !== undefined && change !== undefined);
  const moved = { ...bug, changes: [{ ...change, find: "no such text" }] };
  const use = (): Promise<never> => Promise.reject(new Error("never used"));
  await assert.rejects(withPlantedBuild(moved, use), PlantError);
});

test("a signal that ends a hunt deletes the planted build", {
  skip: missingOnWindows("handler for SIGTERM"),
}, async () => {
  const builder = new URL("../src/bugs/planted-build.js", import.meta.url);
  const program = `
    const { withPlantedBuild } = await import(${JSON.stringify(builder.href)});
    await withPlantedBuild(undefined, (campaign) => {
      console.log(campaign.href);
      return new Promise((resolve) => setTimeout(resolve, 60_000));
    });`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  const place = new URL(line.toString().trim());
  assert.equal(existsSync(place), true);
  child.kill("SIGTERM");
  const [, signal] = await once(child, "exit");
  assert.equal(signal, "SIGTERM");
  assert.equal(existsSync(place), false);
});
