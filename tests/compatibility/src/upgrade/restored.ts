/**
 * The release restores a backup, and the cluster that grows from it is upgraded. The release must
 * then refuse a backup of that cluster.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { freeMembers } from "@holdfast/testkit";
import { outputOf } from "../checkout.ts";
import { checkRefusal } from "./format-switch.ts";
import { PROGRAM, Servers, upgradeUnderLoad } from "./server.ts";
import type { Site } from "./steps.ts";

/** Resolves with what is wrong. */
export async function upgradeRestored(site: Site): Promise<readonly string[]> {
  const { checkouts, processes } = site;
  const addresses = await freeMembers(6);
  const dir = join(site.dir, "member-1");
  const [oldFile, newFile] = [join(site.dir, "old.snap"), join(site.dir, "new.snap")];
  const flags = [
    "--id=1",
    `--dir=${dir}`,
    `--peers=1=${addresses[1]}`,
    "--client=http://127.0.0.1:0",
  ];
  const serve = [process.execPath, join(checkouts.old, PROGRAM), "serve", ...flags];
  const peer = `--peer=${addresses[1]}`;
  await processes.start("lost", serve).prints(/listens for clients/);
  await outputOf(checkouts.new, PROGRAM, "snapshot", "save", oldFile, peer);
  await processes.stop("lost");
  rmSync(dir, { recursive: true });
  await outputOf(checkouts.old, PROGRAM, "snapshot", "restore", oldFile, dir);

  const faults = await upgradeUnderLoad(new RestoredServers(site, addresses, false), site);
  await outputOf(checkouts.new, PROGRAM, "snapshot", "save", newFile, peer);
  const restore = ["snapshot", "restore", newFile];
  await outputOf(checkouts.new, PROGRAM, ...restore, join(site.dir, "restored"));
  return [...faults, ...(await checkRefusal(site, ...restore, join(site.dir, "refused")))];
}

class RestoredServers extends Servers {
  override readonly isBrief = true;
}
