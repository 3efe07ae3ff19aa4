/**
 * A run of the recipe `links`, in which entries and snapshots take seconds on their link. Sizes,
 * bandwidths and timeouts are the real ones. Consecutive seeds go through all scenes.
 */

import { PATIENT, type Setting } from "../checks/checker.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { isLeading, THIN_BYTES_PER_MS, throttle } from "./traffic.ts";

interface Roles {
  readonly leader: Host;
  readonly follower: Host;
  readonly other: Host;
  readonly client: Host;
}

const LARGE_BYTES = 8e6;
/** Heartbeats and renewals add a little to the bytes of the values. */
const OVERHEAD_MAX = 1.05;
/** The longest election timeout, and another round after a split vote. */
const FAILOVER_MS_MAX = 5000;

const SCENES: readonly ((cluster: ScriptedCluster, roles: Roles) => Promise<void>)[] = [
  (cluster, { leader }) => putLarge(cluster, [leader], cluster.members),
  (cluster, { follower }) => putLarge(cluster, [follower], [follower]),
  (cluster, { follower, other }) => putLarge(cluster, [follower, other], cluster.members),
  (cluster, { client, leader }) => putLarge(cluster, [client, client], [leader]),
  loseLeader,
  (cluster, roles) => catchUp(cluster, roles, 2500, 150),
  (cluster, roles) => catchUp(cluster, roles, THIN_BYTES_PER_MS, 400),
];

export async function playLinks(setting: Setting): Promise<void> {
  const cluster = new ScriptedCluster(setting);
  await cluster.settle();
  const leader = await cluster.until("there is a leader", () => cluster.members.find(isLeading));
  const [follower = leader, other = leader] = cluster.members.filter((host) => host !== leader);
  const [client = leader] = cluster.clients;
  const scene = SCENES[Number(setting.plan.seed) % SCENES.length];
  await scene?.(cluster, { leader, follower, other, client });
  cluster.world.end();
}

/** The writers put a large value each, while all processes hold locks and make small calls. */
async function putLarge(
  cluster: ScriptedCluster,
  writers: readonly Host[],
  thin: readonly Host[],
): Promise<void> {
  const { world, clock, dice } = cluster;
  const locks = await Promise.all(
    world.programs.map(({ cluster, name }) =>
      cluster.lock(name, { ttlMs: dice.pick([5000, 10_000]) }),
    ),
  );
  await clock.sleep(dice.between(0, 3000));
  const traffic = throttle(cluster, thin);
  const calls = writers.map((host, nth) => put(host, `large/${nth}`, LARGE_BYTES));
  // These entries leave more often than heartbeats, but only queue after the large ones.
  for (const busy = dice.pick(world.hosts); calls.length < 50; await clock.sleep(60)) {
    calls.push(put(busy, "small", 1));
  }
  const errors = await Promise.all(calls);
  await Promise.allSettled(world.programs.map(({ cluster }) => cluster.kv.get("small", PATIENT)));

  cluster.equal("links: no election starts", traffic.get("vote-request"), undefined);
  const bytesMax = OVERHEAD_MAX * writers.length * LARGE_BYTES;
  const [appended = 0, forwarded = 0] = (["append-request", "forward-request"] as const).map(
    (kind) => traffic.get(kind)?.bytes,
  );
  cluster.expect("links: an entry is sent once", appended <= 2 * bytesMax, { appended });
  cluster.expect("a command is forwarded once", forwarded <= bytesMax, { forwarded });
  for (const { signal } of locks)
    cluster.expect("links: locks stay", !signal.aborted, `${signal.reason}`);
  cluster.equal("each call succeeds", errors.filter(Boolean), []);
}

/**
 * The leader confirms a renewal that waits after a large entry, and is cut off before either is
 * committed. The lease is long, so that the holder's margin doesn't cover the lost renewal.
 */
async function loseLeader(cluster: ScriptedCluster, { leader, follower, other }: Roles) {
  const { clock, dice } = cluster;
  const held = await programOf(leader).cluster.lock("name", { ttlMs: 150_000 });
  // The first renewal is due after 39.7 s.
  await clock.sleep(39_000);
  throttle(cluster, cluster.members);
  void put(leader, "large", LARGE_BYTES);
  await clock.sleep(dice.between(2500, 6000));
  await cluster.inject(leader, "blackhole");
  const cutAt = clock.now();
  await cluster.until("a lost leader is replaced", () => [follower, other].some(isLeading));
  const tookMs = clock.now() - cutAt;
  cluster.expect("a lost leader is replaced", tookMs <= FAILOVER_MS_MAX, { tookMs });
  await programOf(follower).cluster.lock("name");
  cluster.expect("a lock has one holder", held.signal.aborted, "the first one still relies on it");
}

/** A follower returns after its log was compacted, while calls go on. */
async function catchUp(
  cluster: ScriptedCluster,
  { leader, follower }: Roles,
  bytesPerMs: number,
  roundTripMs: number,
): Promise<void> {
  const { world, clock } = cluster;
  const [keys, valueBytes] = [40, 250_000];
  await cluster.inject(follower, "crash");
  await clock.sleep(15_000);
  for (let nth = 0; nth < keys; nth++) await put(leader, `data/${nth}`, valueBytes);
  // The log is kept back to the older of two snapshots.
  for (let nth = 0; nth < 2; nth++) {
    await put(leader, "small", 1);
    await programOf(leader).member?.parts?.replica.snapshot();
  }
  world.network.weather = { delayMs: roundTripMs / 2, jitterMs: 2, lost: 0, repeated: 0 };
  world.start(follower);
  await cluster.until("all processes open", () => follower.program?.handle);
  const traffic = throttle(cluster, [follower], bytesPerMs);
  let isCurrent = false;
  const read = programOf(follower).cluster.kv.get("small", PATIENT).catch(String);
  void read.then(() => {
    isCurrent = true;
  });
  while (!isCurrent) cluster.equal("each call succeeds", await put(leader, "small", 1), "");

  const { bytes = 0, firstAt = 0 } = traffic.get("snapshot-request") ?? {};
  const dataBytes = keys * valueBytes;
  const isSentOnce = bytes >= dataBytes && bytes <= 1.1 * dataBytes;
  cluster.expect("a snapshot is sent once", isSentOnce, { bytes });
  const share =
    dataBytes / bytesPerMs / ((traffic.get("snapshot-response")?.lastAt ?? 0) - firstAt);
  cluster.expect("a snapshot fills its link", share >= 0.7, { share });
}

/** Resolves with the text of the error, or with "". */
function put(host: Host, key: string, bytes: number): Promise<string> {
  const { kv } = programOf(host).cluster;
  return kv.put(key, new Uint8Array(bytes), PATIENT).then(() => "", String);
}
