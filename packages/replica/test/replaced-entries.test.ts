/** What a member has read from its log doesn't outlive entries that a new leader replaces. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Raft } from "@holdfast/raft";
import { write } from "@holdfast/testkit";
import { EntryLoader } from "../src/housekeeping/entry-loader.ts";
import { inCluster } from "./cluster.ts";
import { fakeCore } from "./fake-core.ts";
import { tap } from "./interference.ts";
import { bytes } from "./journal.ts";
import { open } from "./wal-scenes.ts";
import { entries } from "./writes.ts";

test("space-7 entries that were read ahead are not applied once a leader has replaced them", () => {
  const cores: Raft[] = [];
  const probe = () => ({ opened: (raft: Raft) => void cores.push(raft) });
  return inCluster({ probe }, async (cluster) => {
    // A member that has never had a leader provides an empty log.
    await cluster.start(1);
    await cluster.stop(1);
    const { log, config } = cores[0] ?? assert.fail();
    const [disk, { clock }] = [cluster.newDisk(1), cluster];
    const { wal } = await open(disk, { segmentBytes: 1 << 20, preallocate: false });
    const raft = { log, config, role: { kind: "follower" }, handed: 0, commit: 3 };
    const core = fakeCore(raft, { requestTurn() {} });
    const loader = new EntryLoader({ core, clock, disk, wal, onDamage: () => assert.fail() });
    const appendAndLoad = async (from: number, term: number): Promise<void> => {
      const added = entries(from, 10, term);
      for (const entry of added) log.push(entry);
      await wal.append(write({ entries: added }));
      log.durable = 10;
      log.unload(9);
      loader.check();
      await cluster.until("the entries are loaded", () => log.loadedUpTo(raft.handed + 1) > 4);
    };
    await wal.append(write({ hardState: { term: 2, vote: 0 } }));
    await appendAndLoad(1, 1);

    log.truncateFrom(4);
    await wal.append(write({ truncateFrom: 4 }));
    Object.assign(raft, { handed: 3, commit: 10 });
    await appendAndLoad(4, 2);

    assert.equal(log.at(4).term, 2);
  });
});

test("sessions-14 a deposed leader sends a command again whose entry the new leader replaces", () =>
  inCluster({}, async (cluster) => {
    await cluster.startAll();
    const id = await cluster.leader();
    const old = cluster.replica(id);
    const opened = await old.clients.propose({ kind: "open", client: 7, nth: 1, ttlMs: 60_000 });
    assert(opened.kind === "opened");
    const { session } = opened;
    const command = { kind: "apply", session, seq: 1, floor: 1, command: bytes("once") } as const;
    tap(cluster, ({ from, to }) => from !== id && to !== id);
    const answer = old.clients.propose(command, { timeoutMs: 30_000 });
    const leads = (other: number) =>
      other !== id && cluster.replica(other).status().leader === other;
    await cluster.until("another member leads", () => [1, 2, 3].some(leads));

    // The old leader learns of the new one, but its log still ends with the entry of its own term.
    tap(cluster, ({ kind, from }) => kind !== "append-response" || from !== id);

    const { machine } = cluster.member(cluster.otherThan(id));
    await cluster.until("the others have the command", () => machine.lines.length > 0);
    tap(cluster, () => true);
    assert.equal((await answer).kind, "applied");
    assert.deepEqual(await cluster.agreed(), ["once"]);
  }));
