/**
 * Compares the CPU time and the syncs of writes of keys with a release, through `open`, `share` and
 * `connect`. Each side has one member, and both sides run at once and take turns.
 */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { buildRelease, RELEASES, stage, WORKING_TREE } from "@holdfast/compatibility";
import { freeAddresses } from "@holdfast/testkit";
import { Child } from "../harness/child.ts";
import { handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";
import type { Setup, Usage, WriteLoad } from "./writes-user.ts";

type User = Child<Setup | WriteLoad | "usage", Usage>;
type Cost = Omit<Usage, "calls">;

const RELEASE = process.env["RELEASE"] || String([...RELEASES.keys()].at(-1));
const CALLERS = 64;
const TURNS = 12;
const TURN_MS = 250;
/** Of each kind of write, so that V8 has compiled the code. */
const WARM_UP_MS = 4000;
/** The processes of each way. The first has the member, and the last one calls. */
const WAYS: Readonly<Record<Setup["way"], readonly Setup["way"][]>> = {
  open: ["open"],
  share: ["share", "share"],
  connect: ["open", "connect"],
};
const WRITES: readonly WriteLoad["write"][] = [
  "txn",
  "delete-one-prefix",
  "delete-many-prefixes",
  "put",
];

async function startUsers(
  ways: readonly Setup["way"][],
  checkout: string,
  dir: string,
): Promise<User[]> {
  const programs = pathToFileURL(
    `${stage(new URL("..", import.meta.url), checkout, dir)}/library/`,
  );
  const [address = ""] = await freeAddresses(1);
  const users: User[] = [];
  for (const way of ways) {
    const user: User = new Child("./writes-user.js", [], programs.href);
    await user.ask({ way, dir: join(dir, "data"), address });
    users.push(user);
  }
  return users;
}

/** Per write, of all processes together. */
async function costOf(
  users: readonly User[],
  write: WriteLoad["write"],
  durationMs: number,
): Promise<Cost> {
  const usage = (): Promise<Usage[]> => Promise.all(users.map((user) => user.ask("usage")));
  const before = await usage();
  await users.at(-1)?.ask({ write, clients: CALLERS, durationMs });
  const after = await usage();
  const used = (field: keyof Usage): number =>
    after.reduce((sum, one, at) => sum + one[field] - (before[at]?.[field] ?? 0), 0);
  return { cpuUs: used("cpuUs") / used("calls"), syncs: used("syncs") / used("calls") };
}

async function compare(sides: readonly User[][], write: WriteLoad["write"]): Promise<Row> {
  for (const users of sides) await costOf(users, write, WARM_UP_MS);
  const costs = new Map(sides.map((users) => [users, [] as Cost[]]));
  for (let turn = 0; turn < TURNS; turn++) {
    // Neither always follows the other.
    for (const users of turn % 2 === 0 ? sides : sides.toReversed())
      costs.get(users)?.push(await costOf(users, write, TURN_MS));
  }
  const [released = [], current = []] = costs.values();
  return {
    releasedCpuUs: median(released.map(({ cpuUs }) => cpuUs)),
    cpuUs: median(current.map(({ cpuUs }) => cpuUs)),
    ratio: median(current.map(({ cpuUs }, turn) => cpuUs / (released[turn]?.cpuUs ?? Number.NaN))),
    releasedSyncs: median(released.map(({ syncs }) => syncs)),
    syncs: median(current.map(({ syncs }) => syncs)),
  };
}

// Neither side has a secret, so that the cost of encryption doesn't hide that of the writes.
process.env["HOLDFAST_SECRET"] = "none";
const checkout = await buildRelease(RELEASE);
const rows: Row[] = [];
await inScratchDirectory(async (dir) => {
  for (const [way, ways] of Object.entries(WAYS)) {
    const sides = [
      await startUsers(ways, checkout, join(dir, `released-${way}`)),
      await startUsers(ways, WORKING_TREE, join(dir, `current-${way}`)),
    ];
    for (const write of WRITES) rows.push({ way, write, ...(await compare(sides, write)) });
    await Promise.all(sides.flat().map((user) => user.stop()));
  }
});
console.log(`writes: CPU time of all processes, and syncs, per write of ${CALLERS} callers`);
printTable(
  ["way", "write", `${RELEASE}, µs`, "this code, µs", "ratio", `${RELEASE}, syncs`, "syncs"],
  rows.map((row) =>
    Object.values(row).map((one) => (typeof one === "number" ? one.toFixed(2) : one)),
  ),
);
handOver(rows);
