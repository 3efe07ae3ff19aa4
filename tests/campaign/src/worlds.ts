/** The worlds that `npm run sim` can simulate. */

import type { WorldContext } from "./all-command.ts";
import {
  DEPLOYMENTS_ENGINE,
  DISCOVERY_ENGINE,
  LIBRARY_ENGINE,
  SIM_ENGINE,
  STORE_ENGINE,
} from "./engine.ts";
import {
  DEPLOYMENTS_SEEDS_FILE,
  DISCOVERY_SEEDS_FILE,
  LIBRARY_SEEDS_FILE,
  SEEDS_FILE,
  STORE_SEEDS_FILE,
} from "./seeds-file.ts";

/** A campaign of this many seeds must reach all marks of its world. */
export const MARKS_FROM = 2000;

export interface World extends Pick<WorldContext, "engine" | "seedsFile" | "recipes"> {
  /** The flag that selects it. */
  readonly flag?: string;
}

export const REPLICAS: World = { engine: SIM_ENGINE, seedsFile: SEEDS_FILE };
export const WORLDS: readonly World[] = [
  REPLICAS,
  { flag: "store", engine: STORE_ENGINE, seedsFile: STORE_SEEDS_FILE },
  {
    flag: "library",
    engine: LIBRARY_ENGINE,
    seedsFile: LIBRARY_SEEDS_FILE,
    recipes: [
      "api",
      "deploys",
      "malformed",
      "mishaps",
      "operators",
      "requests",
      "runs",
      "schedules",
      "versions",
      "waits",
    ],
  },
  {
    flag: "deployments",
    engine: DEPLOYMENTS_ENGINE,
    seedsFile: DEPLOYMENTS_SEEDS_FILE,
    recipes: ["activation"],
  },
  { flag: "discovery", engine: DISCOVERY_ENGINE, seedsFile: DISCOVERY_SEEDS_FILE },
];
