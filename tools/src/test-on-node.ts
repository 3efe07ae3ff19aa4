/**
 * `npm run test:on -- VERSION`: installs that version of Node in `dist/nodes`, and runs `npm test`
 * on it. A version such as `24` means the newest one that the source has.
 *
 * There are two sources, because their builds behave differently: npm has the builds of nodejs.org,
 * and conda-forge links Node to its own nghttp2 and OpenSSL.
 */

import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";

const ROOT = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");
const USAGE = "Usage: npm run test:on -- VERSION [conda-forge | npm], such as 24 or 24.16.0 npm";

/** Each installs a version in `home`, and returns the folder that has the program. */
const SOURCES = new Map<string, (version: string, home: string) => string>([
  ["conda-forge", installFromConda],
  ["npm", installFromNpm],
]);

function installFromConda(version: string, home: string): string {
  install("micromamba", [
    "create",
    "-q",
    "-y",
    "-p",
    home,
    "-c",
    "conda-forge",
    `nodejs=${version}`,
  ]);
  return path.join(home, "bin");
}

function installFromNpm(version: string, home: string): string {
  const name = `node-${process.platform}-${process.arch}`;
  install("npm", ["install", "--prefix", home, "--no-audit", "--no-fund", `${name}@${version}`]);
  return path.join(home, "node_modules", name, "bin");
}

function install(program: string, args: readonly string[]): void {
  const { status, error } = spawnSync(program, args, { stdio: "inherit" });
  if (status === 0) return;
  const reason = error?.message ?? `exit ${status}`;
  console.error(`Installing Node has failed (${reason}): ${[program, ...args].join(" ")}`);
  process.exit(1);
}

function defaultSource(): string {
  return spawnSync("micromamba", ["--version"]).status === 0 ? "conda-forge" : "npm";
}

function main([version = "", source = defaultSource(), ...rest]: readonly string[]): number {
  const installFrom = SOURCES.get(source);
  if (!/^\d+(\.\d+){0,2}$/.test(version) || installFrom === undefined || rest.length > 0) {
    console.error(USAGE);
    return 2;
  }
  const home = path.join(ROOT, "dist/nodes", `${source}-${version}`);
  // What is there may be outdated, or left by an interrupted install.
  rmSync(home, { recursive: true, force: true });
  const bin = installFrom(version, home);
  const node = path.join(bin, "node");
  // Some tests start `node` by its name.
  const env = { ...process.env, PATH: `${bin}${path.delimiter}${process.env["PATH"]}` };
  spawnSync(node, ["--print", `"Node " + process.version + " from ${source}"`], {
    stdio: "inherit",
  });
  const tests = spawnSync(node, [path.join(ROOT, "tools/test.mjs")], { stdio: "inherit", env });
  if (tests.error !== undefined) console.error(tests.error.message);
  return tests.status ?? 1;
}

process.exitCode = main(process.argv.slice(2));
