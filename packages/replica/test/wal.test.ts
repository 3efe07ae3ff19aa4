/**
 * The write-ahead log on a healthy disk: a restart finds what was written, few writes and syncs are
 * needed, and space is freed.
 */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ConfigError, InvariantError, membersOf, type Write } from "@holdfast/raft";
import { openWal, type Recovered, type Wal, WalClosedError } from "@holdfast/replica";
import { IDENTITY, write } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { hasWal } from "../src/store/wal/open-wal.ts";
import { makeDisk } from "./crashes.ts";
import { entries, entry, model, snapshotMeta, summary } from "./writes.ts";

describe("wal", () => {
  it("a new log is empty", async () => {
    const disk = makeDisk();
    assert.equal(await hasWal(disk), false);
    const { wal, recovered } = await open(disk);
    assert.equal(summary(recovered), "term 0 vote 0 start 0^0");
    assert.equal(recovered.tornBytes, 0);
    assert.equal(await hasWal(disk), true);
    assert.equal(wal.lastIndex, 0);
    await wal.close();
  });

  it("a restart copies the entries out of their segment, unless the log is long", async () => {
    const sharesMemory = async (count: number): Promise<boolean> => {
      const disk = makeDisk();
      const { wal } = await open(disk);
      const first = entry(1, 1, "a");
      const all = Array.from({ length: count }, (_, nth) => ({ ...first, index: nth + 1 }));
      await wal.append(write({ hardState: { term: 1, vote: 0 }, entries: all }));
      await wal.close();
      const found = (await open(disk)).recovered.entries;
      assert.deepEqual([found.length, found.at(-1)], [count, all.at(-1)]);
      return found[0]?.data.buffer === found[1]?.data.buffer;
    };
    assert.deepEqual([await sharesMemory(2), await sharesMemory(200_001)], [false, true]);
  });

  it("a restart finds hard state and entries in the order they were written", async () => {
    const disk = makeDisk();
    const writes = [
      write({ hardState: { term: 1, vote: 3 } }),
      write({ entries: entries(1, 3, 1) }),
      write({ hardState: { term: 2, vote: 0 }, truncateFrom: 3, entries: entries(3, 4, 2) }),
    ];
    const { wal } = await open(disk);
    for (const one of writes) await wal.append(one);
    assert.equal(wal.lastIndex, 4);
    await wal.close();

    const { recovered } = await open(disk);

    assert.equal(summary(recovered), model(writes));
    assert.equal(recovered.tornBytes, 0);
  });

  it("a long log is read and copied over many turns", async () => {
    const disk = makeDisk();
    const options = { identity: IDENTITY, segmentBytes: 8 << 20, preallocate: false };
    const { wal } = await openWal(disk, options);
    await wal.append(write({ hardState: { term: 1, vote: 0 } }));
    for (let last = 1000; last <= 30_000; last += 1000)
      await wal.append(write({ entries: entries(last - 999, last, 1) }));
    await wal.close();
    let turns = 0;
    const soon = (run: () => void): void => {
      turns++;
      run();
    };

    const { recovered } = await openWal(disk, { ...options, clock: { soon } });

    assert.equal(recovered.entries.length, 30_000);
    assert.ok(turns >= 6, `${turns} turns`);
  });

  it("a restart finds entry kinds, large numbers, and empty and large payloads unchanged", async () => {
    const disk = makeDisk();
    const large = 2 ** 52;
    const first = write({
      hardState: { term: large, vote: large - 1 },
      snapshot: snapshotMeta(large, large),
    });
    const big = new Uint8Array(300_000).fill(5);
    const second = write({
      entries: [
        { index: large + 1, term: large, time: 0, kind: "noop", data: new Uint8Array(0) },
        {
          index: large + 2,
          term: large,
          time: 5,
          kind: "members",
          data: new Uint8Array(0),
          members: membersOf([1, 2, 300]),
        },
        { index: large + 3, term: large + 1, time: large, kind: "command", data: big },
      ],
    });
    const { wal } = await open(disk);
    await Promise.all([wal.append(first), wal.append(second)]);
    await wal.close();

    const { recovered } = await open(disk);

    assert.deepEqual(recovered.hardState, first.hardState);
    assert.deepEqual(recovered.start, { index: large, term: large });
    assert.deepEqual(recovered.entries, second.entries);
  });

  it("a recovered payload doesn't keep its whole segment in memory", async () => {
    const disk = makeDisk();
    await (await open(disk)).wal.append(write({ entries: entries(1, 2, 1) }));
    const { recovered } = await open(disk.kill());
    for (const { data } of recovered.entries) assert.equal(data.buffer.byteLength, data.length);
  });

  it("appends of the same turn share a write and a sync", async () => {
    const { wal, seen } = await openWatched();
    await Promise.all(entries(1, 50, 1).map((one) => wal.append(write({ entries: [one] }))));
    assert.deepEqual(seen, ["write", "sync"]);
    await wal.close();
  });

  it("appends that arrive during a sync share the next write and sync", async () => {
    const [first, ...others] = entries(1, 50, 1);
    assert.ok(first !== undefined);
    const late: Promise<void>[] = [];
    const { wal, seen } = await openWatched((operation) => {
      if (operation !== "sync" || late.length > 0) return;
      for (const one of others) late.push(wal.append(write({ entries: [one] })));
    });
    await wal.append(write({ entries: [first] }));
    await Promise.all(late);
    assert.equal(wal.lastIndex, 50);
    assert.deepEqual(seen, ["write", "sync", "write", "sync"]);
    await wal.close();
  });

  it("callers that append again after a shared sync share the next one", async () => {
    const { wal, seen } = await openWatched();
    let index = 0;
    const writeThrice = async () => {
      for (let round = 1; round <= 3; round++) {
        index += 1;
        await wal.append(write({ entries: [entry(index, 1)] }));
      }
    };
    await Promise.all(Array.from({ length: 20 }, writeThrice));
    assert.equal(wal.lastIndex, 60);
    assert.deepEqual(seen, ["write", "sync", "write", "sync", "write", "sync"]);
    await wal.close();
  });

  it("appends resolve in the order of the calls", async () => {
    const { wal } = await open(makeDisk(), { segmentBytes: 100 });
    const order: number[] = [];
    const all = entries(1, 20, 1).map((one) =>
      wal.append(write({ entries: [one] })).then(() => order.push(one.index)),
    );
    await Promise.all(all);
    assert.deepEqual(
      order,
      entries(1, 20, 1).map((one) => one.index),
    );
    await wal.close();
  });

  it("an empty write is a barrier: it resolves after all earlier writes and does no I/O", async () => {
    const disk = makeDisk();
    const { wal } = await open(disk);
    const order: string[] = [];
    const first = wal.append(write({ entries: [entry(1, 1)] })).then(() => order.push("entry"));
    const second = wal.append(write()).then(() => order.push("barrier"));
    await Promise.all([first, second]);
    assert.deepEqual(order, ["entry", "barrier"]);
    const operations = disk.operations;
    await wal.append(write());
    assert.equal(disk.operations, operations);
    await wal.close();
  });

  it("a restart finds a whole log of many segments", async () => {
    const disk = makeDisk();
    const writes = entries(1, 100, 1).map((one) => write({ entries: [one] }));
    const { wal } = await open(disk, { segmentBytes: 200 });
    for (const one of writes) await wal.append(one);
    assert.ok(wal.segmentCount > 10, `${wal.segmentCount} segments`);
    await wal.close();
    const { recovered } = await open(disk, { segmentBytes: 200 });
    assert.equal(summary(recovered), model(writes));
  });

  it("compaction deletes old segments, and a restart finds the rest of the log", async () => {
    const disk = makeDisk();
    const { wal } = await open(disk, { segmentBytes: 200 });
    const writes: Write[] = [];
    const append = async (one: Write): Promise<void> => {
      writes.push(one);
      await wal.append(one);
    };
    await append(write({ hardState: { term: 1, vote: 2 } }));
    for (const one of entries(1, 100, 1)) await append(write({ entries: [one] }));

    const before = wal.usedBytes;
    await append(write({ compactTo: 95, compactTerm: 1 }));
    assert.ok(wal.usedBytes < before / 5, `${before} to ${wal.usedBytes} bytes`);
    await wal.close();
    assert.equal(disk.usedBytes(), wal.usedBytes);

    const { recovered } = await open(disk, { segmentBytes: 200 });
    assert.equal(summary(recovered), model(writes));
  });

  it("segments are removed oldest first, and each removal is durable before the next", async () => {
    const seen: string[] = [];
    const disk = makeDisk({
      onOperation: (_count, operation, name) => {
        if (operation === "remove" || operation === "sync-directory") {
          seen.push(operation === "remove" ? name : "sync");
        }
        return undefined;
      },
    });
    const { wal } = await open(disk, { segmentBytes: 200 });
    for (const one of entries(1, 30, 1)) await wal.append(write({ entries: [one] }));

    seen.length = 0;
    await wal.append(write({ compactTo: 30, compactTerm: 1 }));
    await wal.close();

    const removed = seen.filter((one) => one !== "sync");
    assert.ok(removed.length > 3, `${removed.length} removed`);
    assert.deepEqual(removed, [...removed].sort());
    for (const name of removed) assert.equal(seen[seen.indexOf(name) + 1], "sync");
  });

  it("installing a snapshot empties the log and deletes all older segments", async () => {
    const disk = makeDisk();
    const { wal } = await open(disk, { segmentBytes: 200 });
    for (const one of entries(1, 50, 1)) await wal.append(write({ entries: [one] }));
    await wal.append(write({ snapshot: snapshotMeta(80, 3), hardState: { term: 3, vote: 0 } }));
    await wal.append(write({ entries: entries(81, 82, 3) }));
    await wal.close();
    const { wal: again, recovered } = await open(disk, { segmentBytes: 200 });
    const expected = "term 3 vote 0 start 80^3 81^3c:entry-81-3 82^3c:entry-82-3";
    assert.equal(summary(recovered), expected);
    assert.ok(again.segmentCount <= 3, `${again.segmentCount} segments`);
    await again.close();
  });

  it("a log of 30 short entries takes less than 2,000 bytes, as the course suite requires", async () => {
    const { wal } = await open(makeDisk(), { segmentBytes: 512 });
    let most = 0;
    for (let index = 1; index <= 600; index += 1) {
      const term = Math.ceil(index / 60);
      await wal.append(
        write({ hardState: { term, vote: 1 }, entries: [entry(index, term, "123456789")] }),
      );
      if (index % 10 === 0 && index > 30) {
        await wal.append(
          write({ compactTo: index - 30, compactTerm: Math.ceil((index - 30) / 60) }),
        );
      }
      most = Math.max(most, wal.usedBytes);
    }
    assert.ok(most < 2000, `${most} bytes`);
    await wal.close();
  });

  it("an entry adds less than 3 bytes to its payload in a batch, and at most 16 bytes alone", async () => {
    const { wal } = await open(makeDisk());
    const before = wal.usedBytes;
    await wal.append(write({ entries: entries(1, 100, 1) }));
    const payload = entries(1, 100, 1).reduce((sum, one) => sum + one.data.length, 0);
    const overhead = (wal.usedBytes - before - payload) / 100;
    assert.ok(overhead < 3, `${overhead} bytes per entry`);
    await wal.append(write({ entries: [entry(101, 1, "x")] }));
    const single = wal.usedBytes - before - payload - overhead * 100 - 1;
    assert.ok(single <= 16, `${single} bytes for a single entry`);
    await wal.close();
  });

  it("repeated restarts without new writes take no more space", async () => {
    let disk = makeDisk();
    const { wal } = await open(disk);
    await wal.append(write({ entries: entries(1, 5, 1) }));
    await wal.close();
    let used = 0;
    for (let round = 0; round < 10; round += 1) {
      disk = disk.kill();
      const { wal: again, recovered } = await open(disk);
      assert.equal(recovered.entries.length, 5);
      if (round > 0) assert.equal(again.usedBytes, used);
      used = again.usedBytes;
    }
  });
});

describe("wal with preallocated segments", () => {
  it("old segments are reused for new ones, and a restart finds the log", async () => {
    const seen = new Set<string>();
    const disk = makeDisk({
      onOperation: (_count, operation, name) => {
        seen.add(`${operation} ${name.startsWith("wal-0") ? "segment" : name}`);
        return undefined;
      },
    });
    const options = { segmentBytes: 2000, preallocate: true };
    const { wal } = await open(disk, options);
    const writes: Write[] = [];
    for (let index = 1; index <= 600; index += 1) {
      writes.push(write({ entries: [entry(index, 1)] }));
      if (index % 100 === 0) writes.push(write({ compactTo: index - 10, compactTerm: 1 }));
    }

    for (const one of writes) await wal.append(one);
    await wal.close();

    assert.ok(seen.has("rename segment"), "a segment became the spare");
    assert.ok(seen.has("rename wal-spare.tmp"), "the spare became a segment");
    const { recovered } = await open(disk, options);
    assert.equal(summary(recovered), model(writes));
  });

  it("old records in a recycled segment are never taken for new ones", async () => {
    const options = { segmentBytes: 1000, preallocate: true };
    let disk = makeDisk();
    const writes: Write[] = [];
    for (let round = 0; round < 30; round += 1) {
      const { wal, recovered } = await open(disk, options);
      assert.equal(summary(recovered), model(writes), `round ${round}`);
      assert.equal(recovered.tornBytes, 0, `round ${round}`);
      for (let count = 0; count < 17; count += 1) {
        const index = round * 17 + count + 1;
        const one = write({ entries: [entry(index, 1)], compactTo: index, compactTerm: 1 });
        writes.push(one);
        await wal.append(one);
      }
      disk = disk.kill();
    }
  });

  it("a disk with space for the log but not for a spare segment is not a failure", async () => {
    const disk = makeDisk({ capacityBytes: 3000 });
    const { wal } = await open(disk, { segmentBytes: 2500, preallocate: true });
    for (const one of entries(1, 60, 1)) await wal.append(write({ entries: [one] }));
    await wal.close();
    assert.equal(wal.failure, undefined);
    const { recovered } = await open(disk, { segmentBytes: 2500, preallocate: false });
    assert.equal(recovered.entries.length, 60);
  });
});

describe("wal refuses", () => {
  it("an append after close", async () => {
    const { wal } = await open(makeDisk());
    await wal.close();
    await wal.close();
    await assert.rejects(wal.append(write()), WalClosedError);
  });

  it("segmentBytes that are not a positive integer", async () => {
    for (const segmentBytes of [0, -1, 1.5, Number.NaN]) {
      await assert.rejects(open(makeDisk(), { segmentBytes }), ConfigError);
    }
  });

  const contradictions: readonly [string, Write][] = [
    ["a gap between entries", write({ entries: [entry(7, 1)] })],
    ["a truncation before the start", write({ truncateFrom: 2 })],
    ["a compaction past the end", write({ compactTo: 9, compactTerm: 1 })],
    ["a compaction that goes back", write({ compactTo: 1, compactTerm: 1 })],
    ["a snapshot that goes back", write({ snapshot: snapshotMeta(1, 1) })],
    ["a term that goes back", write({ hardState: { term: 1, vote: 0 } })],
    ["a second vote in a term", write({ hardState: { term: 2, vote: 1 } })],
  ];
  for (const [what, bad] of contradictions) {
    it(`${what}, and keeps nothing of it`, async () => {
      const disk = makeDisk();
      const { wal } = await open(disk);
      const good = [
        write({ hardState: { term: 2, vote: 3 }, entries: entries(1, 5, 1) }),
        write({ compactTo: 2, compactTerm: 1 }),
      ];
      for (const one of good) await wal.append(one);
      await assert.rejects(wal.append(bad), InvariantError);
      await wal.close();
      assert.equal(summary((await open(disk)).recovered), model(good));
    });
  }
});

/** A new log, and the operations on its disk from then on. `hook` is called with each. */
async function openWatched(
  hook: (operation: string) => void = () => {},
): Promise<{ wal: Wal; seen: string[] }> {
  const seen: string[] = [];
  let isOpen = false;
  const onOperation = (_count: number, operation: string): undefined => {
    if (!isOpen) return;
    seen.push(operation);
    hook(operation);
  };
  const { wal } = await open(makeDisk({ onOperation }));
  isOpen = true;
  return { wal, seen };
}

function open(
  disk: SimDisk,
  options: { segmentBytes?: number; preallocate?: boolean } = {},
): Promise<{ wal: Wal; recovered: Recovered }> {
  return openWal(disk, { identity: IDENTITY, segmentBytes: 4096, preallocate: false, ...options });
}
