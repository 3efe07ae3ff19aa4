/** `testCluster` rejects at a restart and at its close if a command isn't deterministic. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, decodeChunks, encodeChunks, machine, nextVersion } from "@holdfast/library";
import { testCluster } from "../src/index.ts";

interface Table {
  cards: number[];
  players: object[];
}

/** Libraries such as lodash save this function when they load. */
const { random } = Math;
const DEFAULTS = { roles: ["guest"] };
const table = {
  state: (): Table => ({ cards: [], players: [] }),
  commands: {
    join: ({ players }: Table) =>
      [...players, players[players.push({ ...DEFAULTS }) - 1]].slice(-2),
    shuffle: ({ cards }: Table) => void cards.push(random()),
    later: (_table: Table, command: string, at: At) => at.schedule("it", { afterMs: 5, command }),
    draw: ({ cards }: Table) => cards.at(-1),
    fair: ({ cards }: Table, _input: undefined, at: At) => [cards.push(Math.random()), at.uuid()],
  },
};
const SHUFFLE = /^Error: The command "shuffle" had another effect .* use at\.random\(\)/;

for (const end of ["restart", "close"] as const) {
  test(`${end} names the command that has drawn its own numbers, and not those that use them`, async () => {
    for (const atomic of [true, false]) {
      const cluster = await testCluster({ machine: machine({ ...table, atomic }) });
      await cluster.do.join();
      await cluster.do.shuffle();
      if (atomic) await cluster.do.draw();

      await assert.rejects(cluster[end](), SHUFFLE);

      // The difference is reported once, and the cluster goes on.
      if (end === "close") continue;
      await cluster.do.join();
      await cluster.close();
    }
  });
}

test("the command of a timer is found too, also after a restart and before a new version", async () => {
  const first = machine(table);
  const cluster = await testCluster({ machine: first });
  await cluster.do.fair();
  await cluster.restart();
  await cluster.do.later("shuffle");
  await cluster.advance(5);
  await cluster.rollOut(nextVersion(first, {}));

  await assert.rejects(cluster.close(), SHUFFLE);
});

test("a random value is found although a later command removes it", async () => {
  const commands = { ...table.commands, clear: ({ cards }: Table) => void cards.splice(0) };
  const cluster = await testCluster({ machine: machine({ ...table, commands }) });
  await cluster.do.shuffle();
  await cluster.do.clear();

  await assert.rejects(cluster.close(), SHUFFLE);
});

test("a first state that commands have changed is blamed on state(), and not on them", async () => {
  const first = table.state();
  const encoding = { snapshot: (state: Table) => encodeChunks(state), restore: decodeChunks };
  const cluster = await testCluster({
    machine: machine({ ...table, ...encoding, state: () => first } as typeof table),
  });
  await cluster.do.fair();

  await assert.rejects(cluster.close(), /^Error: state\(\) has returned another state/);
});

test("an upgrade that isn't deterministic is named", async () => {
  const first = machine(table);
  const cluster = await testCluster({ machine: first });
  await cluster.do.join();
  await cluster.rollOut(nextVersion(first, { upgrade: (old) => ({ ...old, cards: [random()] }) }));

  await assert.rejects(cluster.close(), /The function upgrade had another effect/);
});

test("a correct machine passes, and its validators and tasks don't run again", async () => {
  const encoding = { snapshot: (state: Table) => encodeChunks(state), restore: decodeChunks };
  for (const option of [{}, { atomic: false }, encoding]) {
    const runs = { validator: 0, task: 0 };
    const validate = () => ({ value: void runs.validator++ });
    const inputs = { join: { "~standard": { validate } } };
    const cluster = await testCluster({
      machine: machine({ ...table, ...{ inputs }, ...option } as typeof table),
    });
    cluster.schedule("count", { everyMs: 1000 }, () => void runs.task++);
    for (let round = 0; round < 2; round++) {
      await cluster.lock("table", (lease) => cluster.with({ lease }).do.join());
      await cluster.do.later("fair");
      await cluster.advance(1000);
      await cluster[round === 0 ? "restart" : "close"]();
    }
    assert.deepEqual([runs, cluster.warnings], [{ validator: 2, task: 2 }, []]);
  }
});
