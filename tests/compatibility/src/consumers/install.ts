/** Installs the programs that are missing. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { CliError, printLine } from "@holdfast/cli/internal";
import { WORKING_TREE } from "../checkout.ts";

const KUBERNETES = "kubernetes-server=1.34";

/** Throws `CliError` with the command to run if it can't. */
export function installDebian(packages: readonly string[]): void {
  const missing = [...new Set(packages)].filter((name) => {
    const { stdout } = spawnSync("dpkg-query", ["-W", `-f=$\{db:Status-Status}`, name]);
    return String(stdout) !== "installed";
  });
  if (missing.length === 0) return;
  spawnSync("apt-get", ["update"]);
  install("apt-get", ["install", "-y", "--no-install-recommends", ...missing]);
}

/** Returns the folder with its programs. `KUBERNETES_BIN` names one that exists already. */
export function installKubernetes(): string {
  const home = join(WORKING_TREE, "dist/kubernetes");
  const bin = process.env["KUBERNETES_BIN"] ?? join(home, "bin");
  if (existsSync(join(bin, "kube-apiserver"))) return bin;
  install("micromamba", ["create", "-y", "-p", home, "-c", "conda-forge", KUBERNETES]);
  return join(home, "bin");
}

function install(program: string, args: readonly string[]): void {
  const line = [program, ...args].join(" ");
  printLine(line);
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const { status, stderr, error } = spawnSync(program, args, { env, encoding: "utf8" });
  if (status === 0) return;
  const reason = error?.message ?? stderr.trim().split("\n").at(-1);
  throw new CliError(`This has failed (${reason}), so run it yourself: ${line}`);
}
