/**
 * Installs and builds the checkout if necessary, then runs one of its commands. It is plain
 * JavaScript without dependencies because it runs before anything is installed.
 */

import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "..");
const NODE_MIN = [20, 19];
const STILL_BUSY_MS = 5000;
const SAME_SIGNAL_MS = 300;
const PARENT_CHECK_MS = 250;

/**
 * Not `npm ci`, which fails if the registry lacks an optional package for another platform.
 * `--no-save` follows the lock file too, and doesn't change it. The build needs the development
 * packages even if NODE_ENV is `production`, and in `npm pack --dry-run`.
 */
const INSTALL_FLAGS = [
  "--no-save",
  "--include=dev",
  "--no-dry-run",
  "--no-audit",
  "--no-fund",
  "--progress=false",
  "--loglevel=error",
];

/** With their references, these projects are all that is published, and the tools that pack it. */
const PUBLISHED = ["packages/holdfast", "packages/dashboard", "tools"];

/**
 * For each command the built file to run, the arguments that go before the user's, the projects to
 * build if it doesn't need all, and a folder whose packages are installed for this command alone.
 */
const COMMANDS = {
  start: { file: "packages/cli/dist/src/main.js", before: ["cluster", "--write-test"] },
  play: { file: "learn/playground/dist/src/main.js", before: [], projects: ["learn/playground"] },
  "your-raft": {
    file: "learn/your-raft/dist/src/main.js",
    before: [],
    projects: ["learn/your-raft"],
  },
  docs: {
    file: "tools/dist/src/site.js",
    before: [],
    projects: ["learn/playground", "tools"],
    alsoInstall: "site",
  },
  sim: { file: "tests/campaign/dist/src/main.js", before: ["sim"] },
  explore: { file: "tests/campaign/dist/src/main.js", before: ["explore"] },
  netns: { file: "tests/campaign/dist/src/main.js", before: ["netns"] },
  etcd: { file: "tests/campaign/dist/src/main.js", before: ["etcd"] },
  soak: { file: "tests/campaign/dist/src/main.js", before: ["soak"] },
  release: { file: "tests/compatibility/dist/src/main.js", before: ["release"] },
  pin: { file: "tests/compatibility/dist/src/main.js", before: ["pin"] },
  upgrade: { file: "tests/compatibility/dist/src/main.js", before: ["upgrade"] },
  consumers: { file: "tests/compatibility/dist/src/main.js", before: ["consumers"] },
  lab: { file: "tests/lab/dist/src/main.js", before: [] },
  bench: { file: "bench/dist/main.js", before: [] },
  // The test runner chooses the other projects, and passes them to the command `build`.
  test: { file: "tools/dist/src/test.js", before: ["quick"], projects: ["tools"] },
  "test:slow": { file: "tools/dist/src/test.js", before: ["slow"], projects: ["tools"] },
  "test:long": { file: "tools/dist/src/test.js", before: ["long"], projects: ["tools"] },
  "test:on": { file: "tools/dist/src/test-on-node.js", before: [], projects: ["tools"] },
  "test:site": { file: "tools/dist/src/test.js", before: ["site"], alsoInstall: "site" },
  check: { file: "tools/dist/src/verify.js", before: ["check"] },
  verify: { file: "tools/dist/src/verify.js", before: ["verify"] },
  pack: { file: "tools/dist/src/pack.js", before: [], projects: PUBLISHED },
  fix: { file: "tools/dist/src/verify.js", before: ["fix"] },
};

/** Installs and builds what is missing, then runs the command in this process. */
export async function run(name, args, compilerFlags = []) {
  refuseOldNode();
  if (name === "build") return await build(args);
  const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
  if (command === undefined) {
    fail(
      `Unknown command ${JSON.stringify(name)}, expected one of ${Object.keys(COMMANDS).join(", ")}`,
      2,
    );
  }
  process.chdir(root);
  await installIfStale(".");
  if (command.alsoInstall !== undefined) await installIfStale(command.alsoInstall);
  await build([...(command.projects ?? []), ...compilerFlags]);
  const file = path.join(root, command.file);
  if (!existsSync(file)) fail(`Cannot run ${name}: the build made no ${command.file}`, 1);
  forwardSignalsOnce();
  process.argv = [process.execPath, file, ...command.before, ...args];
  await import(pathToFileURL(file).href);
}

function refuseOldNode() {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major > NODE_MIN[0] || (major === NODE_MIN[0] && minor >= NODE_MIN[1])) return;
  fail(`Holdfast needs Node ${NODE_MIN.join(".")} or newer, this is ${process.versions.node}`, 1);
}

/**
 * Says why an install is needed; undefined if it isn't. npm finishes an install by writing its own
 * lock file to `node_modules`: it is missing after an interrupted install, and differs from ours
 * after an outdated one.
 */
function whyInstall(folder) {
  const modules = path.join(folder, "node_modules");
  const wanted = readPackages(path.join(folder, "package-lock.json"));
  if (wanted === undefined) return existsSync(modules) ? undefined : `no ${modules}`;
  const present = readPackages(path.join(modules, ".package-lock.json"));
  if (present === undefined) return `nothing is installed in ${modules}`;
  return Object.entries(wanted)
    .filter(([place]) => place.includes("node_modules/"))
    .map(([place, entry]) => whyStale(path.join(folder, place), entry, present[place]))
    .find((why) => why !== undefined);
}

function whyStale(place, wanted, present) {
  if (present === undefined) {
    // Packages for other platforms are optional, and not installed here.
    const isOptional = wanted.optional || wanted.devOptional || wanted.peer;
    return isOptional ? undefined : `${place} is missing`;
  }
  const isSame = present.version === wanted.version && present.integrity === wanted.integrity;
  if (!isSame) return `${place} is out of date`;
  return existsSync(place) ? undefined : `${place} is missing`;
}

function readPackages(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8")).packages;
  } catch {
    return undefined;
  }
}

async function installIfStale(folder) {
  const why = whyInstall(folder);
  if (why === undefined) return;
  say(`Installing: ${why} (needs access to the package registry)`);
  await stage("install", npmCommand(["install", ...INSTALL_FLAGS]), folder);
}

function npmCommand(args) {
  const script = process.env.npm_execpath;
  if (script !== undefined && /npm-cli\.[cm]?js$/.test(script)) {
    return { file: process.execPath, args: [script, ...args], shell: false };
  }
  return { file: "npm", args, shell: process.platform === "win32" };
}

async function build(given) {
  const compiler = path.join(root, "node_modules", "typescript", "bin", "tsc");
  const pretty = process.stderr.isTTY ? "true" : "false";
  const args = [compiler, "-b", ...given, "--pretty", pretty];
  await stage("build", { file: process.execPath, args, shell: false });
}

/** Runs a child process. Its output is shown only if it fails. */
async function stage(title, command, folder = ".") {
  const began = performance.now();
  const seconds = () => `${((performance.now() - began) / 1000).toFixed(1)} s`;
  const child = spawn(command.file, command.args, {
    cwd: path.join(root, folder),
    shell: command.shell,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const output = [];
  child.stdout.on("data", (chunk) => output.push(chunk));
  child.stderr.on("data", (chunk) => output.push(chunk));
  const busy = setInterval(() => say(`${title}: still busy (${seconds()})`), STILL_BUSY_MS);
  const stop = (signal) => {
    child.kill(signal);
    process.exit(signal === "SIGINT" ? 130 : 143);
  };
  process.once("SIGINT", stop);
  process.once("SIGTERM", stop);
  const outcome = await new Promise((resolve) => {
    child.once("error", (error) => resolve(error.message));
    child.once("close", (code, signal) => resolve(code === 0 ? "" : `exit ${code ?? signal}`));
  });
  clearInterval(busy);
  process.off("SIGINT", stop);
  process.off("SIGTERM", stop);
  if (outcome !== "") {
    process.stderr.write(Buffer.concat(output));
    fail(`${title} failed after ${seconds()}: ${outcome}`, 1);
  }
  say(`${title}: done in ${seconds()}`);
}

/**
 * Delivers each signal once. Ctrl-C may arrive twice, from the terminal and from npm: the second
 * one is dropped. SIGTERM to npm may not arrive at all, because it kills the shell between npm and
 * this process: when the parent process is gone, this sends it.
 */
function forwardSignalsOnce() {
  const emit = process.emit;
  const last = new Map();
  process.emit = function emitOnce(name, ...rest) {
    if (name === "SIGINT" || name === "SIGTERM") {
      const before = last.get(name);
      const now = performance.now();
      if (before !== undefined && now - before < SAME_SIGNAL_MS) return true;
      last.set(name, now);
    }
    return emit.call(this, name, ...rest);
  };
  if (process.env.npm_lifecycle_event === undefined) return;
  const parent = process.ppid;
  let gone = 0;
  const watch = () => {
    gone = process.ppid === parent ? 0 : gone + 1;
    // Wait for a second check: a signal that was sent at the same time then arrives first.
    if (gone === 2 && last.size === 0) process.kill(process.pid, "SIGTERM");
  };
  setInterval(watch, PARENT_CHECK_MS).unref();
}

function say(line) {
  process.stderr.write(`holdfast: ${line}\n`);
}

function fail(line, code) {
  process.stderr.write(`holdfast: ${line}\n`);
  process.exit(code);
}

const isMain =
  process.argv[1] !== undefined && path.resolve(process.argv[1]) === fileURLToPath(import.meta.url);
if (isMain) await run(process.argv[2] ?? "", process.argv.slice(3));
