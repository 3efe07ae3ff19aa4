/**
 * Disks that fail, or have changed or lost durable data: C17, H9 and H14 of the bug catalogue. A
 * node reports damage by name, uses nothing that it can't trust, and deletes nothing.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { contents } from "./crashes.ts";
import { bytes } from "./journal.ts";

test("H9 H14 a node with a flipped bit in the middle of its log sets its files aside once, and the others go on", async () => {
  await inCluster({ replica: { segmentBytes: 300 } }, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 40);
    await cluster.agreed();
    const victim = await cluster.leader();
    const disk = (await cluster.stop(victim)).kill();
    cluster.member(victim).disk = disk;
    const logs = (await disk.list()).filter((name) => name.endsWith(".log"));
    assert.ok(logs.length > 3, `${logs.length} files`);
    const [, middle = ""] = logs;
    disk.flipBit(middle, disk.bytesOf(middle).length >> 1, 6);
    const before = await contents(disk);
    const sent = cluster.network.sent.get(victim);

    const { lostData, lastIndex } = (await cluster.start(victim)).status();
    assert.match(lostData ?? "", new RegExp(`^Write-ahead log damaged at ${middle}:`));
    assert.equal(lastIndex, 0);
    const after = await contents(disk);
    for (const [name, content] of Object.entries(before)) {
      const isData = !name.endsWith(".tmp") && name !== "applied.dat";
      if (isData) assert.equal(after[`${name}.lost`], content, `${name} is kept`);
    }
    await proposeMany(cluster, 5, "without it");
    assert.equal(cluster.network.sent.get(victim), sent, "it has sent nothing");

    const again = (await cluster.stop(victim)).kill();
    cluster.member(victim).disk = again;
    assert.deepEqual(again.lose("wal"), ["wal-0000000000000001.log"]);
    for (let round = 0; round < 3; round++) {
      await assert.rejects(cluster.start(victim), { code: "STORE_INCOMPLETE" });
    }
    assert.equal((await cluster.agreed()).length, 45);
  });
});

test("nodes that have all set their files aside name the remedy", async () => {
  await inCluster({ replica: { segmentBytes: 300 } }, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 40);
    await cluster.agreed();
    for (const member of cluster.members) {
      member.disk = (await cluster.stop(member.id)).kill();
      member.disk.flipBit("wal-0000000000000002.log", 100, 6);
    }
    await cluster.startAll();
    await cluster.clock.sleep(5000);
    assert.match(cluster.replica(1).status().trouble ?? "", /data aside.*run holdfast recover/);
  });
});

test("H9 with any bit of its log flipped, a node refuses to start or has everything it acknowledged", async (t) => {
  const counts = { refused: 0, started: 0 };
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 6);
    const base = await cluster.stop(1);
    const [name = ""] = (await base.kill().list()).filter((one) => one.endsWith(".log"));
    const { length } = base.bytesOf(name);
    for (let offset = 0; offset < length; offset++) {
      const disk = base.kill();
      disk.flipBit(name, offset, offset % 8);
      cluster.member(1).disk = disk;

      const code = await cluster.start(1).then(
        () => "",
        (error: { code: string }) => error.code,
      );
      if (code !== "") {
        assert.ok(["WAL_DAMAGED", "STORE_VERSION"].includes(code), `${code} at ${offset}`);
        counts.refused++;
        continue;
      }

      await cluster.until("it leads", () => cluster.replica(1).status().role === "leader");
      assert.equal((await cluster.replica(1).propose(bytes("x"))).result, 7, `offset ${offset}`);
      await cluster.stop(1);
      counts.started++;
    }
  });
  t.diagnostic(JSON.stringify(counts));
  assert.ok(counts.refused > 100, JSON.stringify(counts));
});

test("C17 a first start that fails at any disk operation sends nothing, and the next one starts afresh", async () => {
  let failures = 0;
  for (let failAt = 1, isOver = false; !isOver; failAt++) {
    await inCluster({ size: 1 }, async (cluster) => {
      const broken = cluster.newDisk(1, (count) => (count === failAt ? "io" : undefined));
      cluster.member(1).disk = broken;

      const error = await cluster.start(1).then(
        () => undefined,
        (caught: { code: string }) => caught,
      );
      isOver = error === undefined;
      if (isOver) return;
      failures++;

      assert.ok(["io", "WAL_FAILED"].includes(error?.code ?? ""), `${failAt}: ${error}`);
      assert.equal(cluster.network.sent.get(1) ?? 0, 0);

      cluster.member(1).disk = broken.kill();
      await cluster.start(1);
      await cluster.until("it leads", () => cluster.replica(1).status().role === "leader");
      const { result, index, term } = await cluster.replica(1).propose(bytes("first"));
      assert.deepEqual([result, index, term], [1, 2, 1], `failed at ${failAt}`);
    });
  }
  assert.ok(failures > 4, `${failures} failures`);
});

for (const size of [1, 3]) {
  test(`H9 a damaged last write isn't taken for a torn one, in a cluster of ${size}`, async () => {
    await inCluster({ size }, async (cluster) => {
      await cluster.startAll();
      await proposeMany(cluster, 3);
      await cluster.replica(1).snapshot();
      await cluster.replica(1).propose(bytes("the last write"));
      await cluster.clock.sleep(100);
      await cluster.replica(1).read(() => {});
      cluster.crash(1, "all");
      const { disk } = cluster.member(1);
      const name = disk.names().findLast((one) => one.endsWith(".log")) ?? "";
      disk.flipBit(name, Buffer.from(disk.bytesOf(name)).lastIndexOf("last write"), 0);
      const damaged = disk.bytesOf(name);

      if (size === 1) await assert.rejects(cluster.start(1), { code: "WAL_DAMAGED", file: name });
      else assert.match((await cluster.start(1)).status().lostData ?? "", /was on disk/);

      assert.deepEqual(disk.bytesOf(size === 1 ? name : `${name}.lost`), damaged);
    });
  });
}
