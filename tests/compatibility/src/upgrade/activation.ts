/**
 * A new version of the application's machine waits for its activation, although only one member has
 * the option. The others run the old release, and one of them leads.
 */

import { printLine } from "@holdfast/cli";
import { freeMembers } from "@holdfast/testkit";
import { Application } from "./application.ts";
import type { Release } from "./program/records.ts";
import { IDS, type Site } from "./steps.ts";

/** Resolves with what is wrong. */
export async function upgradeWithActivation(site: Site): Promise<readonly string[]> {
  const snapshot = { everyEntries: 100, trailingEntries: 0 };
  const application = new Application(site, await freeMembers(3), snapshot, { isLight: true });
  const faults: string[] = [];
  let expected = 1;
  const step = async (text: string, action: () => unknown): Promise<void> => {
    printLine(`  ${text}`);
    await action();
    await application.progress();
    for (const name of site.processes.names) {
      const version = await application.ask(name, "version");
      if (version !== expected) faults.push(`After "${text}", ${name} sees version ${version}`);
    }
  };
  const restart = (id: number, release: Release, version: number): Promise<void> =>
    step(`member ${id}: the ${release} release, with version ${version}`, async () => {
      await site.processes.stop(`member-${id}`, id === 2 ? "SIGKILL" : "SIGTERM");
      application.start(id, release, version);
    });

  await step("three members of the old release, two of them with version 2", () =>
    IDS.map((id) => application.start(id, "old", id === 1 ? 1 : 2)),
  );
  await restart(1, "new", 2);
  await step("member 3 leads", () => application.lead(3));
  // Both the application and Holdfast go back.
  await restart(1, "old", 1);
  await restart(1, "new", 2);
  await step("member 1 activates version 2", async () => {
    const outcome = await application.ask("member-1", "activate");
    if (outcome !== "done") faults.push(`The activation has failed: ${outcome}`);
    expected = 2;
  });
  for (const id of [2, 3]) await restart(id, "new", 2);
  return [...faults, ...(await application.finish())];
}
