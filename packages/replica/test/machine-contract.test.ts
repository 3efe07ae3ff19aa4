/** State machines that freeze their snapshots, or keep their state themselves (§7). */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Moment, Position } from "@holdfast/replica";
import { type Cluster, type ClusterOptions, type Failure, inCluster } from "./cluster.ts";
import { proposeMany } from "./compacted.ts";
import { bytes, Journal } from "./journal.ts";

/** Keeps every line on disk, together with its position. */
class KeptJournal extends Journal {
  kept: { at: Position; lines: readonly string[] } = { at: { index: 0, term: 0 }, lines: [] };
  /** Does not reach the disk while this is true. */
  isLazy = false;
  deadline = Number.POSITIVE_INFINITY;

  constructor(before?: Journal) {
    super();
    if (before instanceof KeptJournal) this.kept = before.kept;
  }

  position(): Position {
    this.lines = [...this.kept.lines];
    return this.kept.at;
  }

  override apply(command: Uint8Array, at: Position): number | Promise<number> {
    const result = super.apply(command, at);
    if (!this.isLazy) this.#keep(at);
    return result;
  }

  override async restore(chunks: AsyncIterable<Uint8Array>, at?: Position): Promise<void> {
    await super.restore(chunks);
    this.deadline = Number.POSITIVE_INFINITY;
    if (at !== undefined) this.#keep(at);
  }

  #keep({ index, term }: Position): void {
    this.kept = { at: { index, term }, lines: [...this.lines] };
  }
}

const KEPT: ClusterOptions = {
  config: { trailingEntries: 0 },
  machine: (before) => new KeptJournal(before),
};

test("after resume() commands are applied while the snapshot is read, and are not in it", async () => {
  await inCluster({ size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 20);
    const { machine } = cluster.member(1);
    Object.assign(machine, {
      snapshot: async function* (resume: () => void): AsyncGenerator<Uint8Array> {
        const frozen = [...machine.lines];
        resume();
        for (const line of frozen) {
          await cluster.clock.sleep(100);
          yield bytes(`${line}\n`);
        }
      },
    });

    const taken = cluster.replica(1).snapshot();
    const since = cluster.clock.now();
    await proposeMany(cluster, 10, "meanwhile");

    assert.ok(cluster.clock.now() - since < 100, "no command has waited for a chunk");
    assert.equal(cluster.replica(1).status().snapshotProgress?.kind, "taking");
    await taken;
    cluster.crash(1);
    await cluster.start(1);
    assert.equal(cluster.member(1).machine.given.length, 10, "the snapshot has the first 20");
    await cluster.leader();
    assert.equal((await cluster.agreed()).length, 30);
  });
});

test("a machine that keeps its state gets no command twice, and no snapshot at the start", async () => {
  await inCluster(KEPT, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 10);
    await cluster.agreed();
    await cluster.replica(1).snapshot();
    await proposeMany(cluster, 10, "more");
    const lines = await cluster.agreed();

    for (const { id } of cluster.members) cluster.crash(id);
    await cluster.startAll();
    for (const { machine } of cluster.members) assert.deepEqual(machine.lines, lines);
    await proposeMany(cluster, 1, "last");

    assert.deepEqual(await cluster.agreed(), [...lines, "last 1"]);
    for (const { machine } of cluster.members) {
      assert.equal(machine.restores, 0);
      assert.equal(machine.given.length, 1);
    }
  });
});

test("thesis §3.8 a machine that keeps its state is never ahead of its node's log, even after a power loss", async () => {
  const slow = { id: 0 };
  await inCluster({ ...KEPT, syncMs: (id) => (id === slow.id ? 50 : 0.5) }, async (cluster) => {
    await cluster.startAll();
    slow.id = await cluster.follower();
    for (let round = 1; round <= 5; round++) {
      await proposeMany(cluster, 3, `round ${round}`);
      cluster.crash(slow.id);
      await cluster.start(slow.id);
    }
    assert.equal((await cluster.agreed()).length, 15);
    assert.deepEqual(cluster.member(slow.id).failures, []);
  });
});

test("§7 a machine whose position is before the newest snapshot is restored from it", async () => {
  await inCluster({ ...KEPT, size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 5);
    (cluster.member(1).machine as KeptJournal).isLazy = true;
    await proposeMany(cluster, 5, "lost");
    await cluster.replica(1).snapshot();
    await cluster.clock.sleep(50);
    assert.ok(cluster.replica(1).status().logStart > 5);

    cluster.crash(1);
    await cluster.start(1);

    const { machine } = cluster.member(1);
    assert.equal(machine.lines.length, 10);
    assert.deepEqual([machine.restores, machine.given.length], [1, 0]);
  });
});

/** Restarts the only node twice. In between, it takes a snapshot at the first entry of a term. */
async function snapshotWhileIdle(cluster: Cluster, beforeStart = (): void => {}): Promise<void> {
  await cluster.stop(1);
  await cluster.start(1);
  await cluster.agreed();
  const index = await cluster.replica(1).snapshot();
  assert.ok(index > (cluster.member(1).machine as KeptJournal).kept.at.index);
  await cluster.stop(1);
  beforeStart();
  await cluster.start(1);
}

for (const commands of [0, 3]) {
  test(`machine-8 a machine that has kept all of ${commands} commands isn't restored from a later snapshot`, async () => {
    await inCluster({ ...KEPT, size: 1 }, async (cluster) => {
      await cluster.start(1);
      await cluster.leader();
      await proposeMany(cluster, commands);
      for (let round = 0; round < 3; round++) {
        await snapshotWhileIdle(cluster);
        assert.equal(cluster.member(1).machine.restores, 0);
      }
      await proposeMany(cluster, 1, "last");
      assert.equal((await cluster.agreed()).length, commands + 1);
    });
  });
}

const OUTDATED: Readonly<Record<string, (kept: Position) => Partial<KeptJournal>>> = {
  "lacks the last command": (at) => ({ kept: { at: { ...at, index: at.index - 1 }, lines: [] } }),
  "is of another log": (at) => ({ kept: { at: { ...at, term: at.term + 9 }, lines: [] } }),
  "has missed an expiry": () => ({ deadline: 0 }),
};

for (const [what, spoil] of Object.entries(OUTDATED)) {
  test(`machine-8 a machine that ${what} is restored, although no command has come since`, async () => {
    let spoiled: Partial<KeptJournal> = {};
    const machine = (before: Journal) => Object.assign(new KeptJournal(before), spoiled);
    await inCluster({ ...KEPT, machine, size: 1 }, async (cluster) => {
      await cluster.start(1);
      await proposeMany(cluster, 3);
      await snapshotWhileIdle(cluster, () => {
        spoiled = spoil((cluster.member(1).machine as KeptJournal).kept.at);
      });
      const { restores, lines } = cluster.member(1).machine;
      assert.deepEqual([restores, lines.length], [1, 3]);
    });
  });
}

test("a machine with a position that isn't in the log stops the start with MACHINE_AHEAD and the remedy", async () => {
  await inCluster({ ...KEPT, size: 1 }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 5);
    const { lastIndex, term } = cluster.replica(1).status();
    cluster.crash(1);
    const keep = (at: Position): void => {
      (cluster.member(1).machine as KeptJournal).kept = { at, lines: [] };
    };

    for (const at of [
      { index: lastIndex + 1, term },
      { index: lastIndex, term: term + 1 },
      { index: Number.NaN, term },
    ]) {
      keep(at);
      await assert.rejects(cluster.start(1), (error: Error & { code?: string }) => {
        assert.equal(error.code, "MACHINE_AHEAD");
        assert.match(error.message, /put back the log .* or delete the state of the machine/);
        return true;
      });
    }

    keep({ index: 0, term: 0 });
    await cluster.start(1);
    assert.equal((await cluster.agreed()).length, 5, "rebuilt from the log");
  });
});

test("a machine that can't say its position stops the start with MACHINE_FAILED", async () => {
  const machine = Object.assign(new Journal(), { position: () => assert.fail("locked") });
  await inCluster({ size: 1, machine: () => machine }, async (cluster) => {
    await assert.rejects(cluster.start(1), {
      code: "MACHINE_FAILED",
      message: /reporting its position .*locked/,
    });
  });
});

/** Forgets each line after a second, without the help of a command. */
class ShortMemory extends Journal {
  readonly times: number[] = [];
  readonly ended: string[] = [];

  get deadline(): number {
    return (this.times[0] ?? Number.POSITIVE_INFINITY) + 1000;
  }

  override apply(command: Uint8Array, at: Moment): number | Promise<number> {
    this.times.push(at.time);
    return super.apply(command, at);
  }

  expire({ index, time }: Moment): void {
    while (time >= this.deadline) {
      this.times.shift();
      this.ended.push(`${this.lines.shift()} at ${index}`);
    }
  }
}

test("log-time-4 what a machine keeps for a time expires in an idle cluster, at the same entry everywhere", async () => {
  await inCluster({ machine: () => new ShortMemory() }, async (cluster) => {
    await cluster.startAll();
    await proposeMany(cluster, 3);
    await cluster.clock.sleep(900);
    assert.equal((await cluster.agreed()).length, 3);

    await cluster.clock.sleep(900);

    const { commit } = cluster.replica(1).status();
    const ended = cluster.members.map(({ machine }) => (machine as ShortMemory).ended);
    assert.equal(ended[0]?.length, 3);
    for (const one of ended) assert.deepEqual(one, ended[0]);
    await cluster.clock.sleep(5000);
    assert.equal(cluster.replica(1).status().commit, commit, "nothing is due any more");
  });
});

test("log-time-4 it also expires on a single node, which has no other reason to wake up", async () => {
  const config = { checkQuorum: false };
  await inCluster({ size: 1, config, machine: () => new ShortMemory() }, async (cluster) => {
    await cluster.start(1);
    await proposeMany(cluster, 3);
    await cluster.clock.sleep(3000);
    assert.equal((cluster.member(1).machine as ShortMemory).ended.length, 3);
  });
});

test("a machine whose deadline stays stops its node with MACHINE_FAILED", async () => {
  const machine = Object.assign(new Journal(), { deadline: 100 });
  await inCluster({ size: 1, machine: () => machine }, async (cluster) => {
    await cluster.start(1);
    await cluster.clock.sleep(1000);
    const [failure] = cluster.member(1).failures as Failure[];
    assert.equal(failure?.code, "MACHINE_FAILED");
    assert.match(failure.message, /removing what has expired .*deadline must be later than \d+/);
  });
});
