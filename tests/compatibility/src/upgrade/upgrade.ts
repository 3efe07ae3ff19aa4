/** `npm run upgrade`: rolling upgrades from a released commit to the working tree, under load. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  CliError,
  type Command,
  printError,
  printLine,
  UsageError,
  watchForStop,
} from "@holdfast/cli";
import { ProgramGroup, TEST_SECRET } from "@holdfast/testkit";
import { buildRelease, PREVIOUS_RELEASE, WORKING_TREE } from "../checkout.ts";
import { upgradeWithActivation } from "./activation.ts";
import { upgradeApplication } from "./application.ts";
import { upgradeDiffering } from "./differences.ts";
import { moveToDiscovery, upgradeReplicas } from "./discovery.ts";
import { checkNoWayBack } from "./format-switch.ts";
import { refuseOldProcesses } from "./refusals.ts";
import { upgradeRestored } from "./restored.ts";
import { closeOneHost, closeThreeHosts } from "./secret.ts";
import { upgradeServers } from "./server.ts";
import type { Site } from "./steps.ts";
import { upgradeWorkers } from "./workers.ts";

type Run = (site: Site) => Promise<readonly string[]>;

const FAULTS_SHOWN = 10;

export const RUNS: ReadonlyMap<string, Run> = new Map<string, Run>([
  // Every restart replays the whole log.
  ["log", (site) => upgradeApplication(site, { everyEntries: 0, everyBytes: 0 })],
  // Every member that was down needs a snapshot from the leader.
  ["snapshots", (site) => upgradeApplication(site, { everyEntries: 100, trailingEntries: 0 })],
  ["activation", upgradeWithActivation],
  ["differences", upgradeDiffering],
  ["server", upgradeServers],
  ["packs", (site) => upgradeServers(site, { isLarge: true })],
  ["discovery", moveToDiscovery],
  ["replicas", upgradeReplicas],
  ["restored", upgradeRestored],
  ["workers", upgradeWorkers],
  ["secret", closeThreeHosts],
  ["pm2", closeOneHost],
  ["refusals", refuseOldProcesses],
]);

export const upgrade: Command = {
  call: "npm run upgrade --",
  summary: "Build a release, and upgrade three of its processes to this code, under load",
  flags: [
    {
      name: "from",
      value: "VERSION",
      help: `The release or commit to begin with (default: ${PREVIOUS_RELEASE})`,
    },
    { name: "only", value: "RUN", help: `One of ${[...RUNS.keys()].join(", ")} (default: all)` },
  ],
  examples: ["npm run upgrade -- --only workers"],
  async run(settings) {
    const from = settings.get("from") ?? PREVIOUS_RELEASE;
    const runs = [...RUNS].filter(([name]) => name === (settings.get("only") ?? name));
    if (runs.length === 0) throw new UsageError(`--only is one of ${[...RUNS.keys()].join(", ")}`);
    const checkouts = { old: await buildRelease(from), new: WORKING_TREE };
    for (const [name, run] of runs) {
      printLine(`${name}:`);
      // Members with addresses need a secret. One host needs no setting.
      if (name === "workers") delete process.env["HOLDFAST_SECRET"];
      else process.env["HOLDFAST_SECRET"] = TEST_SECRET;
      await runInScratch(run, checkouts);
    }
    printLine(`The upgrade from ${from} has kept all promises`);
    return 0;
  },
};

async function runInScratch(run: Run, checkouts: Site["checkouts"]): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-upgrade-"));
  const processes = new ProgramGroup(dir);
  const stop = watchForStop();
  try {
    const stopped = stop.requested.then(() => ["Stopped by a signal"]);
    const site = { dir, checkouts, processes };
    const faults = [...(await Promise.race([run(site), stopped]))];
    await processes.killAll();
    // The next check starts a server of the old release, which needs a secret to get that far.
    process.env["HOLDFAST_SECRET"] = TEST_SECRET;
    if (faults.length === 0) faults.push(...(await checkNoWayBack(site)));
    for (const fault of faults.slice(0, FAULTS_SHOWN)) printError(fault);
    if (faults.length > 0) throw new CliError("The upgrade has failed");
  } catch (error) {
    printError(`Data and output of the processes: ${dir}`);
    throw error;
  } finally {
    stop.dispose();
    await processes.killAll();
  }
  rmSync(dir, { recursive: true });
}
