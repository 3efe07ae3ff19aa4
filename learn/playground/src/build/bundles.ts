/**
 * Bundles the worker as it ships, and once more with each planted bug. So the page can switch a
 * rule off although the shipped code has no flag for it (docs/decisions/0011).
 */

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type Change, planted } from "@holdfast/campaign/bugs/bug";
import { plantedBug } from "@holdfast/campaign/bugs/catalogue";
import type { Plugin } from "esbuild";
import { RULES } from "../game/lessons.ts";
import { commonEnds, type Excerpt, type Patch, type Workers } from "../game/workers.ts";
import { bundle } from "./single-file.ts";

const PACKAGES = new URL("../../../../../packages/", import.meta.url);

export async function buildWorkers(): Promise<Workers> {
  const shipped = await bundleWorker();
  const patches = RULES.map(async ({ name }): Promise<Patch> => {
    return { ...spliceOf(shipped, await bundleWorker(name)), ...linesOf(name) };
  });
  return { shipped, patches: await Promise.all(patches) };
}

/**
 * With the planted bug of this name, if one is given. Names aren't shortened, because one changed
 * line could then shift all names, and the bundles would share nothing.
 */
export async function bundleWorker(bug?: string): Promise<string> {
  const plugins = bug === undefined ? [] : [planting(bug)];
  return await bundle(new URL("../worker.js", import.meta.url), plugins);
}

function planting(bug: string): Plugin {
  const change = changeOf(bug);
  const file = compiledFileOf(change);
  return {
    name: bug,
    setup: ({ onLoad }) => {
      onLoad({ filter: new RegExp(`${change.file.split("/").at(-1)}$`) }, ({ path }) =>
        path === file ? { contents: planted(readFileSync(file, "utf8"), bug, change) } : undefined,
      );
    },
  };
}

function changeOf(bug: string): Change {
  const [change, ...others] = plantedBug(bug)?.changes ?? [];
  if (change !== undefined && others.length === 0) return change;
  throw new Error(`The playground needs a planted bug ${bug} with exactly one change`);
}

function compiledFileOf({ file }: Change): string {
  return fileURLToPath(new URL(file.replace("/", "/dist/src/"), PACKAGES));
}

/** The one stretch in which the texts differ. */
function spliceOf(before: string, after: string): Pick<Patch, "from" | "to" | "text"> {
  const { head, tail } = commonEnds(before, after);
  return { from: head, to: before.length - tail, text: after.slice(head, after.length - tail) };
}

function linesOf(bug: string): Pick<Patch, "file" | "before" | "after" | "excerpt"> {
  const change = changeOf(bug);
  const lines = readFileSync(compiledFileOf(change), "utf8").split("\n");
  const before = lines.find((line) => line.includes(change.find))?.trim() ?? change.find;
  const file = `packages/${change.file.replace("/", "/src/").replace(/\.js$/, ".ts")}`;
  return { file, before, after: planted(before, bug, change), excerpt: excerptOf(file, change) };
}

/** The page has no address to link to, so it carries the function and its comment along. */
function excerptOf(file: string, { find }: Change): Excerpt {
  const lines = readFileSync(new URL(`../${file}`, PACKAGES), "utf8").split("\n");
  // In the source, a type assertion may come before the semicolon.
  const rule = lines.findIndex((line) => line.includes(find.replace(/;$/, "")));
  if (rule < 0) throw new Error(`The playground doesn't find this in ${file}: ${find}`);
  const head = lines.findLastIndex((line, k) => k < rule && /^(export )?function /.test(line));
  const first = lines.lastIndexOf("", head) + 1;
  const last = lines.indexOf("}", rule);
  return { firstLine: first + 1, ruleLine: rule + 1, lines: lines.slice(first, last + 1) };
}
