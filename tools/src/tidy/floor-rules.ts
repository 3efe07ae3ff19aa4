/** Rules for the floors of the replica and the member, which their READMEs show. */

import { posix } from "node:path";
import type { ProjectFile } from "../project.ts";
import { LAYERS_FILE, layersOf } from "./layers.ts";
import type { Problem, Rule } from "./rule.ts";

type Package = "replica" | "member";

/** A use of a higher floor, named as in the lists of exceptions. */
interface Upward {
  readonly name: string;
  readonly offset: number;
}

const ASSEMBLY = "packages/member/src/create-member.ts";
const UPWARD_IMPORTS_MAX = 10;

export const floorRules: readonly Rule[] = [
  floors("replica"),
  exceptions("replica"),
  floors("member"),
  exceptions("member"),
  memberLinks(),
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
      if (listed.length > UPWARD_IMPORTS_MAX) {
        return [{ offset: 0, message: `lists more than ${UPWARD_IMPORTS_MAX} upward imports` }];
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

function sourcesOf(home: Package): string {
  return `packages/${home}/src/`;
}

function upwardImportsOf(
  { path, text }: ProjectFile,
  home: Package,
  order: readonly string[],
): readonly Upward[] {
  const file = path.slice(sourcesOf(home).length);
  const rankOf = (name: string): number => order.indexOf(name.split("/")[0] ?? "");
  return [...text.matchAll(/\b(?:from |import[ (])"(\.[^"]+)"/g)]
    .map(({ 1: relative = "", index }) => ({ to: posix.join(file, "..", relative), offset: index }))
    .filter(({ to }) => rankOf(to) > rankOf(file))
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
