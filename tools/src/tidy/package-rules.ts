/** Rules for packages and their dependencies. */

import { posix } from "node:path";
import type { Project, ProjectFile } from "../project.ts";
import type { Problem, Rule } from "./rule.ts";

/** `tools/layers.json`. */
interface Layers {
  /** By npm name: the packages that a package may depend on at run time. */
  readonly mayDependOn: Readonly<Record<string, readonly string[]>>;
  /** Modules of `packages/raft/src`. Each may import only from the layers before its own. */
  readonly raftLayers: readonly (readonly string[])[];
  /** Folders and files of `packages/member/src`. Each may import only from those before it. */
  readonly memberFloors: readonly (readonly string[])[];
  /** The exceptions, as "importer -> imported", with their reasons. */
  readonly memberUpwardImports: Readonly<Record<string, string>>;
}

const CORE = "packages/raft/src/";
const MEMBER = "packages/member/src/";
const UPWARD_IMPORTS_MAX = 10;

function layersOf(project: Project): Layers {
  return JSON.parse(project.find(({ path }) => path === "tools/layers.json")?.text ?? "{}");
}

function isManifest(file: ProjectFile): boolean {
  return /^(packages|tests|learn)\/[^/]+\/package\.json$/.test(file.path);
}

/**
 * `package.json` declares only dependencies that the table allows. Biome checks that imports are
 * declared, and knip that declared dependencies are used.
 */
const packageDependencies: Rule = {
  id: "package-dependencies",
  covers: isManifest,
  check(file, project) {
    const { name, dependencies, peerDependencies } = JSON.parse(file.text);
    const allowed = layersOf(project).mayDependOn[name];
    if (allowed === undefined) {
      return [{ offset: 0, message: `${name} is not in tools/layers.json` }];
    }
    return Object.keys({ ...dependencies, ...peerDependencies })
      .filter((dependency) => !allowed.includes(dependency))
      .map((dependency) => ({ offset: 0, message: `${name} may not depend on ${dependency}` }));
  },
};

const packageTests: Rule = {
  id: "package-tests",
  covers: isManifest,
  check(file, project) {
    const folder = file.path.replace("package.json", "test/");
    const isTested = project.some(
      ({ path }) => path.startsWith(folder) && path.endsWith(".test.ts"),
    );
    return isTested ? [] : [{ offset: 0, message: "the package has no tests" }];
  },
};

const coreLayers: Rule = {
  id: "core-layers",
  covers: ({ path }) => path.startsWith(CORE),
  check({ path, text }, project): readonly Problem[] {
    const { raftLayers } = layersOf(project);
    const layerOf = (module: string) => raftLayers.findIndex((layer) => layer.includes(module));
    const layer = layerOf(path.slice(CORE.length, -".ts".length));
    if (layer === -1) return [{ offset: 0, message: "has no layer in tools/layers.json" }];
    return [...text.matchAll(/\bfrom "\.\/([\w-]+)\.ts"/g)]
      .filter(([, module = ""]) => layerOf(module) >= layer)
      .map(({ 1: module, index }) => ({
        offset: index,
        message: `layer ${layer} may not import ${module} from layer ${layerOf(module ?? "")}`,
      }));
  },
};

/** The imports of a file of the member that point upward, named as in the list of exceptions. */
function upwardImportsOf({ path, text }: ProjectFile, order: readonly string[]) {
  const file = path.slice(MEMBER.length);
  const rankOf = (name: string): number => order.indexOf(name.split("/")[0] ?? "");
  return [...text.matchAll(/\b(?:from |import[ (])"(\.[^"]+)"/g)]
    .map(({ 1: relative = "", index }) => ({ to: posix.join(file, "..", relative), offset: index }))
    .filter(({ to }) => rankOf(to) > rankOf(file))
    .map(({ to, offset }) => ({ name: `${file} -> ${to}`, offset }));
}

const memberFloors: Rule = {
  id: "member-floors",
  covers: ({ path }) => path.startsWith(MEMBER),
  check(file, project): readonly Problem[] {
    const layers = layersOf(project);
    const order = layers.memberFloors.flat();
    if (!order.some((name) => `${file.path}/`.startsWith(`${MEMBER}${name}/`))) {
      return [{ offset: 0, message: "has no floor in tools/layers.json" }];
    }
    return upwardImportsOf(file, order)
      .filter(({ name }) => !layers.memberUpwardImports[name])
      .map(({ name, offset }) => ({
        offset,
        message: `${name} points upward: see packages/member/README.md`,
      }));
  },
};

const memberExceptions: Rule = {
  id: "member-exceptions",
  covers: ({ path }) => path === "tools/layers.json",
  check({ text }, project): readonly Problem[] {
    const layers = layersOf(project);
    const listed = Object.keys(layers.memberUpwardImports);
    if (listed.length > UPWARD_IMPORTS_MAX) {
      return [{ offset: 0, message: `lists more than ${UPWARD_IMPORTS_MAX} upward imports` }];
    }
    const found = project
      .filter(memberFloors.covers)
      .flatMap((file) => upwardImportsOf(file, layers.memberFloors.flat()));
    return listed
      .filter((name) => !found.some((one) => one.name === name))
      .map((name) => ({ offset: text.indexOf(name), message: `${name} is no upward import` }));
  },
};

export const packageRules: readonly Rule[] = [
  packageDependencies,
  packageTests,
  coreLayers,
  memberFloors,
  memberExceptions,
];
