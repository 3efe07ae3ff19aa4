/** `npm run netns`: real servers in network namespaces, with faults of the network, under load. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import {
  CliError,
  type Command,
  printError,
  UsageError,
  watchForStop,
  wholeNumber,
} from "@holdfast/cli";
import { isolated, whyNoNamespaces } from "@holdfast/testkit";
import type { RunRequest } from "../netns/run.ts";

const PROGRAM = fileURLToPath(import.meta.resolve("@holdfast/cli/main"));
const PAUSE_MS_MAX = 5000;
const EXIT_STOPPED = 130;

export const netns: Command = {
  call: "npm run netns --",
  summary: "Run real servers in network namespaces, and break the network between them",
  flags: [
    { name: "short", help: "Only a few events, less than a minute" },
    { name: "http", help: "Use the JSON gateway instead of gRPC, without watches and leases" },
    {
      name: "application",
      help: "Run members and clients of an application, with locks; also kill and stop them",
    },
    { name: "rounds", value: "N", help: "How often the application has all faults (default 1)" },
    {
      name: "pause-ms-max",
      value: "MS",
      help: `Fail after a longer time without an acknowledged write (default ${PAUSE_MS_MAX})`,
    },
    {
      name: "upgrade-from",
      value: "DIR",
      help: "Begin with the release in this checkout, which must be built; then upgrade",
    },
  ],
  examples: [
    "npm run netns",
    "npm run netns -- --application --rounds=10",
    "npm run netns -- --upgrade-from ../holdfast-0.1",
  ],
  async run(settings) {
    const pauseMsMax = wholeNumber(settings, "pause-ms-max", {
      fallback: PAUSE_MS_MAX,
      min: 1,
      max: 3_600_000,
    });
    const refusal = whyNoNamespaces();
    if (refusal !== undefined) throw new CliError(refusal);
    const releases = releasesFor(settings.get("upgrade-from"));
    const rounds = wholeNumber(settings, "rounds", { fallback: 1, min: 1, max: 10_000 });
    const applicationRounds = settings.has("application") ? rounds : undefined;
    const isShort = settings.has("short");
    // An older release may not have gRPC.
    const isHttp = settings.has("http") || settings.has("upgrade-from");
    return await runInside({ isShort, isHttp, applicationRounds, pauseMsMax, ...releases });
  },
};

function releasesFor(older: string | undefined): Pick<RunRequest, "oldRelease" | "newRelease"> {
  if (older === undefined) {
    const newer = new URL("../netns/newer-release.js", import.meta.url).href;
    return { oldRelease: [PROGRAM], newRelease: [`--import=${newer}`, PROGRAM] };
  }
  const program = resolve(older, "packages/cli/dist/src/main.js");
  if (!existsSync(program)) throw new UsageError(`--upgrade-from has no built release: ${program}`);
  return { oldRelease: [program], newRelease: [PROGRAM] };
}

async function runInside(request: Omit<RunRequest, "dir">): Promise<number> {
  const dir = mkdtempSync(join(tmpdir(), "holdfast-netns-"));
  const program = fileURLToPath(new URL("../netns/run.js", import.meta.url));
  const [file = "", ...args] = [...isolated(), process.execPath, program];
  const child = spawn(file, [...args, JSON.stringify({ ...request, dir })], {
    stdio: ["pipe", "inherit", "inherit"],
  });
  const stop = watchForStop();
  // The kernel then ends everything inside.
  void stop.requested.then(() => child.kill("SIGKILL"));
  const [code] = (await once(child, "exit")) as [number | null];
  stop.dispose();
  const isKept = code !== 0 && code !== null;
  if (isKept) printError(`Data and output of the servers: ${dir}`);
  // The last processes may still be ending.
  else rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  return code ?? EXIT_STOPPED;
}
