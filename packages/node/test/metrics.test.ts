/**
 * What a running cluster says about itself: metrics, events, `explain` and the channels of
 * `node:diagnostics_channel`.
 */

import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, freePorts } from "@holdfast/testkit";
import type { NodeEvent } from "holdfast/replica";
import { openPlain, type PlainNode, plainMachine } from "./plain-node.ts";

type Counter = PlainNode<number, number, number>;

const DOCUMENT = new URL("../../../../docs/reference/metrics.md", import.meta.url);

class Scene {
  readonly nodes: (Counter | undefined)[] = [];

  /** Opens a cluster whose nodes are closed after the test. */
  static async open(t: TestContext, count: number): Promise<Scene> {
    const scene = new Scene();
    const dir = await mkdtemp(join(tmpdir(), "holdfast-metrics-"));
    t.after(async () => {
      for (const node of scene.nodes) await node?.close();
      await rm(dir, { recursive: true, force: true });
    });
    const ports = await freePorts(count);
    const peers = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
    const machine = plainMachine({
      initial: () => 0,
      apply: (sum: number, add: number) => ({ state: sum + add, result: sum + add }),
    });
    const quiet = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
    for (const [at, port] of ports.entries()) {
      const id = at + 1;
      const place = { id, dir: join(dir, `${id}`), listen: `127.0.0.1:${port}`, peers };
      scene.nodes.push(await openPlain({ ...place, machine, log: quiet }));
    }
    return scene;
  }

  node(id: number): Counter {
    const node = this.nodes[id - 1];
    assert.ok(node !== undefined);
    return node;
  }

  async leader(): Promise<Counter> {
    await this.node(1).propose(1);
    return this.node(this.node(1).status().leader);
  }
}

/** The value of each sample, by name and labels. */
function samplesIn(text: string): ReadonlyMap<string, number> {
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(
    lines.map((line) => {
      const [, name = "", value] = /^(\w+(?:\{[^}]*\})?) (\S+)$/.exec(line) ?? [];
      assert.ok(name !== "" && value !== undefined, line);
      return [name, Number(value)];
    }),
  );
}

/** The rows of the table in the document, made from what a node reports. */
function rowsFor(text: string): readonly string[] {
  return [...text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)$/gm)].map(
    ([, name = "", help = "", type]) => {
      const sample = new RegExp(`^${name}(?:_bucket)?\\{([^}]*)\\}`, "m").exec(text)?.[1] ?? "";
      const labels = [...sample.matchAll(/(\w+)=/g)].map(([, label]) => label);
      const own = labels.filter((label) => label !== "le");
      return `| \`${name}\` | ${type} | ${own.map((label) => `\`${label}\``).join()} | ${help} |`;
    },
  );
}

test("a leader reports the metrics in the document, and how far each peer is behind", async (t) => {
  const scene = await Scene.open(t, 3);
  const leader = await scene.leader();
  const away = leader.status().id === 1 ? 2 : 1;
  await eventually("all are connected and have the whole log", () => {
    const text = leader.metrics();
    return (
      [...text.matchAll(/^holdfast_peer_round_trip_seconds\{/gm)].length === 2 &&
      [...text.matchAll(/^holdfast_peer_lag_entries\{.*\} 0$/gm)].length === 2
    );
  });
  await scene.node(away).close();
  for (let round = 0; round < 20; round++) await leader.propose(1);

  const text = leader.metrics();
  const document = await readFile(DOCUMENT, "utf8");
  assert.deepEqual(
    document.split("\n").filter((line) => /^\| `holdfast_\w+` \| \w+ \|/.test(line)),
    rowsFor(text).map((row) => row.replaceAll("|  |", "| |")),
  );
  const samples = samplesIn(text);
  const ofPeer = (name: string): number => samples.get(`${name}{peer="${away}"}`) ?? Number.NaN;
  assert.equal(ofPeer("holdfast_peer_lag_entries"), 20);
  assert.ok(ofPeer("holdfast_peer_lag_bytes") >= 20);
  assert.ok(ofPeer("holdfast_peer_lag_seconds") > 0);
  assert.equal(samples.get("holdfast_leader"), 1);
  for (const stage of ["disk", "majority", "apply"]) {
    const count = samples.get(`holdfast_commit_seconds_count{stage="${stage}"}`) ?? 0;
    assert.ok(count >= 20, `${stage}: ${count}`);
  }
  assert.ok((samples.get("holdfast_sync_seconds_count") ?? 0) > 20);
});

test("events() yields an election as it happens, and ends when the node is closed", async (t) => {
  const scene = await Scene.open(t, 3);
  const leader = await scene.leader();
  const other = scene.node(leader.status().id === 1 ? 2 : 1);
  const seen: NodeEvent[] = [];
  const reading = (async () => {
    for await (const event of other.events()) seen.push(event);
  })();
  await leader.close();
  await eventually("there is another leader", () =>
    seen.some((event) => event.leader !== undefined && event.leader !== leader.status().id),
  );
  // The leader hands over before it closes its port.
  await eventually("the closed member is reported", () =>
    /can't connect to member \d: .* has refused connections/.test(other.explain().join()),
  );
  await other.close();
  await reading;
  const absences = seen.filter(({ kind }) => kind === "disconnected").map(({ text }) => text);
  assert.match(absences.join(), /^Member \d sees member \d shut down\.$/);

  const leaving = new AbortController();
  const aborted = leader.events({ signal: leaving.signal }).next();
  leaving.abort();
  assert.equal((await aborted).done, true);
});

test("subscribers of the channels learn of elections, syncs and commits", async (t) => {
  const seen = new Map<string, unknown[]>();
  const channels = ["holdfast:election", "holdfast:sync", "holdfast:commit"];
  const note = (message: unknown, name: string | symbol): void => {
    seen.set(String(name), [...(seen.get(String(name)) ?? []), message]);
  };
  for (const name of channels) subscribe(name, note);
  t.after(() => {
    for (const name of channels) unsubscribe(name, note);
  });
  const scene = await Scene.open(t, 1);
  const { index } = await scene.node(1).propose(1);

  const elections = seen.get("holdfast:election") as { kind: string; node: number }[];
  assert.deepEqual(
    elections.map(({ kind, node }) => [kind, node]),
    [
      ["became-candidate", 1],
      ["became-leader", 1],
    ],
  );
  const commit = seen.get("holdfast:commit")?.at(-1) as { index: number; ms: number };
  assert.ok(commit.index === index && commit.ms > 0);
  assert.ok((seen.get("holdfast:sync") ?? []).length > 2);
});

test("a blocked event loop is an event, a metric and a message", async (t) => {
  const scene = await Scene.open(t, 1);
  const node = scene.node(1);
  await node.propose(1);
  const event = node.events().next();
  const until = performance.now() + 900;
  while (performance.now() < until);
  const { value } = await event;
  assert.equal((value as NodeEvent).kind, "stalled");
  const stalls = /^holdfast_stalls_total\{kind="(?:blocked|paused)"\} 1$/m;
  assert.match(node.metrics(), stalls);
});
