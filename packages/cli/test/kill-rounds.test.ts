/** Kills real servers under the load of HTTP clients and of clients of the library. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, Servers, sleep, tmpDir } from "@holdfast/testkit";
import { MACHINE_FLAG, startAppenders } from "./appenders.ts";
import { put } from "./kv-client.ts";
import { Client, checkHistory, everything, newWrite, type Write } from "./writers.ts";

const ROUNDS = 6;
const CLIENTS = 4;
/** Generous, as test machines may be busy. The actual times are printed. */
const RECOVERY_LIMIT_MS = 15_000;
const PROBE_MS = 25;

/**
 * Sends writes to all survivors, without waiting for responses, until one is acknowledged. Returns
 * the time that took.
 */
async function writableAgain(
  servers: Servers,
  survivors: readonly number[],
  probes: Write[],
): Promise<number> {
  const since = performance.now();
  let acknowledgedAt: number | undefined;
  await eventually("a write is acknowledged after the kill", async () => {
    for (const id of survivors) {
      const key = `probe/${probes.length}`;
      const write = newWrite(key);
      probes.push(write);
      void put(servers.url(id), key, write.value).then((outcome) => {
        write.outcome = outcome;
        if (outcome.kind === "acknowledged") acknowledgedAt ??= performance.now();
      });
    }
    await sleep(PROBE_MS);
    return acknowledgedAt !== undefined;
  });
  return (acknowledgedAt ?? Number.POSITIVE_INFINITY) - since;
}

/** The longest time without any acknowledgment. At least one client was always trying. */
function longestSilence(clients: readonly Client[]): number {
  const times = clients
    .flatMap((client) => client.writes)
    .filter((write) => write.outcome?.kind === "acknowledged")
    .map((write) => write.endedAt)
    .sort((a, b) => a - b);
  return Math.max(...times.slice(1).map((time, i) => time - (times[i] ?? time)));
}

test("rounds of kill -9 under load: no acknowledged write is lost, none is applied twice", async (t) => {
  const servers = await Servers.start(t, {
    dir: tmpDir(t),
    count: 3,
    flags: ["--election-timeout-ms=500", "--snapshot-entries=300", MACHINE_FLAG],
  });
  const clients = Array.from({ length: CLIENTS }, (_, i) => new Client(`c${i}`, servers, i));
  await servers.leader();
  const checkAppenders = await startAppenders(
    t,
    servers.ids.map((id) => servers.peerAddress(id)),
  );
  const probes: Write[] = [];
  const recoveries: number[] = [];

  for (let round = 0; round < ROUNDS; round++) {
    await sleep(500);
    const leader = await servers.leader();
    const followers = servers.ids.filter((id) => id !== leader);
    const isLeader = round % 2 === 0;
    const victim = isLeader ? leader : (followers[round % followers.length] ?? leader);
    await servers.crash(victim);
    const survivors = servers.ids.filter((id) => id !== victim);
    const recoveryMs = await writableAgain(servers, survivors, probes);
    if (isLeader) recoveries.push(recoveryMs);
    t.diagnostic(
      `round ${round + 1}: killed ${isLeader ? "leader" : "follower"} ${victim}, ` +
        `writable after ${Math.round(recoveryMs)} ms`,
    );
    assert.ok(recoveryMs < RECOVERY_LIMIT_MS, `writable only after ${recoveryMs} ms`);
    servers.start(victim);
    await servers.caughtUp(victim);
  }

  for (const client of clients) client.stop();
  await Promise.all(clients.map((client) => client.done));
  await checkAppenders();
  await eventually("all probes have an outcome", () =>
    probes.every((probe) => probe.outcome !== undefined),
  );
  const writes = [...probes, ...clients.flatMap((client) => client.writes)];
  const count = (kind: string): number =>
    writes.filter((write) => write.outcome?.kind === kind).length;
  const reads = clients.reduce((sum, client) => sum + client.reads, 0);
  t.diagnostic(
    `${count("acknowledged")} acknowledged, ${count("unknown")} unknown, ${reads} reads; ` +
      `worst recovery after a leader ${Math.round(Math.max(...recoveries))} ms, ` +
      `longest time without an acknowledgment ${Math.round(longestSilence(clients))} ms`,
  );
  assert.ok(count("acknowledged") > 200, "too few writes");
  assert.ok(reads > 20, "too few reads");

  const stored = await everything(servers, await servers.leader());
  checkHistory(writes, stored);
  for (const id of servers.ids) assert.deepEqual(await everything(servers, id), stored);
});
