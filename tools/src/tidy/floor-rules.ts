/** Rules for the floors of the four large packages, which their READMEs show. */

import { posix } from "node:path";
import type { ProjectFile } from "../project.ts";
import { LAYERS_FILE, layersOf } from "./layers.ts";
import type { Problem, Rule } from "./rule.ts";

type Package = "replica" | "library" | "member" | "node";

/** A use of a higher floor, named as in the lists of exceptions. */
interface Upward {
  readonly name: string;
  readonly offset: number;
}

const ASSEMBLY = "packages/member/src/create-member.ts";
/** The most exceptions that each package may list. */
const UPWARD_IMPORTS_MAX: Readonly<Record<Package, number>> = {
  replica: 10,
  library: 4,
  member: 10,
  node: 4,
};

export const floorRules: readonly Rule[] = [
  floors("replica"),
  exceptions("replica"),
  replicaLinks(),
  floors("library"),
  exceptions("library"),
  floors("member"),
  exceptions("member"),
  memberLinks(),
  floors("node"),
  exceptions("node"),
];

function floors(home: Package): Rule {
  const src = sourcesOf(home);
  return {
    id: `${home}-floors`,
    covers: ({ path }) => path.startsWith(src),
    check(file, project): readonly Problem[] {
      const layers = layersOf(project);
      const order = layers[`${home}Floors`].flat();
      if (!order.some((name) => `${file.path}/`.startsWith(`${src}${name}/`))) {
        return [{ offset: 0, message: `has no floor in ${LAYERS_FILE}` }];
      }
      return upwardImportsOf(file, home, order)
        .filter(({ name }) => !layers[`${home}UpwardImports`][name])
        .map(({ name, offset }) => ({
          offset,
          message: `${name} points upward: see packages/${home}/README.md`,
        }));
    },
  };
}

function exceptions(home: Package): Rule {
  return {
    id: `${home}-exceptions`,
    covers: ({ path }) => path === LAYERS_FILE,
    check({ text }, project): readonly Problem[] {
      const layers = layersOf(project);
      const listed = Object.keys(layers[`${home}UpwardImports`]);
      const max = UPWARD_IMPORTS_MAX[home];
      if (listed.length > max) {
        return [{ offset: 0, message: `lists more than ${max} upward imports` }];
      }
      const found = project
        .filter(({ path }) => path.startsWith(sourcesOf(home)))
        .flatMap((file) => upwardImportsOf(file, home, layers[`${home}Floors`].flat()));
      return listed
        .filter((name) => !found.some((one) => one.name === name))
        .map((name) => ({ offset: text.indexOf(name), message: `${name} is no upward import` }));
    },
  };
}

/** A lower floor that is handed a higher one depends on it, although no import shows that. */
function memberLinks(): Rule {
  return {
    id: "member-links",
    covers: ({ path }) => path === ASSEMBLY,
    check({ text }, project): readonly Problem[] {
      const listed = Object.entries(layersOf(project).memberUpwardLinks)
        .filter(([, reason]) => reason !== "")
        .map(([link]) => link.replace(/ -> .*/, ""));
      const found = upwardLinksIn(text);
      const unlisted = found
        .filter(({ name }) => !listed.includes(name))
        .map(({ name, offset }) => ({ offset, message: `${name} is not in ${LAYERS_FILE}` }));
      const gone = listed
        .filter((name) => !found.some((one) => one.name === name))
        .map((name) => ({ offset: 0, message: `${LAYERS_FILE} lists ${name}, which is gone` }));
      return [...unlisted, ...gone];
    },
  };
}

/** Like `memberLinks`, but any file of the replica may install a callback in a lower floor. */
function replicaLinks(): Rule {
  const src = sourcesOf("replica");
  return {
    id: "replica-links",
    covers: ({ path }) => path === LAYERS_FILE,
    check({ text }, project): readonly Problem[] {
      const { replicaFloors, replicaUpwardLinks } = layersOf(project);
      const sources = project
        .filter(({ path }) => path.startsWith(src))
        .map((file) => ({ path: file.path.slice(src.length), text: file.text }));
      const found = installedCallbacks(sources, replicaFloors.flat());
      const unlisted = [...found]
        .filter((name) => !replicaUpwardLinks[name])
        .map((name) => ({ offset: 0, message: `lacks the upward callback ${name}` }));
      const gone = Object.keys(replicaUpwardLinks)
        .filter((name) => !found.has(name))
        .map((name) => ({ offset: text.indexOf(name), message: `lists ${name}, which is gone` }));
      return [...unlisted, ...gone];
    },
  };
}

/** The callbacks that these files install in a lower floor, as "receiver -> installing file". */
function installedCallbacks(
  sources: readonly ProjectFile[],
  order: readonly string[],
): Set<string> {
  const slots = sources.flatMap(({ path, text }) =>
    callbackSlotsIn(text).map((use) => ({ use, rank: rankIn(order, path) })),
  );
  return new Set(
    sources.flatMap(({ path, text }) =>
      [...text.matchAll(/(\w+)\.((\w+)(?: = |\())/g)]
        .filter(({ 1: receiver }) => receiver !== "this")
        .filter(({ 2: use }) =>
          slots.some((one) => one.use === use && one.rank < rankIn(order, path)),
        )
        .map(({ 1: receiver, 3: slot }) => `${receiver}.${slot} -> ${path}`),
    ),
  );
}

/**
 * Finds the places where a class accepts a callback after its construction. Those are its writable
 * fields for a function or for an interface with methods, and its methods that store a function.
 * Returns the text with which each use begins, such as `onSave = ` or `economize(`.
 */
function callbackSlotsIn(text: string): readonly string[] {
  const interfaces = [...text.matchAll(/\binterface (\w+)[^{]*\{\n(.*?)^\}/gms)]
    .filter(({ 2: body = "" }) => /^ {2}\w+\(|=>/m.test(body))
    .map(({ 1: name }) => `\\b${name}\\b`);
  const fields = new RegExp(
    `^ {2}(\\w+)\\??: .*(?:${["=>", ...interfaces].join("|")}).*(?<!,)$`,
    "gm",
  );
  const setters = /^ {2}(\w+)\((\w+): .*=>.*\{\n +this\.#?\w+ = \2;/gm;
  return [
    ...Array.from(text.matchAll(fields), ({ 1: name }) => `${name} = `),
    ...Array.from(text.matchAll(setters), ({ 1: name }) => `${name}(`),
  ];
}

/** The place of a file among the floors, by its path below `src`. */
function rankIn(order: readonly string[], file: string): number {
  return order.indexOf(file.split("/")[0] ?? "");
}

function sourcesOf(home: Package): string {
  return `packages/${home}/src/`;
}

function upwardImportsOf(
  { path, text }: ProjectFile,
  home: Package,
  order: readonly string[],
): readonly Upward[] {
  const file = path.slice(sourcesOf(home).length);
  return [...text.matchAll(/\b(?:from |import[ (])"(\.[^"]+)"/g)]
    .map(({ 1: relative = "", index }) => ({ to: posix.join(file, "..", relative), offset: index }))
    .filter(({ to }) => rankIn(order, to) > rankIn(order, file))
    .map(({ to, offset }) => ({ name: `${file} -> ${to}`, offset }));
}

/** The fields that the assembly sets on finished parts, or passes to their `attach`. */
function upwardLinksIn(text: string): readonly Upward[] {
  const assigned = [...text.matchAll(/^ +(\w+\.\w+) = /gm)].map(({ 1: name = "", index }) => ({
    name,
    offset: index,
  }));
  const calls = [...text.matchAll(/^( +)(\w+\.attach)\(\{\n(.*?)^\1\}\);/gms)];
  const attached = calls.flatMap(({ 1: indent, 2: call, 3: fields = "", index }) =>
    [...fields.matchAll(new RegExp(`^${indent} {2}(\\w+)`, "gm"))]
      // The replica is in a package below all floors.
      .filter(([, field]) => field !== "replica")
      .map(([, field]) => ({ name: `${call}.${field}`, offset: index })),
  );
  return [...assigned, ...attached];
}
