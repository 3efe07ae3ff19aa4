/**
 * A cluster of the release gets a secret, and then another one, while its workers write, hold locks
 * and run a schedule. No call may fail. The steps are those of docs/reference/security.md.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { printLine } from "@holdfast/cli";
import { callAt, findMember } from "@holdfast/node";
import { eventually, freeAddresses, WAIT_MAX_MS } from "@holdfast/testkit";
import { connect, machine } from "holdfast";
import { makeProject } from "../checkout.ts";
import { ENV } from "../consumers/project.ts";
import { Journal } from "../consumers/workers/journal.ts";
import { pm2EnvIn } from "../consumers/workers/managers.ts";
import { hasNewestFormat } from "./format-switch.ts";
import type { Release } from "./program/records.ts";
import { IDS, type Site } from "./steps.ts";

const WORKER = new URL("../consumers/workers/program.js", import.meta.url);
const [OLD = "", NEW = ""] = [1, 2].map(() => randomBytes(32).toString("hex"));
/** The value of `HOLDFAST_SECRET` in each round of restarts. */
const ROUNDS = [`none,${OLD}`, `${OLD},none`, OLD, `${OLD},${NEW}`, `${NEW},${OLD}`, NEW];
const PM2_WORKERS = 3;

/** Three hosts with two workers each, and a client. Resolves with what is wrong. */
export async function closeThreeHosts(site: Site): Promise<readonly string[]> {
  const { dir, processes } = site;
  const journal = new Journal(dir);
  const members = { HOLDFAST_MEMBERS: (await freeAddresses(IDS.length)).join() };
  const dirOf = (id: number): string => join(dir, `member-${id}`);
  const hosts = IDS.map((id) => ({ ...members, HOLDFAST_ID: `${id}`, HOLDFAST_DIR: dirOf(id) }));
  const places = [...hosts, ...hosts, members];
  const start = (name: string, place: object, secret: string): void => {
    const env = { ...ENV, ...place, HOLDFAST_SECRET: secret };
    processes.start(name, [process.execPath, join(dir, "app/worker.mjs")], { cwd: dir, env });
  };
  deploy(site, "old", dir);
  for (const [nth, place] of places.entries()) start(`0-${nth}`, place, "none");
  await untilAllWrite(journal, places.length);
  deploy(site, "new", dir);
  for (const [round, secret] of ROUNDS.entries()) {
    printLine(`  all restart with ${nameOf(secret)}`);
    for (const [nth, place] of places.entries()) {
      start(`${round + 1}-${nth}`, place, secret);
      await untilAllWrite(journal, places.length + 1);
      await processes.stop(`${round}-${nth}`, "SIGINT");
      await untilAllWrite(journal, places.length);
    }
  }
  for (const id of IDS) await checkClosed(dirOf(id));
  await checkWrites(journal, dirOf(1));
  journal.checkCalls();
  return [];
}

/** One host under pm2, without an address and then with one. Resolves with what is wrong. */
export async function closeOneHost(site: Site): Promise<readonly string[]> {
  const run = promisify(execFile);
  const tools = join(site.dir, "tools");
  await run("npm", ["install", "--no-audit", "--no-fund", "--prefix", tools, "pm2@7"]);
  const [address] = await freeAddresses(1);
  for (const place of [{}, { HOLDFAST_MEMBERS: address, HOLDFAST_ID: "1" }]) {
    const hasAddress = "HOLDFAST_MEMBERS" in place;
    const cwd = join(site.dir, hasAddress ? "with-address" : "alone");
    const data = `${cwd}-data`;
    const pm2 = (line: string, secret?: string): Promise<unknown> => {
      const env = { ...pm2EnvIn(site), ...place, HOLDFAST_DIR: data, HOLDFAST_SECRET: secret };
      return run(join(tools, "node_modules/.bin/pm2"), line.split(" "), { cwd, env });
    };
    deploy(site, "old", cwd);
    const journal = new Journal(cwd);
    try {
      const start = `start app/worker.mjs -i ${PM2_WORKERS} --wait-ready --listen-timeout 60000`;
      await pm2(start, hasAddress ? "none" : undefined);
      await untilAllWrite(journal, PM2_WORKERS);
      deploy(site, "new", cwd);
      for (const secret of hasAddress ? ROUNDS : [undefined, undefined]) {
        printLine(`  pm2 reloads with ${secret === undefined ? "no setting" : nameOf(secret)}`);
        await pm2("reload worker --update-env", secret);
        await untilAllWrite(journal, PM2_WORKERS);
      }
      await checkClosed(data);
      await checkWrites(journal, data);
      journal.check();
    } finally {
      await pm2("kill");
    }
  }
  return [];
}

/** Lets the next workers that start in `dir` run this release. */
function deploy({ checkouts }: Site, release: Release, dir: string): void {
  const app = join(dir, "app");
  mkdirSync(app, { recursive: true });
  rmSync(join(app, "node_modules"), { force: true });
  cpSync(WORKER, join(makeProject(app, checkouts[release]), "worker.mjs"));
  writeFileSync(join(dir, "release.json"), JSON.stringify({ version: 1 }));
}

function nameOf(secret: string): string {
  return secret.replace(OLD, "OLD").replace(NEW, "NEW");
}

function untilAllWrite(journal: Journal, count: number): Promise<void> {
  const from = journal.notes.length;
  return eventually(`${count} processes write`, () => {
    assert.deepEqual(journal.of("failed", from), []);
    const [{ workers }, writers] = [journal, journal.pidsOf("acknowledged", from)];
    return workers.length === count && workers.every((pid) => writers.includes(pid));
  });
}

async function checkClosed(dir: string): Promise<void> {
  await eventually("the newest format begins", () => hasNewestFormat(dir));
  const { address } = (await findMember(dir, WAIT_MAX_MS)) ?? assert.fail(`No member in ${dir}`);
  await assert.rejects(callAt(address, { call: "status" }, { secret: "none" }), /needs a secret/);
  await assert.rejects(callAt(address, { call: "status" }, { secret: OLD }), /another secret/);
}

/** The workers go on writing, so this checks what was acknowledged before the query. */
async function checkWrites(journal: Journal, dir: string): Promise<void> {
  const queries = { all: (ids: string[]) => ids };
  const names = machine({ state: (): string[] => [], commands: {}, queries });
  const { length } = journal.notes;
  await using client = await connect({ dir, machine: names });
  const ids = await client.with({ timeoutMs: WAIT_MAX_MS }).ask.all();
  journal.checkWrites(ids, length);
  printLine(`  ${ids.length} writes, and ${journal.of("failed").length} calls have failed`);
}
