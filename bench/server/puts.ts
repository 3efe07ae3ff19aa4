/**
 * The CPU time of a put on three members, and their memory afterwards. All servers get the same
 * number of puts, in turns, so a faster one doesn't end up with a longer history. Linux only.
 */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { PUT } from "@holdfast/server";
import { LoadClient } from "@holdfast/testkit";
import { type EtcdServers, startServers } from "../harness/etcd-servers.ts";
import { SERVERS, serverCommand } from "../harness/packed.ts";
import { handOver, printComparison } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { keyOf } from "./growth-writes.ts";

/** The program `benchmark` of etcd, which calls through etcd's client for Go. */
const GO_CLIENT = process.env["GO_CLIENT"] ?? "";
const KEYS = 100_000;
const VALUE = new Uint8Array(256);
/** Puts in a turn, by the number of callers. With the warm-up, that makes 500,000. */
const LOADS = [
  { callers: 64, puts: 38_000 },
  { callers: 1, puts: 3667 },
];
/** A multiple of the members, because a lone caller moves to the next one with each turn. */
const TURNS = 9;
const WARM_UP_TURNS = 3;

interface Side {
  readonly servers: EtcdServers;
  /** Puts so far. */
  count: number;
}

async function putWithLoadClient(side: Side, to: readonly string[], callers: number, puts: number) {
  const clients = to.map((address) => new LoadClient(address));
  const end = side.count + puts;
  const caller = async (_: unknown, nth: number): Promise<void> => {
    const client = clients[nth % clients.length] as LoadClient;
    while (side.count < end) {
      await client.call(PUT, { kind: "put", key: keyOf(side.count++ % KEYS), value: VALUE });
    }
  };
  await Promise.all(Array.from({ length: callers }, caller)).finally(() => {
    for (const client of clients) client.close();
  });
}

async function putWithGoClient(_: Side, to: readonly string[], callers: number, puts: number) {
  const sizes = { "key-size": 40, "key-space-size": KEYS, "val-size": VALUE.length };
  const flags = { endpoints: to.join(), conns: to.length, clients: callers, total: puts, ...sizes };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const { stdout } = await promisify(execFile)(GO_CLIENT, ["put", ...args]);
  if (stdout.includes("Error distribution")) throw new Error(`A put has failed:\n${stdout}`);
}

/** Resolves with the CPU time of a put on each side, in µs. */
async function inTurns(sides: readonly Side[], callers: number, puts: number): Promise<number[]> {
  const usedUs = sides.map(() => 0);
  for (let turn = 0; turn < WARM_UP_TURNS + TURNS; turn++) {
    for (const [at, side] of sides.entries()) {
      const { addresses, cpuUs } = side.servers;
      const to = callers > 1 ? addresses : [addresses[turn % addresses.length] as string];
      const before = cpuUs();
      await (GO_CLIENT === "" ? putWithLoadClient : putWithGoClient)(side, to, callers, puts);
      if (turn >= WARM_UP_TURNS) usedUs[at] = (usedUs[at] ?? 0) + cpuUs() - before;
    }
  }
  return usedUs.map((us) => us / (TURNS * puts));
}

await inScratchDirectory(async (dir) => {
  const sides: Side[] = [];
  const lines: (readonly [title: string, figures: readonly number[]])[] = [];
  try {
    for (const name of SERVERS) {
      const command = await serverCommand(name, dir);
      sides.push({ servers: await startServers(join(dir, name), command), count: 0 });
    }
    for (const { callers, puts } of LOADS) {
      const title = `CPU time of a put with ${callers} at a time, µs`;
      lines.push([title, await inTurns(sides, callers, scaled(puts))]);
    }
    lines.push(["resident memory, MB", sides.map(({ servers }) => servers.residentBytes() / 1e6)]);
  } finally {
    for (const { servers } of sides) await servers.end();
  }
  printComparison("puts: all three members together", SERVERS, lines);
  handOver(
    lines.flatMap(([figure, values]) =>
      SERVERS.map((from, at) => ({ figure, from, value: values[at] ?? Number.NaN })),
    ),
  );
});
