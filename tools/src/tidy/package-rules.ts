/** Rules for packages and their dependencies. */

import type { ProjectFile } from "../project.ts";
import { layersOf } from "./layers.ts";
import type { Problem, Rule } from "./rule.ts";

const CORE = "packages/raft/src/";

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

export const packageRules: readonly Rule[] = [packageDependencies, packageTests, coreLayers];
