/** Installs the programs that are missing. */

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, realpathSync, renameSync, rmSync } from "node:fs";
import { machine } from "node:os";
import { dirname, join } from "node:path";
import { CliError, printLine } from "@holdfast/cli";
import { WORKING_TREE } from "../checkout.ts";
import type { Scene } from "./scene.ts";

const KUBERNETES = "kubernetes-server=1.34";

/** Packs a built checkout into a folder of the scene, and returns the path of its `holdfast`. */
export async function packedProduct(
  scene: Scene,
  checkout: string = WORKING_TREE,
  folder = "packs",
): Promise<string> {
  // The script does nothing if its path leads through a symbolic link.
  const pack = join(realpathSync(checkout), "tools/dist/src/pack.js");
  // A release is built without the tools that pack it.
  const build = ["node_modules/typescript/bin/tsc", "-b", "tools"];
  if (!existsSync(pack)) install(process.execPath, build, checkout);
  const { isOk, stdout, output } = await scene.run(process.execPath, [pack, folder]);
  if (!isOk) throw new CliError(`Packing has failed: ${output}`);
  return stdout.slice(0, stdout.indexOf("\n"));
}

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

/**
 * Unpacks a package and the missing ones that it depends on, because installing it would start a
 * service. Returns the command for one of its programs, such as `usr/sbin/nginx`.
 */
export function unpackDebian(name: string, program: string): string[] {
  const home = join(WORKING_TREE, "dist", name);
  if (!existsSync(home)) {
    const partial = `${home}.partial`;
    rmSync(partial, { recursive: true, force: true });
    mkdirSync(partial, { recursive: true });
    spawnSync("apt-get", ["update"]);
    const plan = spawnSync("apt-get", ["install", "-s", "--no-install-recommends", name]);
    const missing = String(plan.stdout).match(/(?<=^Inst )\S+/gm) ?? [];
    install("apt-get", ["download", ...new Set([name, ...missing])], partial);
    for (const file of readdirSync(partial)) install("dpkg", ["-x", file, "."], partial);
    renameSync(partial, home);
  }
  const folders = ["usr/lib", `usr/lib/${machine()}-linux-gnu`].map((one) => join(home, one));
  return ["env", `LD_LIBRARY_PATH=${folders.join(":")}`, join(home, program)];
}

/** Returns the path of a program of the package, which may have a version: `traefik=3`. */
export function installConda(name: string, program: string): string {
  const home = join(WORKING_TREE, "dist", name.replace(/=.*/, ""));
  const path = join(home, "bin", program);
  if (existsSync(path)) return path;
  install("micromamba", ["create", "-y", "-p", home, "-c", "conda-forge", name]);
  return path;
}

/** Returns the folder with its programs. `KUBERNETES_BIN` names one that exists already. */
export function installKubernetes(): string {
  return process.env["KUBERNETES_BIN"] ?? dirname(installConda(KUBERNETES, "kube-apiserver"));
}

/** Returns its path. It may be in `KUBERNETES_BIN` too. */
export function installKubectl(): string {
  const given = join(installKubernetes(), "kubectl");
  return existsSync(given)
    ? given
    : installConda(KUBERNETES.replace("server", "client"), "kubectl");
}

function install(program: string, args: readonly string[], cwd?: string): void {
  const line = [program, ...args].join(" ");
  printLine(line);
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const { status, stderr, error } = spawnSync(program, args, { cwd, env, encoding: "utf8" });
  if (status === 0) return;
  const reason = error?.message ?? stderr.trim().split("\n").at(-1);
  throw new CliError(`This has failed (${reason}), so run it yourself: ${line}`);
}
