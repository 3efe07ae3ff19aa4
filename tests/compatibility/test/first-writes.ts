/**
 * Opens stored directories, and writes at the first moment. Data of 0.10 or earlier starts at
 * cluster format 6, so these calls come before the entry that lets the store spare locks and marks.
 * They must wait for that entry, and then succeed.
 */

import assert from "node:assert/strict";
import dns from "node:dns";
import { readFileSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { decodeIdentity, IDENTITY_NAME } from "@holdfast/replica";
import { freeMembers, freePorts, WAIT_MAX_MS } from "@holdfast/testkit";
import { type Cluster, type Machine, NotDone, open, share } from "holdfast";
import { holdfast } from "../src/data/surroundings.ts";
import { filesIn } from "../src/pin/compressed-folder.ts";

/** What a release's readers export from a file such as `shop.js`. */
// biome-ignore lint/suspicious/noExplicitAny: The pinned readers are JavaScript files.
type Exports = any;

interface DataSet {
  /** The file of the readers that has the machine, and how a member gets the machine from it. */
  readonly machine?: readonly [
    file: string,
    pick: (
      exports: Exports,
      id: number,
      dir: string,
    ) => Machine<object, object, object> | undefined,
  ];
  /** The jobs that `once` has marked as done in each directory of the set. */
  readonly doneJobs?: readonly string[];
}

/** The directories of one cluster, by the numbers of their members. */
type Dirs = ReadonlyMap<number, string>;

const FEES: DataSet = { machine: ["fees.js", ({ fees }) => fees()] };
const SETS: Readonly<Record<string, DataSet>> = {
  application: { machine: ["shop.js", ({ SECOND }) => SECOND], doneJobs: ["job a0", "job b3"] },
  atomic: {
    machine: [
      "billing.js",
      ({ billing, upgradedBilling }, _, dir) =>
        basename(dir) === "loose" ? billing({ atomic: false }) : upgradedBilling(),
    ],
  },
  auth: {},
  calendar: { machine: ["alarms.js", ({ ALARMS }) => ALARMS] },
  discovery: FEES,
  disputes: { machine: ["seats.js", ({ countedSeats }, id) => countedSeats(id)] },
  failures: {},
  histories: {},
  large: {
    machine: ["fees.js", ({ fees }, _, dir) => (basename(dir) === "log" ? fees() : undefined)],
  },
  ledger: { machine: ["seats.js", ({ countedSeats }) => countedSeats()], doneJobs: ["remembered"] },
  packs: {},
  restores: FEES,
  rollout: { machine: ["till.js", ({ WAITING_TILL }) => WAITING_TILL], doneJobs: ["done 0"] },
  server: {},
  shared: { ...FEES, doneJobs: ["migration"] },
  states: FEES,
};
/** The jobs that are done in only some directories of a set, by the end of the path. */
const DONE_JOBS: Readonly<Record<string, readonly string[]>> = {
  "atomic/log": ["jobs/forever", "jobs/made to last"],
  "atomic/snapshots": ["jobs/forever", "jobs/made to last"],
};

/** All writers have ended by then, and the stored marks still last. */
const NOW = Date.parse("2026-01-01T02:10Z");
const DNS_NAME = "replicas.test";
const PATIENT = { timeoutMs: WAIT_MAX_MS };
/** A lease with this TTL outlasts the elections on a busy machine. */
const LASTING = { ttlMs: WAIT_MAX_MS / 2 };
const TIMEOUTS: readonly string[] = ["no-leader", "no-answer"];
const quiet = (): void => {};
const OPTIONS = {
  log: { debug: quiet, info: quiet, warn: quiet, error: quiet },
  timing: { electionTimeoutMs: 300 },
};

/**
 * Makes all calls in the same turn. A put at the name of a finished job overwrites a mark of 0.2,
 * and a delete of the prefix `plain/` meets a key on a lease in the set `application`.
 */
export async function writeAtOnce(
  cluster: Pick<Cluster, "kv" | "lock" | "once">,
  name: string,
  doneJobs: readonly string[] = [],
): Promise<void> {
  const { kv } = cluster;
  const prefix = `first ${name}/`;
  const sweep = (): Promise<unknown> => kv.delete({ prefix }, PATIENT);
  const [hasRun] = await Promise.all([
    untilAnswered(() => cluster.once(`${prefix}job`, () => {}, LASTING)),
    kv.put(`first put of ${name}`, name, PATIENT),
    kv.delete({ prefix: "plain/" }, PATIENT),
    untilAnswered(() => cluster.lock(`${prefix}lock`, sweep, LASTING)),
    ...doneJobs.flatMap((job) => [
      kv.put(job, "an ordinary value", PATIENT),
      untilAnswered(() => cluster.once(job, () => assert.fail(`The job "${job}" has run again`))),
    ]),
  ]);

  assert.equal(hasRun, true);
  assert.equal((await kv.get(`first put of ${name}`, PATIENT))?.value, name);
  for (const job of [`${prefix}job`, ...doneJobs]) {
    const hasRunAgain = await untilAnswered(() => cluster.once(job, () => {}));
    assert.equal(hasRunAgain, false, `The job "${job}" has run again`);
  }
}

/**
 * Opens each cluster in `folder`, which has an expanded set of data, and calls
 * {@link writeAtOnce} on each member. `readers` is the folder with the release's readers.
 */
export async function writeInSet(
  t: TestContext,
  { set, folder, readers }: { set: string; folder: string; readers: string },
  absentId?: number,
): Promise<void> {
  const { machine: [file, pick] = [], doneJobs = [] } =
    SETS[set] ?? assert.fail(`SETS lacks the set ${set}`);
  const exports = file && (await import(pathToFileURL(join(readers, file)).href));
  pretendNow(t);
  const hosts = set === "discovery" ? resolveName(t) : undefined;
  const writeInCluster = async ([path, stored]: readonly [string, Dirs]): Promise<void> => {
    // Of a restored founder that has never started, the other two members are still empty.
    const dirs = hosts ? new Map(hosts.map((_, at) => [at + 1, join(path, `${at + 1}`)])) : stored;
    const placeOf = await placesFor(dirs, hosts);
    const ids = [...dirs.keys()].filter((id) => id !== absentId);
    const done = DONE_JOBS[`${set}/${basename(path)}`] ?? doneJobs;
    const opening = ids.map((id) => {
      const dir = String(dirs.get(id));
      // An operator removes this file to use a cluster that has given way to another.
      rmSync(join(dir, "gave-way.dat"), { force: true });
      const options = { ...OPTIONS, ...placeOf(id), dir, machine: pick?.(exports, id, dir) };
      return set === "shared" ? share(options) : open(options);
    });
    const writing = opening.map(async (one, at) => writeAtOnce(await one, `${ids[at]}`, done));
    try {
      await Promise.all(writing);
    } catch (cause) {
      throw new Error(`The first calls in ${path} have failed`, { cause });
    } finally {
      await closeAll(opening);
    }
  };

  const clusters = [...clustersIn(folder)];
  assert.ok(clusters.length > 0, `${folder} has no data directory`);
  const outcomes = await Promise.allSettled(clusters.map(writeInCluster));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

/** Restores the backup of an expanded set to a directory beside the stored ones. */
export async function restoreBackup(folder: string): Promise<void> {
  await holdfast("snapshot", "restore", join(folder, "backup.snap"), join(folder, "backup"));
}

/** The programs of 0.1 have neither keys nor `once`, so their first write is a command. */
export async function proposeAtOnce(folder: string, readers: string): Promise<void> {
  const { openNodes } = await import(pathToFileURL(join(readers, "application.js")).href);
  const command = Buffer.from(JSON.stringify({ item: "first", count: 1 }));
  const cwd = process.cwd();
  // The pinned program names its directories relative to the folder above the set.
  process.chdir(dirname(folder));
  try {
    for (const name of ["log", "snapshots"]) {
      const nodes: Exports[] = await openNodes(name, await freeMembers(3), 0);
      try {
        await Promise.all(nodes.map((node) => node.propose(command, PATIENT)));
      } finally {
        await Promise.all(nodes.map((node) => node.close()));
      }
    }
  } finally {
    process.chdir(cwd);
  }
}

/**
 * Makes the call at once, and repeats it only after a timeout. `lock` and `once` have no option for
 * their time limit, and an election on a busy machine may exceed that limit.
 */
async function untilAnswered<T>(call: () => Promise<T>): Promise<T> {
  const giveUpAt = performance.now() + WAIT_MAX_MS;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      const isTimeout = error instanceof NotDone && TIMEOUTS.includes(error.reason);
      if (!isTimeout || performance.now() > giveUpAt) throw error;
    }
  }
}

/** Finds each directory with a log. Numbered directories belong to the cluster of their parent. */
function clustersIn(folder: string): ReadonlyMap<string, Dirs> {
  const files = filesIn(folder).filter((file) => /^(wal-|identity\.dat$)/.test(basename(file)));
  const clusters = new Map<string, Map<number, string>>();
  for (const dir of new Set(files.map((file) => join(folder, dirname(file))))) {
    const isNumbered = /^\d+$/.test(basename(dir));
    const path = isNumbered ? dirname(dir) : dir;
    const id = isNumbered ? Number(basename(dir)) : numberOf(dir);
    clusters.set(path, (clusters.get(path) ?? new Map()).set(id, dir));
  }
  return clusters;
}

function numberOf(dir: string): number {
  return decodeIdentity(IDENTITY_NAME, readFileSync(join(dir, IDENTITY_NAME))).number;
}

/** Resolves with a function that gives the options by which a member finds the others. */
async function placesFor(dirs: Dirs, hosts?: readonly string[]): Promise<(id: number) => object> {
  if (hosts !== undefined) {
    const [port] = await freePorts(1);
    const discover = `${DNS_NAME}:${port}`;
    // The fourth replica has drawn its number.
    return (id) => ({ ...(id <= 3 && { id }), discover, listen: `${hosts[id - 1]}:${port}` });
  }
  const addresses = Object.values(await freeMembers(dirs.size));
  const members = Object.fromEntries([...dirs.keys()].map((id, at) => [id, addresses[at]]));
  return (id) => ({ id, members });
}

/** Lets the name of the replicas resolve to four loopback addresses, and returns those. */
function resolveName(t: TestContext): readonly string[] {
  const hosts = [21, 22, 23, 24].map((host) => `127.0.0.${host}`);
  const found = hosts.map((address) => ({ address, family: 4 }));
  const { lookup } = dns;
  Reflect.set(dns, "lookup", (host: string, options: object, done: (...all: unknown[]) => void) =>
    host === DNS_NAME ? setImmediate(done, null, found) : lookup(host, options, done),
  );
  t.after(() => void Reflect.set(dns, "lookup", lookup));
  return hosts;
}

function pretendNow(t: TestContext): void {
  const { now } = Date;
  const offsetMs = NOW - now();
  Date.now = () => now() + offsetMs;
  t.after(() => void Reflect.set(Date, "now", now));
}

async function closeAll(opening: readonly Promise<Pick<Cluster, "close">>[]): Promise<void> {
  await Promise.allSettled(opening.map(async (one) => (await one).close({ graceMs: 0 })));
}
