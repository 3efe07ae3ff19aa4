/**
 * Incoming snapshots between the core and the store: what is stored, checked and discarded, and
 * when.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SnapshotChunk, SnapshotMeta } from "@holdfast/raft";
import { decideMaybe } from "@holdfast/replica";
import { type ChunkOptions, SnapshotChunks } from "../src/housekeeping/chunks.ts";
import { DiskError } from "../src/ports.ts";
import { makeDisk } from "./crashes.ts";
import { fakeCore } from "./fake-core.ts";
import { open, transferOf } from "./snapshot-scenes.ts";
import { snapshotMeta } from "./writes.ts";

const WAITING_BYTES_MAX = 100;

type Store = ChunkOptions["store"];

/** Incoming chunks on `store`, with a core that the test controls. */
function sceneOn(store: Store) {
  const log: string[] = [];
  const raft = {
    config: { id: 1 },
    commit: 0,
    role: { kind: "follower", incoming: undefined as { meta: SnapshotMeta } | undefined },
    outbox: { snapshot: undefined as SnapshotMeta | undefined },
  };
  let isWanted: (meta: SnapshotMeta) => boolean = () => true;
  const core = fakeCore(raft, {
    step: (input) => {
      assert(input.kind === "snapshot-checked");
      log.push(`checked ${input.index} ${input.ok}`);
      const meta = { ...snapshotMeta(input.index, input.term) };
      if (isWanted(meta)) raft.outbox.snapshot = meta;
      return { ok: true, first: 0, last: 0, term: 0 };
    },
    diskFailed: (doing, cause) => log.push(`failed ${doing}: ${(cause as Error).message}`),
  });
  const timers: (() => void)[] = [];
  const clock = {
    setTimer: (_delayMs: number, run: () => void) => {
      timers.push(run);
      return { cancel: () => {} };
    },
  };
  const incoming = new SnapshotChunks({ core, store, clock, waitingBytesMax: WAITING_BYTES_MAX });
  return {
    log,
    incoming,
    timers,
    expect: (meta: SnapshotMeta | undefined) => {
      raft.role.incoming = meta === undefined ? undefined : { meta };
    },
    /** Decides whether the core will install a snapshot that passed its check. */
    onChecked: (decide: typeof isWanted) => {
      isWanted = decide;
    },
  };
}

/** A store that accepts everything and logs it. */
function loggingStore(log: string[]): Store {
  return {
    chunkBytes: 1,
    chunk: async () => undefined,
    receive: async ({ offset }) => {
      log.push(`keep ${offset}`);
    },
    check: async () => true,
    discard: async ({ index }) => {
      log.push(`discard ${index}`);
    },
    dropIncoming: async () => {},
  };
}

function chunkOf(offset: number, bytes: number, done: boolean): SnapshotChunk {
  return { from: 2, snapshot: snapshotMeta(9, 2), offset, data: new Uint8Array(bytes), done };
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("E12 a second transfer of a snapshot that is already installed changes nothing in the store", async () => {
  const disk = makeDisk();
  const store = await open(disk);
  const { chunks, meta } = await transferOf(300);
  const { incoming, log, expect, onChecked } = sceneOn(store);
  // The sender was replaced while the first transfer was being checked. The core now waits for a
  // second transfer, and takes the result for that of the second.
  onChecked(() => {
    expect(undefined);
    void store.install(meta);
    return true;
  });

  expect(meta);
  for (const chunk of chunks) incoming.keep(chunk);
  for (const chunk of chunks) incoming.keep(chunk);
  await settle();

  assert.deepEqual(log, [`checked ${meta.index} true`]);
  assert.deepEqual(store.newest(), meta);
  assert.equal((await disk.list()).length, 1, "the second transfer leaves no file");
});

test("E11 a checked snapshot stays on disk only if the core is going to install it", async () => {
  for (const isAwaited of [false, true]) {
    const disk = makeDisk();
    const store = await open(disk);
    const { chunks, meta } = await transferOf(300);
    const { incoming, expect, onChecked } = sceneOn(store);
    onChecked(() => isAwaited);
    expect(meta);
    for (const chunk of chunks) incoming.keep(chunk);
    await settle();
    assert.equal((await disk.list()).length, isAwaited ? 1 : 0);
  }
});

test("a transfer with a chunk that the core did not expect starts again at the first chunk", async () => {
  const kept: string[] = [];
  const { incoming, log, expect } = sceneOn(loggingStore(kept));
  expect(snapshotMeta(9, 2));
  incoming.keep(chunkOf(0, 5, false));
  await settle();

  expect(undefined);
  incoming.keep(chunkOf(5, 5, false));
  await settle();
  expect(snapshotMeta(9, 2));
  incoming.keep(chunkOf(10, 5, true));
  await settle();

  assert.deepEqual(kept, ["keep 0"]);
  assert.deepEqual(log, ["checked 9 false"]);

  for (const [offset, done] of [
    [0, false],
    [5, true],
  ] as const) {
    incoming.keep(chunkOf(offset, 5, done));
  }
  await settle();
  assert.deepEqual(kept, ["keep 0", "keep 0", "keep 5"]);
  assert.deepEqual(log, ["checked 9 false", "checked 9 true"]);
});

test("more than waitingBytesMax queued for a slow disk is reported, until the disk catches up", async () => {
  const ends: (() => void)[] = [];
  const store = loggingStore([]);
  const slow = { ...store, receive: () => new Promise<void>((resolve) => ends.push(resolve)) };
  const { incoming, expect } = sceneOn(slow);
  expect(snapshotMeta(9, 2));

  for (const offset of [0, 60]) incoming.keep(chunkOf(offset, 60, false));
  await settle();
  assert.equal(incoming.isOverloaded, false, "the first is being written, the second waits");
  incoming.keep(chunkOf(120, 60, false));
  assert.equal(incoming.isOverloaded, true);

  ends[0]?.();
  await settle();
  assert.equal(incoming.isOverloaded, false);
});

test("the result of a slow check doesn't touch the disk after stop()", async (t) => {
  const kept: string[] = [];
  const { incoming, log, expect, onChecked, timers } = sceneOn(loggingStore(kept));
  onChecked(() => false);
  decideMaybe((point) => point === "snapshots: take long to check one");
  t.after(() => decideMaybe(undefined));

  expect(snapshotMeta(9, 2));
  incoming.keep(chunkOf(0, 5, true));
  await settle();
  await incoming.stop();
  assert.equal(timers.length, 1, "the check takes long");

  timers[0]?.();
  await settle();
  assert.deepEqual(log, ["checked 9 true"]);
  assert.deepEqual(kept, ["keep 0"]);
});

test("a file that can't be removed is reported as a failure of the disk", async () => {
  const bad = {
    ...loggingStore([]),
    discard: () => Promise.reject(new DiskError("io", "Bad sector")),
  };
  const { incoming, log, expect, onChecked } = sceneOn(bad);
  onChecked(() => false);
  expect(snapshotMeta(9, 2));
  incoming.keep(chunkOf(0, 5, true));
  await settle();
  assert.deepEqual(log, ["checked 9 true", "failed removing a snapshot: Bad sector"]);
});
