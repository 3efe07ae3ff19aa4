/** `npm run soak`: runs the guide's production example for an hour. */

import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CliError, type Command, printLine, watchForStop, wholeNumber } from "@holdfast/cli";
import { counted, duration } from "../number-text.ts";
import { levelsOf, type Sample } from "../soak/levels.ts";

/** A shorter soak is still warming up in its second half, so its levels are not judged. */
const SECONDS = 3600;
const ROUND_MS = 1000;

export const soak: Command = {
  call: "npm run soak --",
  summary: "Run the production example as three processes, with rolling restarts",
  flags: [
    {
      name: "seconds",
      value: "N",
      help: `Duration (default ${SECONDS}, the least to judge growth)`,
    },
    {
      name: "round-ms",
      value: "MS",
      help: `Interval of the rounds of requests (default ${ROUND_MS})`,
    },
    {
      name: "json",
      value: "FILE",
      help: "Append each sample of heap, descriptors and disk to FILE",
    },
  ],
  examples: ["npm run soak", "npm run soak -- --seconds 7200 --json samples.ndjson"],
  async run(settings) {
    const seconds = wholeNumber(settings, "seconds", { fallback: SECONDS, min: 1, max: 1e6 });
    const roundMs = wholeNumber(settings, "round-ms", { fallback: ROUND_MS, min: 20, max: 10_000 });
    const json = settings.get("json");
    // The other commands of this program start faster without the test kit.
    const { deploy } = await import("../soak/service.ts");
    const { Soak } = await import("../soak/soak.ts");
    const dir = mkdtempSync(join(tmpdir(), "holdfast-soak-"));
    printLine(`Data and logs are in ${dir}, and stay there unless the soak passes`);
    // The members are killed when this process exits, but not when a signal ends it.
    void watchForStop().requested.then(() => process.exit(130));
    const instances = await deploy(dir, roundMs);
    await Promise.all(instances.map((instance) => instance.start()));
    const run = new Soak(instances, seconds * 1000, roundMs);
    const samples: Sample[] = [];
    const counts = (): string =>
      `${counted(run.requests, "request")}, ${counted(run.restarts, "restart")}`;
    setInterval(() => printLine(counts()), 60_000).unref();
    await run.run((sample) => {
      samples.push(sample);
      if (json !== undefined) appendFileSync(json, `${JSON.stringify(sample)}\n`);
    });
    await Promise.all(instances.map((instance) => instance.kill()));
    const risen = (seconds < SECONDS ? [] : instances).flatMap(({ id }) => {
      const levels = levelsOf(samples.filter((sample) => sample.id === id));
      printLine(
        `Member ${id}, third to last quarter: ${levels.map(({ text }) => text).join(", ")}`,
      );
      return levels.filter(({ isLevel }) => !isLevel).map(({ text }) => `member ${id}, ${text}`);
    });
    if (risen.length > 0) throw new CliError(`Not level: ${risen.join("; ")}`);
    printLine(`${duration(seconds * 1000)}: ${counts()}, none failed`);
    rmSync(dir, { recursive: true });
    return 0;
  },
};
