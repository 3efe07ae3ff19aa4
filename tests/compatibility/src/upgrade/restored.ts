/** The working tree restores a backup on one member, and members of the release join that one. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { printLine } from "@holdfast/cli";
import { freeMembers, Program } from "@holdfast/testkit";
import { outputOf } from "../checkout.ts";
import type { Release } from "./program/records.ts";
import { PROGRAM, Servers, upgradeUnderLoad } from "./server.ts";
import { isBefore, type Site } from "./steps.ts";

const SERVES = /listens for clients/;

/** Resolves with what is wrong. */
export async function upgradeRestored(site: Site): Promise<readonly string[]> {
  const { checkouts, processes } = site;
  const addresses = await freeMembers(6);
  const [dir, file] = [join(site.dir, "member-1"), join(site.dir, "backup.snap")];
  const flags = ["--id=1", `--dir=${dir}`, `--peers=1=${addresses[1]}`, "--client=127.0.0.1:0"];
  const serve = (release: Release) => [join(checkouts[release], PROGRAM), "serve", ...flags];
  await processes.start("lost", [process.execPath, ...serve("old")]).prints(SERVES);
  await outputOf(checkouts.old, PROGRAM, "snapshot", "save", file, `--peer=${addresses[1]}`);
  await processes.stop("lost");
  rmSync(dir, { recursive: true });
  await outputOf(checkouts.new, PROGRAM, "snapshot", "restore", file, dir);

  const old = new Program([process.execPath, ...serve("old")]);
  await processes.until(
    "the release ends or serves",
    () => old.hasExited || SERVES.test(old.stdout),
  );
  await old.kill();
  const expected = isBefore("0.5", site) ? /identity\.dat has format version 4/ : SERVES;
  if (!expected.test(old.output)) {
    return [`On a restored directory, the release doesn't print ${expected}: ${old.output}`];
  }
  if (isBefore("0.3", site)) {
    printLine("  skipped: this release can't join a cluster that a later one has restored");
    return [];
  }
  return await upgradeUnderLoad(new RestoredServers(site, addresses, false), site);
}

class RestoredServers extends Servers {
  override readonly isBrief = true;

  override start(id: number, release: Release): void {
    super.start(id, id === 1 ? "new" : release);
  }
}
