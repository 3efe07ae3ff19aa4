/** The worlds that `npm run sim` can simulate. */

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { WorldContext } from "./all-command.ts";
import {
  DEPLOYMENTS_ENGINE,
  DISCOVERY_ENGINE,
  LIBRARY_ENGINE,
  SIM_ENGINE,
  STORE_ENGINE,
} from "./engine.ts";

/** A campaign of this many seeds must reach all marks of its world. */
export const MARKS_FROM = 2000;

export interface World extends Pick<WorldContext, "engine" | "regressions" | "recipes"> {
  /** The flag that selects it. */
  readonly flag?: string;
}

const REGRESSIONS = fileURLToPath(new URL("../../regressions", import.meta.url));

export const REPLICAS: World = { engine: SIM_ENGINE, regressions: REGRESSIONS };
export const WORLDS: readonly World[] = [
  REPLICAS,
  world("store", STORE_ENGINE),
  world("library", LIBRARY_ENGINE, [
    "api",
    "billing",
    "careless",
    "disputes",
    "deploys",
    "blocks",
    "history",
    "backlog",
    "links",
    "malformed",
    "minority",
    "mishaps",
    "operators",
    "requests",
    "rollouts",
    "runs",
    "schedules",
    "strangers",
    "versions",
    "waits",
    "workers",
  ]),
  world("deployments", DEPLOYMENTS_ENGINE, ["activation", "scale-down"]),
  world("discovery", DISCOVERY_ENGINE, ["minority"]),
];

function world(flag: string, engine: string, recipes: readonly string[] = []): World {
  return { flag, engine, recipes, regressions: join(REGRESSIONS, flag) };
}
