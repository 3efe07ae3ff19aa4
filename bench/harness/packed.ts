/** Holdfast as users get it. The packed package starts in a third of the time of a checkout. */

import { execFileSync } from "node:child_process";
import { mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildRelease, WORKING_TREE } from "@holdfast/compatibility";
import { ETCD, etcdVersion } from "./etcd-servers.ts";

/** Packs a built checkout, and installs it in `dir`. Returns the command `holdfast`. */
export function installPacked(dir: string, checkout: string = WORKING_TREE): readonly string[] {
  mkdirSync(dir, { recursive: true });
  const options = { cwd: dir, encoding: "utf8" } as const;
  // The script does nothing if its path leads through a symbolic link.
  const pack = [join(realpathSync(checkout), "tools/dist/src/pack.js"), "packs"];
  const tarballs = execFileSync(process.execPath, pack, options).trim().split("\n");
  writeFileSync(join(dir, "package.json"), `{ "type": "module", "private": true }`);
  const flags = ["--offline", "--no-audit", "--no-fund", "--silent"];
  execFileSync("npm", ["install", ...flags, ...tarballs], options);
  return [process.execPath, join(dir, "node_modules/holdfast/bin/holdfast.js")];
}

/** The names of the servers that are compared: this code, etcd, and the release of `--from`. */
export const SERVERS: readonly string[] = ["holdfast", "etcd", process.env["RELEASE"] ?? ""].filter(
  Boolean,
);

/** The command that starts one of `SERVERS` with the flags of etcd. It may install it in `dir`. */
export async function serverCommand(name: string, dir: string): Promise<readonly string[]> {
  if (name === "etcd") {
    console.log(await etcdVersion());
    return [ETCD];
  }
  return [...(await installVersion(name, join(dir, `installed-${name}`))), "serve"];
}

/** Like `installPacked`, for this code, whose name is `holdfast`, or for a release. */
export async function installVersion(name: string, dir: string): Promise<readonly string[]> {
  const checkout = name === "holdfast" ? WORKING_TREE : await buildRelease(name);
  // A release is built without the tools that pack it.
  const build = ["node_modules/typescript/bin/tsc", "-b", "tools"];
  if (checkout !== WORKING_TREE) execFileSync(process.execPath, build, { cwd: checkout });
  return installPacked(dir, checkout);
}
