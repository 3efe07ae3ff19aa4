/** Simulated clients: their behavior follows from the seed, and every wrong answer is found. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Load } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import type { CheckFailed } from "../src/check-failed.ts";
import { type ClientEvents, Clients, type Workload } from "../src/clients/clients.ts";
import { type Command, decodeCommand } from "../src/key-value/command.ts";
import { KeyValueWorkload } from "../src/key-value/workload.ts";
import { ListCluster, type ListClusterOptions, type Mistake } from "./list-cluster.ts";

const LOAD: Load = {
  clients: 5,
  keys: 3,
  thinkMs: 20,
  timeoutMs: 200,
  reads: 400,
  valueBytes: 64,
};

interface Scene {
  readonly cluster: ListCluster;
  readonly workload: KeyValueWorkload;
  readonly clients: Clients;
  readonly errors: CheckFailed[];
}

function scene(
  load: Partial<Load> = {},
  options: ListClusterOptions = {},
  { seed = 1, events }: { readonly seed?: number; readonly events?: ClientEvents } = {},
): Scene {
  const cluster = new ListCluster(seed, options);
  const whole = { ...LOAD, ...load };
  const workload = new KeyValueWorkload(whole, () => cluster.scheduler.now);
  const errors: CheckFailed[] = [];
  const host = Object.assign(cluster, {
    plan: { load: whole },
    random: new Random(seed),
    fail: (error: CheckFailed) => errors.push(error),
  });
  const clients = new Clients(host, workload, events);
  return { cluster, workload, clients, errors };
}

/** Runs clients for a while, then lets them finish. */
async function work({ cluster, clients }: Scene, forMs = 5000): Promise<void> {
  await cluster.run(async () => {
    clients.start();
    await cluster.sleep(forMs);
    await clients.stop();
    await cluster.sleep(4 * LOAD.timeoutMs);
  });
}

function commands({ cluster }: Scene): readonly Command[] {
  return cluster.proposed.map(({ command }) => decodeCommand(command));
}

/** The first check that fails; undefined if all pass. */
function found({ clients, cluster }: Scene): string | undefined {
  try {
    clients.check(cluster.committed);
    return undefined;
  } catch (error) {
    return (error as CheckFailed).check;
  }
}

test("a correct cluster passes every check, even if answers are lost", async () => {
  for (const [seed, silent] of [
    [1, 30],
    [2, 0],
    [3, 200],
  ] as const) {
    const one = scene({}, { silent }, { seed });
    await work(one);
    assert.equal(found(one), undefined, `seed ${seed}`);
    const { ok, failed, unknown } = one.clients.operations;
    assert.ok(ok > 150 && failed > 0, `${ok} ok, ${failed} failed`);
    assert.equal(unknown > 0, silent > 0);
    assert.equal(one.workload.history.operations.length, ok + failed + unknown);
  }
});

const FOUND: Readonly<Record<Mistake, string>> = {
  "wrong-result": "history: not linearizable",
  "lost-write": "answer: done and not in the log",
  "wrong-term": "answer: done and not in the log",
  "place-before": "answer: done and not in the log",
  "double-append": "answer: refused and in the log",
  "failed-but-applied": "answer: refused and in the log",
};

for (const [mistake, check] of Object.entries(FOUND)) {
  test(`the mistake ${mistake} is found as "${check}"`, async () => {
    for (const seed of [1, 2, 3]) {
      const one = scene({}, { mistake: mistake as Mistake }, { seed });
      await work(one);
      assert.equal(found(one), check, `seed ${seed}`);
    }
  });
}

test("reads that add nothing to the log count in the history, and a wrong one is found", async () => {
  for (const mistake of [undefined, "wrong-result"] as const) {
    const one = scene({ readIndex: 1000 }, mistake === undefined ? {} : { mistake });
    await work(one);
    assert.equal(found(one), mistake && "history: not linearizable");
    assert.ok(one.cluster.reads > 100);
    assert.equal(commands(one).filter(({ kind }) => kind === "get").length, 0);
  }
});

/** All clients send the same command again and again. */
function monotonous(): Workload {
  const command = new Uint8Array([7]);
  return {
    next: () => ({ command, ended: () => {}, describe: () => "seven" }),
    check: () => {},
  };
}

test("equal commands with the same index, or with an index from before the call, are found", async () => {
  for (const [indexes, check] of [
    [[1, 2, 2], "answer: one place for two commands"],
    [[1, 3, 2], "answer: from before its call"],
    [[1, 2, 3], undefined],
  ] as const) {
    const { cluster } = scene();
    const data = new Uint8Array([7]);
    for (const index of [1, 2, 3]) {
      cluster.committed.set(index, { index, term: 1, time: 0, kind: "command", data });
    }
    let nth = 0;
    cluster.propose = async () => ({
      kind: "ok",
      result: null,
      term: 1,
      index: indexes[nth++] ?? 0,
    });
    const host = Object.assign(cluster, {
      plan: { load: LOAD },
      random: new Random(1),
      fail: () => {},
    });
    const clients = new Clients(host, monotonous());
    await cluster.run(async () => {
      for (let i = 0; i < 3; i++) await clients.askOnce(1, 100);
    });
    assert.equal(found({ clients, cluster } as Scene), check);
  }
});

test("a history that can't be decided fails with its own check", async () => {
  const one = scene({ clients: 20, thinkMs: 2 }, {}, { seed: 2 });
  await work(one, 1000);
  assert.throws(() => one.workload.check(1), /^CheckFailed: history: undecided: \d+ operations/);
});

test("a workload that throws ends the run", async () => {
  const one = scene();
  one.workload.next = () => {
    throw new RangeError("no idea");
  };
  await work(one, 500);
  assert.equal(one.errors[0]?.message, "workload: threw: RangeError: no idea");
});

test("equal seeds give equal histories, different seeds different ones", async () => {
  const historyOf = async (seed: number): Promise<string> => {
    const one = scene({}, {}, { seed });
    await work(one, 1000);
    return JSON.stringify(one.workload.history.operations);
  };
  const once = await historyOf(5);
  assert.equal(await historyOf(5), once);
  assert.notEqual(await historyOf(6), once);
});

test("values are unique, and command sizes and the share of reads are as configured", async () => {
  const one = scene({ valueBytes: 200, reads: 250, clients: 20 });
  await work(one, 10_000);
  const all = commands(one);
  const written = all.filter(({ kind }) => kind === "put" || kind === "cas");
  const values = written.map(({ kind, value, to }) => (kind === "cas" ? to : value));
  assert.equal(new Set(values).size, values.length);
  assert.ok(one.cluster.proposed.every(({ command }) => command.length === 200));
  const part = all.filter(({ kind }) => kind === "get").length / all.length;
  assert.ok(part > 0.23 && part < 0.27, `${part} of ${all.length} read`);
  assert.deepEqual([...new Set(all.map(({ kind }) => kind))].sort(), [
    "cas",
    "delete",
    "get",
    "put",
  ]);
});

test("the mean pause between operations is as configured", async () => {
  const one = scene({ clients: 60, thinkMs: 80 }, { refused: 0, silent: 0, delayMs: 0 });
  await work(one, 60_000);
  const rate = one.cluster.proposed.length / ((60 * 60_000) / 80);
  assert.ok(rate > 0.93 && rate < 1.05, `${rate} of what was expected`);
});

test("clients avoid nodes that are down, wait if all are down, and some prefer the leader", async () => {
  const { cluster, clients } = scene({ clients: 30 });
  const count = (node: number): number =>
    cluster.proposed.filter((one) => one.node === node).length;
  await cluster.run(async () => {
    clients.start();
    cluster.down.add(2);
    await cluster.sleep(1000);
    assert.ok(count(1) > 50 && count(3) > 50 && count(2) === 0);
    for (const node of [1, 3]) cluster.down.add(node);
    const before = cluster.proposed.length;
    await cluster.sleep(1000);
    assert.equal(cluster.proposed.length, before);
    cluster.down.clear();
    cluster.lead = 2;
    await cluster.sleep(2000);
    const [one, two] = [cluster.proposed.slice(before), count(2)];
    assert.ok(two > one.length / 2.5, `${two} of ${one.length} at the leader`);
    await clients.stop();
  });
});

test("clients give up on a silent node, and its late answers are still checked", async () => {
  const mute = scene({ timeoutMs: 100 });
  mute.cluster.mute.add(2);
  await work(mute, 3000);
  const { ok, unknown } = mute.clients.operations;
  assert.ok(ok > 50 && unknown > 20, `${ok} ok, ${unknown} unknown`);
  for (const { call, outcome } of mute.workload.history.operations) {
    if (outcome.kind !== "unknown") continue;
    const waitedMs = (outcome.at ?? 0) - call;
    assert.ok(waitedMs >= 100 && waitedMs <= 126, `gave up after ${waitedMs} ms`);
  }

  const options = { refused: 0, silent: 0, delayMs: 800 };
  const late = scene({ timeoutMs: 150 }, { ...options, mistake: "wrong-term" });
  await work(late, 3000);
  assert.ok(late.clients.operations.unknown > 20);
  assert.equal(found(late), "answer: done and not in the log");
  const right = scene({ timeoutMs: 150 }, options);
  await work(right, 3000);
  assert.equal(found(right), undefined);
});

test("keys with many writes of unknown outcome are replaced by new ones", async () => {
  const one = scene({ clients: 10, reads: 0 }, { refused: 0, silent: 1000 });
  await work(one, 10_000);
  const counts = new Map<number, number>();
  for (const { key } of commands(one)) counts.set(key, (counts.get(key) ?? 0) + 1);
  assert.ok(counts.size > 10, `${counts.size} keys`);
  assert.ok(Math.max(...counts.values()) < 25, [...counts.values()].join(" "));
});

test("events report each call and its answer as text", async () => {
  const lines: string[] = [];
  const events: ClientEvents = {
    called: (id, client, node, text) => lines.push(`${id}: client ${client} at ${node}: ${text}`),
    returned: (id, outcome, text) => lines.push(`${id}: ${outcome} ${text}`),
  };
  const one = scene({ clients: 1, reads: 1000 }, { refused: 0, silent: 0 }, { events });
  await work(one, 300);
  assert.match(lines[0] ?? "", /^0: client 1 at [123]: get\(k[012]\) -> \?$/);
  assert.match(lines[1] ?? "", /^0: ok get\(k[012]\) -> null$/);
});
