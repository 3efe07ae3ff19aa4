/**
 * Members on thin and long links, with TLS: the largest values, and a new member that needs a
 * snapshot. All members run in this process, and a proxy throttles the traffic to each of them.
 */

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { CertificateAuthority, freePorts, sleep, ThinLink } from "@holdfast/testkit";
import { connect, open } from "holdfast";
import { handOver, type Row } from "../harness/report.ts";
import { scaled } from "../harness/scale.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";

const PATIENT = { timeoutMs: 300_000 };
const ROUND_TRIP_MS = 150;
const LARGE = { count: scaled(3), bytes: (8 << 20) - 200, bytesPerMs: 1000 };
const JOIN = { count: scaled(1000), bytes: 100_000, bytesPerMs: 2500 };
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

type Stage = Awaited<ReturnType<typeof setUp>>;

async function setUp(dir: string) {
  const ports = await freePorts(8);
  const portOf = (nth: number): number => ports[nth - 1] ?? 0;
  const addressOf = (nth: number): string => `127.0.0.1:${portOf(nth)}`;
  const links = await Promise.all(
    [1, 2, 3, 4].map((id) => ThinLink.open(portOf(id), portOf(id + 4))),
  );
  const common = { tls: new CertificateAuthority(dir).sign("node"), log: QUIET };
  const start = (id: number) => {
    const members = Object.fromEntries([1, 2, 3, id].map((one) => [one, addressOf(one)]));
    // With frequent snapshots, a new member gets nearly all data that way, and little from the log.
    const snapshot = { everyBytes: 4e6 };
    return open({
      id,
      members,
      snapshot,
      listen: addressOf(id + 4),
      dir: join(dir, `${id}`),
      ...common,
    });
  };
  const members = await Promise.all([1, 2, 3].map(start));
  await Promise.all(members.map(({ kv }) => kv.put("small", "", PATIENT)));
  const leader = members.find((one) => one.status().role === "leader");
  const follower = members.find((one) => one !== leader);
  if (leader === undefined || follower === undefined) throw new Error("There is no leader");
  const client = await connect({ members: [addressOf(leader.status().id)], ...common });
  return {
    ...{ leader, follower, client, members, links, start, addressOf },
    sentBytes: () => links.reduce((sum, { bytes }) => sum + bytes, 0),
    throttle(bytesPerMs: number): void {
      for (const link of links) Object.assign(link, { bytesPerMs, roundTripMs: ROUND_TRIP_MS });
    },
  };
}

/** Each process holds a lock with the default time to live, and one with the shortest. */
async function putLarge(stage: Stage, writer: "leader" | "follower" | "client"): Promise<Row> {
  const locks = await Promise.all(
    [stage.client, ...stage.members].flatMap((one, nth) =>
      [5000, 10_000].map((ttlMs) => one.lock(`${nth} ${ttlMs}`, { ttlMs })),
    ),
  );
  stage.throttle(LARGE.bytesPerMs);
  const value = randomBytes(LARGE.bytes);
  const [began, before] = [performance.now(), stage.sentBytes()];
  await Promise.all(
    Array.from({ length: LARGE.count }, (_, nth) => stage[writer].kv.put(`${nth}`, value, PATIENT)),
  );
  await Promise.all(stage.members.map(({ kv }) => kv.get("small", PATIENT)));
  return {
    seconds: ((performance.now() - began) / 1000).toFixed(1),
    "copies sent": ((stage.sentBytes() - before) / LARGE.count / LARGE.bytes).toFixed(2),
    "locks lost": locks.flatMap(({ signal }) => signal.reason ?? []).join("; ") || 0,
  };
}

async function addMember(stage: Stage): Promise<Row> {
  const { leader } = stage;
  for (let nth = 0; nth < JOIN.count; nth++) await leader.kv.put(`${nth}`, randomBytes(JOIN.bytes));
  stage.throttle(JOIN.bytesPerMs);
  const began = performance.now();
  let tookMs = 0;
  const joining = async (): Promise<void> => {
    const [added] = await Promise.all([stage.start(4), leader.members.add(4, stage.addressOf(4))]);
    stage.members.push(added);
    await added.kv.get("small", PATIENT);
    tookMs = performance.now() - began;
  };
  let slowestMs = 0;
  const calling = async (): Promise<void> => {
    for (; tookMs === 0; await sleep(20)) {
      const calledAt = performance.now();
      await leader.kv.put("small", "");
      slowestMs = Math.max(slowestMs, performance.now() - calledAt);
    }
  };
  await Promise.all([joining(), calling()]);
  return {
    seconds: (tookMs / 1000).toFixed(1),
    "% of the link": Math.round((100 * JOIN.count * JOIN.bytes) / JOIN.bytesPerMs / tookMs),
    "slowest put in ms": Math.round(slowestMs),
  };
}

for (const name of ["leader", "follower", "client", "join"] as const) {
  if (process.env["ONLY"] && !process.env["ONLY"].split(",").includes(name)) continue;
  await inScratchDirectory(async (dir) => {
    const stage = await setUp(dir);
    const { term } = stage.leader.status();
    const figures = await (name === "join" ? addMember(stage) : putLarge(stage, name));
    const row = { ...figures, elections: stage.leader.status().term - term };
    console.log(name, row);
    handOver([{ name, ...row }]);
    await stage.client.close();
    await Promise.all(stage.members.map((one) => one.close()));
    for (const link of stage.links) link.close();
  });
}
