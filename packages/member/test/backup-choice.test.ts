/** Which of the backups in one or several folders a restore takes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { membersOf } from "@holdfast/raft";
import { candidatesIn, type Holding } from "../src/backups/backup-choice.ts";
import { backupName, partsOfName, timeOf } from "../src/backups/backup-names.ts";
import { checkOwner } from "../src/backups/backup-owner.ts";
import { decide, isOffer, type Offer } from "../src/backups/offers.ts";

function holding(clusterId: number, date: number, more: Partial<Holding> = {}): Holding {
  const newest = { name: `${clusterId} at ${date}`, index: date, isEmpty: false };
  return { clusterId, time: timeOf(date), origin: undefined, newest, ...more };
}

function offer(number: number, holdings: readonly Holding[], mayRestore = true): Offer {
  return { number, holdings, mayRestore, isRestoring: false, restorers: [] };
}

const from = (clusterId: number, date: number) => ({ origin: { clusterId, time: timeOf(date) } });
const EMPTY = { newest: { name: "empty", index: 2, isEmpty: true } };
const left = (...holdings: Holding[]) => candidatesIn(holdings).map(({ clusterId }) => clusterId);

test("restore-1 the name of a backup has its date, and the cluster that its own continues", () => {
  const date = Date.UTC(2026, 0, 5, 10, 11, 12, 13);
  const plain = { time: timeOf(date), clusterId: 7, origin: undefined };
  const name = backupName(plain, 2, 255);
  assert.equal(name, "holdfast-20260105T101112.013Z-cluster-7-member-2-000000ff.snap");
  assert.deepEqual(partsOfName(name), plain);
  const restored = { time: timeOf(date), clusterId: 9, ...from(7, date - 1000) };
  assert.deepEqual(partsOfName(backupName(restored, 1, 1)), restored);
  assert.doesNotMatch(backupName(restored, 1, 1), /-cluster-7-/, "scripts of 0.4 look for that");
  const named = { ...restored, deployment: "0a1b2c3d" };
  assert.deepEqual(partsOfName(backupName(named, 1, 1)), named);
  assert.equal(partsOfName("monday.snap"), undefined);
});

test("restore-4 after several disasters, only the last cluster is left", () => {
  assert.deepEqual(
    left(holding(1, 10), holding(2, 30, from(1, 20)), holding(3, 50, from(2, 40))),
    [3],
  );
});

test("restore-4 a later date alone doesn't decide between two clusters", () => {
  assert.deepEqual(left(holding(1, 10), holding(2, 30)), [2, 1]);
  assert.deepEqual(
    left(holding(1, 10), holding(2, 30, from(1, 20)), holding(3, 50, from(1, 40))),
    [3, 2],
  );
});

test("restore-4 a cluster that has lived on after it was copied is not passed over", () => {
  assert.deepEqual(left(holding(1, 10), holding(1, 25), holding(2, 30, from(1, 20))), [2, 1]);
});

test("restore-4 an empty cluster counts only if no other has data", () => {
  assert.deepEqual(left(holding(1, 10), holding(2, 30, EMPTY)), [1]);
  assert.deepEqual(left(holding(1, 10, EMPTY), holding(2, 30, EMPTY)), [2]);
});

test("restore-6 the founder with the highest index restores, whatever the clocks said", () => {
  const ahead = holding(1, 5, { newest: { name: "ahead", index: 99, isEmpty: false } });
  const offers = [offer(1, [holding(1, 10)]), offer(2, [ahead]), offer(3, [ahead])];
  assert.deepEqual(decide(offers, "b"), { by: offers[1], backup: ahead.newest });
});

test("restore-6 a founder without the option counts, but doesn't restore", () => {
  const [old, newer] = [holding(1, 10), holding(1, 20)];
  const asked = decide([offer(1, [old]), offer(2, [newer], false)], "b");
  assert.match(String(asked), /member 2 has the newest backup.*set backup.restore there too/);
  const shared = [offer(1, [newer], false), offer(2, [newer])];
  assert.deepEqual(decide(shared, "b"), { by: shared[1], backup: newer.newest });
});

test("restore-6 if the last cluster has only damaged backups, an earlier one isn't taken", () => {
  const damaged = holding(2, 30, { ...from(1, 20), newest: undefined });
  const asked = decide([offer(1, [holding(1, 10)]), offer(2, [damaged])], "b");
  assert.match(String(asked), /all backups of cluster 2 .* are damaged/);
});

test("restore-7 a backup is a stranger's if its DNS name or all its addresses differ", async () => {
  const nameOf = (deployment?: string): string =>
    backupName({ ...holding(7, 10), deployment }, 1, 1);
  const cases: readonly [file: string, address: string, own: string | undefined, isOwn: boolean][] =
    [
      [nameOf("a"), "10.0.0.9:1", "a", true],
      [nameOf("a"), "db1:1", "b", false],
      [nameOf("a"), "db1:1", undefined, false],
      [nameOf(), "DB1:1", undefined, true],
      [nameOf(), "other:1", undefined, false],
      [nameOf(), "other:1", "a", false],
      [nameOf(), "127.0.0.1:0", undefined, true],
      ["monday.snap", "other:1", undefined, false],
      ["monday.snap", "10.0.0.9:1", "a", true],
    ];
  for (const [file, address, deployment, isOwn] of cases) {
    const members = { ...membersOf([1]), nodes: [{ id: 1, storeId: 1, name: "1", address }] };
    const header = { clusterId: 7, meta: { index: 1, term: 1, time: 0, members } };
    const founders = { deployment, addresses: ["db1:1", "db2:1"], clusterAt: async () => 0 };
    const checked = checkOwner(file, header, founders);
    await (isOwn ? checked : assert.rejects(checked, /had another DNS name or list/, file));
  }
});

test("an answer that is not an offer is recognized", () => {
  assert.ok(isOffer(offer(1, [holding(1, 10)])));
  const wrong = [undefined, {}, { ...offer(1, []), holdings: [null] }, offer(1, [holding(-1, 10)])];
  for (const value of wrong) assert.ok(!isOffer(value));
});
