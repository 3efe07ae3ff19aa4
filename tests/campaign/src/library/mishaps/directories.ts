/** What happens to the directory of a replica: files are lost, rot, can't be read, or are old. */

import { membersOf } from "@holdfast/raft";
import type { Position } from "@holdfast/replica";
import {
  examineStore,
  remainsOf,
  restoreHeaderBits,
  restoreLogBits,
  restoreSnapshotBit,
} from "@holdfast/replica";
import { PATIENT } from "../checks/checker.ts";
import type { BareReplicas, Changes, Parts } from "./bare-replicas.ts";

/** With these options, a replica that misses ten commands needs a snapshot of several chunks. */
const SHORT_LOG = {
  snapshotEveryEntries: 4,
  snapshotChunkBytes: 200,
  config: { trailingEntries: 0 },
};

/** With files missing, a replica refuses to run alone, but rejoins (fault:directory-lost). */
export async function lostFiles(replicas: BareReplicas): Promise<void> {
  const [victim] = replicas.hosts;
  await replicas.found(SHORT_LOG);
  await replicas.write(victim, 20);
  await victim.replica.close();
  replicas.crash(victim);
  const area = replicas.dice.pick(["identity", "wal", "snapshot"] as const);
  victim.disk.lose(area);
  await replicas.start(victim, { config: { members: membersOf([victim.id]) } });
  await replicas.expectStop(victim, area === "snapshot" ? "STORE_GAP" : "STORE_INCOMPLETE");
  replicas.crash(victim);
  // Without an identity, the files may be those of any cluster, so the operator has to decide.
  if (area === "identity") victim.disk.lose("all");
  await replicas.start(victim);
  const isReported = "lostData" in victim.replica.status();
  replicas.equal("lost data is reported", isReported, area !== "identity");
  await replicas.verify();
}

/** An emptied member with wrong settings serves no second cluster (fault:founder-wiped). */
export async function wrongSettings(replicas: BareReplicas): Promise<void> {
  const {
    dice,
    hosts: [victim, other],
  } = replicas;
  const { id } = victim;
  await replicas.found({ foundingMark: 1 });
  replicas.crash(victim);
  victim.disk.lose("all");
  await replicas.write(other);
  // The first two are other spellings of its address, and the last may be a name for it.
  const address = `${dice.pick([`[FD00:0::0${id}]`, `[fd00::0.0.0.${id}]`, "db"])}:${id}`;
  const listening = ({ network }: Parts): Changes => ({
    network: { ...network, calledWithinMs: 5000 },
  });
  await replicas.start(victim, (parts) => ({
    config: { members: membersOf([id]) },
    addresses: { [id]: address },
    ...listening(parts),
    foundingMark: dice.pick([1, 2]),
  }));
  await replicas.expectStop(victim, "SECOND_CLUSTER");
  await replicas.start(victim, listening);
  // If its address was in doubt, it only learns now that it has to leave its own cluster.
  if (Object(victim.error).code === "SECOND_CLUSTER") await replicas.start(victim, listening);
  await replicas.verify();
}

/** The last replica with committed entries stops, and keeps them (fault:directory-outdated). */
export async function oldCopies(replicas: BareReplicas): Promise<void> {
  const [keeper, ...others] = replicas.hosts;
  await replicas.found(replicas.dice.chance(50) ? SHORT_LOG : {});
  const copies = others.map((host) => ({ host, disk: host.disk.copy() }));
  await replicas.write(keeper);
  const kept = [...replicas.acknowledged];
  const before = keeper.replica.status();
  // A leader hands over when it closes, which begins a term that the copies don't know.
  await keeper.replica.close();
  const after = keeper.replica.status();
  for (const host of replicas.hosts) replicas.crash(host);
  let isTermReused = false;
  const applied = ({ index, term }: Position): void => {
    isTermReused ||= term > before.term && term === after.term && index <= after.lastIndex;
  };
  for (const { host, disk } of copies)
    await replicas.start(Object.assign(host, { disk }), { probe: { applied } });
  await replicas.write(others[0], replicas.dice.between(1, 25));
  // A leader of an earlier term than the keeper's would only be deposed.
  await replicas.start((await replicas.byRole())[0]);
  await replicas.write(others[0]);
  await replicas.start(keeper);
  const follows = await keeper.opened?.read(() => true, PATIENT).catch(() => false);
  if (follows && replicas.judge.excuses("reused-term", isTermReused)) return;
  replicas.expect("mishaps: lost entries are noticed", !follows, `member ${keeper.id} follows`);
  await replicas.expectStop(keeper, "LOG_DIVERGED");
  await keeper.opened?.close();
  for (const host of others) replicas.crash(host);
  await replicas.start(keeper);
  replicas.equal("the last good copy is kept", keeper.commands, kept);
}

/** The steps of `recover --repair-bits` undo a flipped bit in each file (fault:bit-rot). */
export async function flippedBits(replicas: BareReplicas): Promise<void> {
  const {
    dice,
    random,
    hosts: [victim],
  } = replicas;
  await replicas.found();
  await victim.replica.snapshot();
  await replicas.write(victim, 10);
  await victim.replica.close();
  replicas.crash(victim);
  const { disk, files } = victim;
  for (const area of dice.some(["identity", "wal", "snapshot"] as const, dice.between(1, 3))) {
    disk.damage(area, dice.pick(["head", "middle"] as const), "flip-bit", random);
  }
  const examine = () => examineStore(async () => disk.copy());
  replicas.equal("a flipped bit is found", (await examine()).problems.length > 0, true);
  await restoreHeaderBits(disk);
  const examined = await examine();
  replicas.equal("damage doesn't hide the members", remainsOf(examined)?.members.voters, [1, 2, 3]);
  await restoreLogBits(disk);
  for (const { name } of examined.snapshots.damaged) await restoreSnapshotBit(disk, name);
  replicas.equal("a flipped bit is repaired", victim.files, files);
}

/** A follower catches up, although the leader can't read the entries for it (fault:read-failed). */
export async function unreadableLog(replicas: BareReplicas): Promise<void> {
  await replicas.found({ logMemoryBytes: 1, segmentBytes: 500 });
  const [leader, follower] = await replicas.byRole();
  replicas.crash(follower);
  await replicas.write(leader, 25);
  const fault = replicas.dice.pick(["rot", "io", "no-descriptors"] as const);
  if (fault === "rot") leader.disk.damage("wal", "middle", "noise-sector", replicas.random);
  else leader.disk.faults.failNext(fault === "io" ? "read" : "open", fault, 1);
  await replicas.start(follower);
  const isCurrent = (): boolean => follower.commands.length === replicas.acknowledged.length;
  await replicas.until("a follower catches up", isCurrent);
  await replicas.verify();
}

/** A disk fails while its replica starts or receives a snapshot. That costs at most a restart. */
export async function failingDisk(replicas: BareReplicas): Promise<void> {
  const { dice } = replicas;
  await replicas.found({ ...SHORT_LOG, logMemoryBytes: dice.pick([1, 1e6]) });
  const [leader, victim] = await replicas.byRole();
  for (let round = 0; round < 5; round++) {
    replicas.crash(victim);
    await replicas.write(leader, 10);
    const starting = replicas.start(victim);
    if (dice.chance(60)) await starting;
    const operation = dice.pick([
      "open",
      "read",
      "read",
      "create",
      "write",
      "sync",
      "rename",
      "remove",
      "sync-directory",
    ] as const);
    const needsSpace = ["create", "write", "sync-directory"].includes(operation);
    victim.disk.faults.failNext(
      operation,
      needsSpace && dice.chance(50) ? "no-space" : "io",
      1,
      dice.spreadWhole(1, 12) - 1,
    );
    await starting;
    const isCurrent = (): boolean => victim.commands.length === replicas.acknowledged.length;
    await replicas.until("a follower catches up", () => isCurrent() || victim.error !== undefined);
    replicas.expect("a failed disk is named as the cause", isOfDisk(victim.error), victim.error);
    victim.disk.faults.heal();
  }
  await replicas.start(victim);
  await replicas.verify();
}

/** On a full disk, the older snapshot makes way for a start (space-2, fault:disk-full). */
export async function fullDisk(replicas: BareReplicas): Promise<void> {
  const [victim] = replicas.hosts;
  await replicas.found({ preallocate: false });
  for (const count of [20, 2]) {
    await replicas.write(victim, count);
    await victim.replica.snapshot();
  }
  await victim.replica.close();
  const full = victim.disk.faults.fill(victim.disk.usedBytes());
  await replicas.start(victim);
  const found = victim.replica.peek(() => victim.commands);
  replicas.equal("all have what was acknowledged", found, replicas.acknowledged);
  full.lift();
  await replicas.verify();
}

function isOfDisk(error: unknown): boolean {
  const { code, cause } = Object(error);
  // A snapshot that can't be read leaves a gap before the log.
  const codes = ["io", "no-space", "DISK_FAILED", "WAL_FAILED"];
  return error === undefined || codes.includes(code === "STORE_GAP" ? cause?.code : code);
}
