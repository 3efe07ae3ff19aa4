/**
 * Bundles the worker as it ships, and once more with each planted bug. So the page can switch a
 * rule off although the shipped code has no flag for it (docs/decisions/0011).
 */

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { type Change, planted } from "@holdfast/campaign/bugs/bug";
import { plantedBug } from "@holdfast/campaign/bugs/catalogue";
import { type Plugin, transform } from "esbuild";
import { RULES } from "../game/lessons.ts";
import { commonEnds, type Excerpt, type Patch, type Workers } from "../game/workers.ts";
import { bundle } from "./single-file.ts";

const PACKAGES = new URL("../../../../../packages/", import.meta.url);

/**
 * The playground has no damaged file or packet, no packs, no long log and no directory of version
 * 0.1, so the modules for those cases are left out. Their functions throw, except those that ask
 * whether such a case has come.
 */
const LEFT_OUT: readonly (readonly [module: RegExp, questions: readonly string[]])[] = [
  [/virtual.dist.src.(disk|network).damage\.js$/, []],
  [/virtual.dist.src.network.stream\.js$/, []],
  [/replica.dist.src.old-data.(convert|format-1)\.js$/, []],
  [/upkeep.entry-loader\.js$/, []],
  [/store.wal.read-entries\.js$/, []],
  [/store.packs.damaged-image\.js$/, []],
  [/store.packs.incoming-checkpoint\.js$/, ["isPreamble"]],
  [/store.packs.(keep-damaged|pack-table|patches)\.js$/, []],
  [/store.wal.salvage\.js$/, ["isSegmentError"]],
  // A run has too few moves to reach a snapshot, so none is ever read or sent.
  [/store.packs.checkpoint\.js$/, []],
  [/upkeep.outgoing-snapshot\.js$/, []],
  [/store.snapshots.read-chunk\.js$/, []],
  [/store.snapshots.incoming-snapshot\.js$/, ["isContentError"]],
  [/sessions.snapshot-part\.js$/, []],
  // Each replica constructs a backlog, but only a member with leases uses it.
  [/replica.dist.src.requests.backlog\.js$/, ["Backlog"]],
  // The playground names the links that it cuts, so it needs no shapes of partitions.
  [/virtual.dist.src.network.shapes\.js$/, []],
];

const WITHOUT_UNUSED: Plugin = {
  name: "without-unused",
  setup: ({ onLoad, onEnd }) => {
    // A module that has moved would otherwise return to the bundle unnoticed.
    const unmatched = new Set(LEFT_OUT.map(([filter]) => filter));
    onEnd(() => ({
      errors: [...unmatched].map((filter) => ({ text: `No module matches ${filter}` })),
    }));
    for (const [filter, questions] of LEFT_OUT) {
      onLoad({ filter }, ({ path }) => {
        unmatched.delete(filter);
        const exported = readFileSync(path, "utf8").matchAll(/^export (?:async )?\S+ (\w+)/gm);
        const body = (name: string): string =>
          questions.includes(name) ? "return false" : `throw new Error("${name} is left out")`;
        const stubs = Array.from(
          exported,
          ([, name = ""]) => `function ${name}() { ${body(name)} }`,
        );
        return { contents: stubs.map((stub) => `export ${stub}`).join("\n") };
      });
    }
  },
};

const shortened = new Map<string, Promise<{ code: string }>>();

/**
 * Shortens names module by module, and not at all in a module with a rule. If the bundler did it,
 * one changed line could shift all names, and the bundles would share nothing.
 */
const SHORT_NAMES: Plugin = {
  name: "short-names",
  setup: ({ onLoad }) => {
    const withRules = RULES.map(({ name }) => compiledFileOf(changeOf(name)));
    onLoad({ filter: /\.js$/ }, async ({ path }) => {
      if (withRules.includes(path)) return undefined;
      const result =
        shortened.get(path) ?? transform(withoutMarks(path), { minifyIdentifiers: true });
      shortened.set(path, result);
      return { contents: (await result).code };
    });
  },
};

/** Only the simulator counts the marks of `sometimes`, and takes the rare paths of `maybe`. */
function withoutMarks(path: string): string {
  return readFileSync(path, "utf8").replaceAll(/\b(sometimes|maybe\?\.)\("[^"]*"\)/g, "void 0");
}

export async function buildWorkers(): Promise<Workers> {
  const shipped = await bundleWorker();
  const patches = RULES.map(async ({ name }): Promise<Patch> => {
    return { ...spliceOf(shipped, await bundleWorker(name)), ...linesOf(name) };
  });
  return { shipped, patches: await Promise.all(patches) };
}

/** With the planted bug of this name, if one is given. */
export async function bundleWorker(bug?: string): Promise<string> {
  const plants = bug === undefined ? [] : [planting(bug)];
  const entry = new URL("../worker.js", import.meta.url);
  return await withAliases(await bundle(entry, [...plants, WITHOUT_UNUSED, SHORT_NAMES]));
}

const LONG_NAME = /(?<![\w$#\\])[A-Za-z]\w{4,}(?![\w$])/g;
const aliases = new Map<string, string>();

/**
 * Shortens the names that modules share, in the same way in all bundles. A word that is gone after
 * full minification names only variables, and no property or text, so it is safe to replace.
 */
async function withAliases(code: string): Promise<string> {
  const minified = await transform(code, { minifyIdentifiers: true, charset: "utf8" });
  const kept = new Set(minified.code.match(LONG_NAME));
  return code.replaceAll(LONG_NAME, (name) => {
    if (kept.has(name)) return name;
    const alias = aliases.get(name) ?? `$$${aliases.size.toString(36)}`;
    aliases.set(name, alias);
    return alias;
  });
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
