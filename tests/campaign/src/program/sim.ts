/** `npm run sim`: simulates many clusters, or replays or shrinks one run. */

import { randomInt } from "node:crypto";
import { availableParallelism } from "node:os";
import { CliError, type Command, UsageError, watchForStop } from "@holdfast/cli";
import { allCommand, type WorldContext } from "../all-command.ts";
import { bugsCommand } from "../bugs/bugs-command.ts";
import { campaignCommand } from "../campaign-command.ts";
import type { CommandContext } from "../command-context.ts";
import { replay } from "../replay-command.ts";
import { shrinkCommand } from "../shrink-command.ts";
import { REPLICAS, WORLDS, type World } from "../worlds.ts";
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
    "npm run sim -- --all --time 3600 --remember",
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
      const chosen = WORLDS.find(({ flag }) => flag !== undefined && settings.has(flag));
      const around = context(stopped.signal, chosen ?? REPLICAS);
      if (request.kind !== "campaign" || !settings.has("all"))
        return await carryOut(request, around);
      const worlds = WORLDS.map((world) => context(stopped.signal, world));
      return await allCommand(request, worlds, around.write);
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
      return await (await import("../library/heap.ts")).heapCommand(request.calls, around.write);
    default:
      return await bugsCommand(request, around.write);
  }
}

function context(signal: AbortSignal, { flag, ...world }: World): WorldContext {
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
    ...world,
    command: flag === undefined ? sim.call : `${sim.call} --${flag}`,
    signal,
  };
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
