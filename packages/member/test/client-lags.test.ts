/** A client leaves a member that lags: its large results, its way back, and load balancers. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientPort, readAnswer, Unknown } from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";
import { add, atFollower, KEY, strand, stream, upTo } from "./move-scene.ts";

type Scene = Awaited<ReturnType<typeof atFollower>>;

function scene(name: string, run: (stage: ClientScene, scene: Scene) => Promise<void>) {
  test(name, () =>
    withClients(1, async (stage) => {
      const start = await atFollower(stage);
      await add(start.client);
      await run(stage, start);
    }),
  );
}

async function lag(stage: ClientScene, start: Scene, ms: number) {
  await strand(stage, start);
  stage.clock.setTimer(ms, () => Object.assign(stage.network, { filter: undefined }));
}

function watch(client: ClientPort) {
  const items = client.store.watch({ key: KEY }, new AbortController().signal);
  const revisions: number[] = [];
  (async () => {
    for await (const { events } of items) revisions.push(...events.map(({ kv }) => kv.modRevision));
  })().catch(() => {});
  return revisions;
}

const dump = (client: ClientPort, timeoutMs: number) =>
  client.application.run("dump", undefined, { timeoutMs });
const outcomeOf = (error: unknown) => (error instanceof Unknown ? error.outcome() : error);
const totalIn = (answer: unknown) => Number(readAnswer(answer as Uint8Array));

for (const [what, timeoutMs, lagMs] of [
  ["within its deadline", 10_000, 4000],
  ["after minutes", 600_000, 150_000],
  ["to a call without a time limit", Number.POSITIVE_INFINITY, 90_000],
  ["to a call that timed out before the move", 200, 4000],
  ["to a call that timed out after the move", 3000, 9000],
] as const) {
  scene(`the former member delivers a large result ${what}`, async (stage, start) => {
    const { client, connection } = start;
    await lag(stage, start, lagMs);

    const call = dump(client, timeoutMs);
    const answer = timeoutMs < lagMs ? call.then(() => assert.fail(), outcomeOf) : call;
    assert.equal(await add(client, { timeoutMs: 3000 }), 3);

    assert.equal(totalIn(await answer), 2);
    await stage.clock.sleep(10);
    assert.ok(connection.isBroken);
  });
}

scene(
  "a member that was left for its silence still delivers a large result",
  async (stage, start) => {
    const answer = dump(start.client, 20_000);
    start.connection.heldUntil = stage.clock.now() + 9000;

    assert.equal(totalIn(await answer), 2);
    assert.notEqual(start.client.member, start.follower);
  },
);

scene(
  "the old connection closes once the new member has answered all calls",
  async (stage, start) => {
    await strand(stage, start);

    assert.deepEqual(await stream(stage, 5, 10, () => add(start.client)), upTo(6, 2));

    await stage.clock.sleep(10);
    assert.ok(start.connection.isBroken);
  },
);

for (const [what, withinMs, act] of [
  [
    "the member falls silent",
    20_000,
    ({ connection }: Scene) => Object.assign(connection, { isStalled: true }),
  ],
  ["the client closes", 2000, ({ client }: Scene) => client.close()],
] as const) {
  scene(`the wait for a large result ends if ${what}`, async (stage, start) => {
    await strand(stage, start);
    const failed = assert.rejects(dump(start.client, Number.POSITIVE_INFINITY), Unknown);
    await stage.clock.sleep(3000);
    const beganAt = stage.clock.now();

    await Promise.all([act(start), failed]);

    assert.ok(Math.round(stage.clock.now() - beganAt) <= withinMs);
  });
}

scene("a closing client waits briefly for a large result", async (stage, start) => {
  await lag(stage, start, 3100);
  const answer = dump(start.client, 10_000);
  await stage.clock.sleep(3000);

  await start.client.close();

  assert.equal(totalIn(await answer), 2);
});

scene("a watcher returns once its member keeps up, and misses no change", async (stage, start) => {
  const { client, members, leads } = start;
  const revisions = watch(client);
  await stage.clock.sleep(100);
  const put = async () => members[leads()]?.cluster.kv.put("k", "");
  await lag(stage, start, 120_000);

  await stream(stage, 119, 1000, put);
  assert.equal(client.member, start.leader());
  assert.ok(stage.dialed.length < 10, `${stage.dialed}`);
  await stream(stage, 65, 1000, put);

  assert.equal(client.member, start.follower);
  assert.deepEqual(revisions, upTo(186, 3));
});

scene("a client that keeps calling stays with the leader after a lag", async (stage, start) => {
  watch(start.client);
  await lag(stage, start, 3000);

  await stream(stage, 30, 2400, () => add(start.client));
  await stage.clock.sleep(120_000);

  assert.deepEqual(stage.dialed, [start.follower, start.leader()]);
});

scene(
  "a watcher returns less and less often to a member that keeps lagging",
  async (stage, start) => {
    watch(start.client);

    for (let lags = 0; lags < 30; lags++) {
      await lag(stage, start, 3000);
      await stage.clock.sleep(10_000);
    }

    const { length } = stage.linkEvents.filter((kind) => kind === "connected");
    assert.ok(length > 5 && length < 25, `${length}`);
  },
);

scene(
  "a watcher returns only once to a member at which its calls time out",
  async (stage, start) => {
    const { client, members, follower } = start;
    // In an empty store, a watch would begin with a read.
    await members[0].cluster.kv.put("other", "");
    watch(client);
    await stage.clock.sleep(100);
    const { store } = members[ADDRESSES.indexOf(follower)]?.port ?? assert.fail();
    store.range = () => new Promise(() => {});

    const read = () =>
      client.store.range({ key: KEY }).then(
        () => true,
        () => false,
      );

    assert.deepEqual(await stream(stage, 4, 60_000, read), [false, false, true, true]);
  },
);

for (const [what, limits] of Object.entries({
  "a call": { timeoutMs: 4000 },
  "a renewal": { timeoutMs: 1900, hedgeMs: 100 },
})) {
  scene(`${what} gets past a balancer that chooses the ill member again`, async (stage, start) => {
    const targets = [start.follower, start.follower, start.follower, start.leader()];
    stage.route = (address) => (address === "balancer:1" ? targets.shift() : undefined);
    const client = stage.connect(["balancer:1"]);
    await add(client);
    await strand(stage, start);

    assert.equal(await add(client, limits), 3);
  });
}

scene(
  "the wait for the outcome of a call ends if the member stays behind",
  async (stage, start) => {
    await strand(stage, start);
    const beganAt = stage.clock.now();
    await assert.rejects(dump(start.client, 3000).catch(outcomeOf), Unknown);
    assert.ok(stage.clock.now() - beganAt <= 70_000);
  },
);
