/** `npm run sim`: simulates many clusters, or replays or shrinks one run. */

import { randomInt } from "node:crypto";
import { availableParallelism } from "node:os";
import {
  CliError,
  type Command,
  type Settings,
  UsageError,
  watchForStop,
} from "@holdfast/cli/internal";
import { bugsCommand } from "../bugs/bugs-command.ts";
import { campaignCommand } from "../campaign-command.ts";
import type { CommandContext } from "../command-context.ts";
import {
  DEPLOYMENTS_ENGINE,
  DISCOVERY_ENGINE,
  LIBRARY_ENGINE,
  SIM_ENGINE,
  STORE_ENGINE,
} from "../engine.ts";
import { heapCommand } from "../library/heap.ts";
import { replay } from "../replay-command.ts";
import {
  DEPLOYMENTS_SEEDS_FILE,
  DISCOVERY_SEEDS_FILE,
  LIBRARY_SEEDS_FILE,
  SEEDS_FILE,
  STORE_SEEDS_FILE,
} from "../seeds-file.ts";
import { shrinkCommand } from "../shrink-command.ts";
import { SIM_FLAGS, type SimRequest, simRequest } from "./sim-options.ts";

export const sim: Command = {
  call: "npm run sim --",
  summary: "Simulate clusters under faults, replay a run, or shrink a failing one",
  flags: SIM_FLAGS,
  examples: [
    "npm run sim -- --seeds 1000",
    "npm run sim -- --time 300 --nodes 5 --faults crash,partition",
    "npm run sim -- --seed 42 --trace 42.ndjson",
    "npm run sim -- --seed 42 --shrink",
    "npm run sim -- --store --seeds 1000",
    "npm run sim -- --library --seeds 1000",
    "npm run sim -- --bugs",
  ],
  async run(settings) {
    const defaults = { seed: randomInt(2 ** 31), cores: availableParallelism() };
    const request = simRequest(settings, defaults);
    const stopped = new AbortController();
    // The other commands have nothing to finish, so a signal may just end the process.
    const isLong = request.kind === "campaign" || request.kind === "shrink";
    const stop = isLong ? watchForStop() : undefined;
    void stop?.requested.then(() => stopped.abort());
    try {
      return await carryOut(request, context(stopped.signal, settings));
    } catch (error) {
      throw explained(error);
    } finally {
      stop?.dispose();
    }
  },
};

async function carryOut(request: SimRequest, around: CommandContext): Promise<number> {
  switch (request.kind) {
    case "campaign":
      return await campaignCommand(request, around);
    case "replay":
      return await replay(request, around);
    case "shrink":
      return await shrinkCommand(request, around);
    case "heap":
      return await heapCommand(request.calls, around.write);
    default:
      return await bugsCommand(request, around.write);
  }
}

function context(signal: AbortSignal, settings: Settings): CommandContext {
  return {
    write: (text) => {
      process.stdout.write(text);
    },
    screen: {
      isTerminal: process.stderr.isTTY === true,
      width: process.stderr.columns ?? 100,
      write: (text) => {
        process.stderr.write(text);
      },
    },
    ...workloadOf(settings),
    signal,
  };
}

function workloadOf(settings: Settings): Pick<CommandContext, "engine" | "seedsFile" | "command"> {
  if (settings.has("store")) {
    return { engine: STORE_ENGINE, seedsFile: STORE_SEEDS_FILE, command: `${sim.call} --store` };
  }
  if (settings.has("library")) {
    const command = `${sim.call} --library`;
    return { engine: LIBRARY_ENGINE, seedsFile: LIBRARY_SEEDS_FILE, command };
  }
  if (settings.has("deployments")) {
    const command = `${sim.call} --deployments`;
    return { engine: DEPLOYMENTS_ENGINE, seedsFile: DEPLOYMENTS_SEEDS_FILE, command };
  }
  if (settings.has("discovery")) {
    const command = `${sim.call} --discovery`;
    return { engine: DISCOVERY_ENGINE, seedsFile: DISCOVERY_SEEDS_FILE, command };
  }
  return { engine: SIM_ENGINE, seedsFile: SEEDS_FILE, command: sim.call };
}

/** Converts errors that the user can fix. Any other error is a bug and keeps its stack. */
function explained(error: unknown): unknown {
  if (!(error instanceof Error && "code" in error)) return error;
  const { code } = error;
  if (["SIM_PLAN", "RAFT_CONFIG", "CAMPAIGN_UNKNOWN_BUG"].includes(String(code))) {
    return new UsageError(error.message, { cause: error });
  }
  const isOfFile = ["ENOENT", "EACCES", "EISDIR", "ENOSPC"].includes(String(code));
  return isOfFile ? new CliError(error.message, { cause: error }) : error;
}
