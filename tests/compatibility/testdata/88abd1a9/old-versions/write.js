/**
 * Writes the folder `stored` and `expected.json`, if it runs with release 0.10. Each run
 * of a member is a process that ends with `close` or with SIGKILL. `stored.zip` has that folder
 * without the lock files.
 */

import { execFile, execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { open } from "holdfast";
import { TILLS } from "./tills.js";

const CLI = fileURLToPath(import.meta.resolve("@holdfast/cli/main"));
const MEMBERS = { 1: "127.0.0.1:10961", 2: "127.0.0.1:10962", 3: "127.0.0.1:10963" };
const log = { debug() {}, info() {}, warn() {}, error() {} };
const snapshot = { everyEntries: 0, everyBytes: 0 };
const sleep = promisify(setTimeout);

/** A run is a machine, or one for each of three members, and then what happens. */
const HISTORIES = {
  "first-state": ["first sell timer", "second sell"],
  "old-snapshot": ["first sell snapshot sell", "second sell timer"],
  "new-snapshot": ["first sell", "second sell snapshot sell"],
  "not-switched": ["first sell snapshot sell", "second"],
  "never-started": ["first sell snapshot sell"],
  "two-versions": ["first sell snapshot sell", "second sell", "third sell"],
  "own-snapshot": ["firstJson sell snapshot sell", "secondJson sell"],
  "own-first-state": ["firstJson sell", "secondJson sell"],
  mixed: ["first sell snapshot sell", "second sell", "mixed sell"],
  named: ["first sell", "named sell"],
  "spread-harmless": ["beforeHarmless sell", "harmless sell"],
  "spread-refused": ["beforeRefused sell", "refused sell"],
  "spread-twice": ["beforeTwice sell", "twice sell"],
  "three-members": ["first,first,first sell snapshot sell", "second,second,second sell"],
  "three-in-rollout": ["first,first,first sell snapshot sell", "second,second,first sell timer"],
};

async function run(dir, end, names, ...steps) {
  const codes = names.split(",");
  const all = await Promise.all(
    codes.map((code, nth) => {
      const place = codes.length > 1 ? { id: nth + 1, members: MEMBERS } : {};
      return open({ ...place, dir: `${dir}/${nth + 1}`, machine: TILLS[code].old(), log, snapshot });
    }),
  );
  const [member] = all;
  const backUp = async (file) => {
    const args = [CLI, "snapshot", "save", file, `--peer=${member.status().address}`];
    await promisify(execFile)(process.execPath, args);
  };
  // The members of a cluster agree on a version only after they have heard each other.
  await sleep(codes.length > 1 ? 2000 : 300);
  for (const step of steps) {
    if (step === "sell") await member.do.sell(10);
    if (step === "timer") await member.do.remind(1).then(() => sleep(100));
    if (step === "snapshot") await member.ask.all().then(() => backUp(`${dir}/old.snap`));
    if (step === "backup") await backUp(`${dir}/last.snap`);
  }
  const [state] = await Promise.all(all.map((one) => one.ask.all()));
  writeFileSync(1, JSON.stringify(state));
  if (end === "kill") process.kill(process.pid, "SIGKILL");
  await Promise.all(all.map((one) => one.close()));
}

function child(...args) {
  const { stdout, stderr } = spawnSync(process.execPath, [process.argv[1], ...args]);
  if (stdout.length === 0) throw new Error(`${args}: ${stderr}`);
  return JSON.parse(stdout);
}

/** What 0.10 itself makes of a copy, with the last machine on all members. */
function reopened(from, machine, count) {
  rmSync("copy", { recursive: true, force: true });
  if (!from.endsWith(".snap")) cpSync(from, "copy", { recursive: true, filter: isNoSocket });
  else execFileSync(process.execPath, [CLI, "snapshot", "restore", from, "copy/1"]);
  return child("copy", "close", Array(count).fill(machine).join(), "sell");
}

const isNoSocket = (path) => !statSync(path).isSocket();

if (process.argv.length > 2) await run(...process.argv.slice(2));
else {
  const expected = [];
  for (const [name, runs] of Object.entries(HISTORIES)) {
    const codes = runs.at(-1).split(" ")[0].split(",");
    const machine = codes[0] === "first" ? "second" : codes[0];
    const note = (path, members) => {
      const state = reopened(`stored/${path.endsWith(".snap") ? "backups/" : ""}${path}`, machine, members);
      expected.push({ path, machine, members, state });
    };
    for (const end of ["kill", "close"]) {
      const dir = `stored/${name}-${end}`;
      mkdirSync(dir, { recursive: true });
      for (const one of runs) child(dir, end, ...one.split(" "));
      rmSync(`${dir}/old.snap`, { force: true });
      note(`${name}-${end}`, codes.length);
    }
    if (codes.length > 1 || name === "not-switched") continue;
    rmSync("copy", { recursive: true, force: true });
    cpSync(`stored/${name}-close`, "copy", { recursive: true, filter: isNoSocket });
    child("copy", "close", codes[0], "backup");
    cpSync("copy/last.snap", `stored/backups/${name}.snap`);
    note(`${name}.snap`, 1);
  }
  const lines = expected.map((one) => JSON.stringify(one));
  writeFileSync("expected.json", `[\n${lines.join(",\n")}\n]\n`);
}
