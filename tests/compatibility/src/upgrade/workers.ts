/** Workers of both releases share one directory, and its member passes between the releases. */

import { join } from "node:path";
import { printLine } from "@holdfast/cli";
import { Application } from "./application.ts";
import { hasNewestFormat } from "./format-switch.ts";
import type { Release } from "./program/records.ts";
import type { Site } from "./steps.ts";

/** How the host ends, and the release of its successor. Each release takes over in both ways. */
const RELOADS: readonly (readonly [NodeJS.Signals, Release])[] = [
  ["SIGTERM", "old"],
  ["SIGTERM", "new"],
  ["SIGKILL", "old"],
  ["SIGKILL", "new"],
  ["SIGTERM", "old"],
  ["SIGTERM", "new"],
];

/** Resolves with what is wrong. */
export async function upgradeWorkers(site: Site): Promise<readonly string[]> {
  const { processes } = site;
  const sharedDir = join(site.dir, "shared");
  const application = new Application(site, {}, { everyEntries: 100 }, { sharedDir });
  const findHost = async (): Promise<string> => {
    for (const name of processes.names) if (await application.ask(name, "hosts")) return name;
    return "";
  };
  const faults: string[] = [];
  await application.progress();
  application.join("new-client", "new");
  await application.progress();
  for (const [at, [signal, release]] of RELOADS.entries()) {
    const [host, successor] = [await findHost(), `worker-${at + 1}`];
    printLine(`  ${successor} starts with the ${release} release, and ${host} gets ${signal}`);
    application.join(successor, release);
    await application.progress();
    await processes.stop(host, signal);
    await application.progress();
    const found = await findHost();
    if (found !== successor) faults.push(`${found} has taken over instead of ${successor}`);
    // One of the two lasting processes was the first host. The checks need both releases.
    if (at === 0) application.join(host, host === "old-client" ? "old" : "new");
    await application.progress();
  }
  // Attempts rotate through the processes. Among three, the same one could always fail.
  await processes.stop(`worker-${RELOADS.length}`, "SIGTERM");
  await application.progress();
  if (hasNewestFormat(sharedDir))
    faults.push("The newest format has begun beside a worker of the old release");
  await processes.stop("old-client", "SIGTERM");
  await processes.until("the newest format begins", () => hasNewestFormat(sharedDir));
  // A worker of the old release can't run the member any more, but can still use it.
  application.join("old-client", "old");
  await application.progress();
  return [...faults, ...(await application.finish())];
}
