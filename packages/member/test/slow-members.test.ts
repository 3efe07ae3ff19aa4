/** Clients of a member that is slow, on production replicas in virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientPort, machine, readAnswer } from "@holdfast/library";
import { type ClientScene, withClients } from "./client-scene.ts";

const counter = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state, by: number) => (state.total += by) },
});

const add = async (client: ClientPort): Promise<unknown> =>
  readAnswer(await client.application.run("add", 1, { timeoutMs: 60_000 }));

/** Nothing arrives on the open connections for this time, and new ones get no answer. */
async function standStill(stage: ClientScene, forMs: number): Promise<void> {
  for (const [connection] of stage.connections) connection.heldUntil = stage.clock.now() + forMs;
  stage.route = () => undefined;
  await stage.clock.sleep(forMs);
  stage.route = (address) => address;
}

test("overload-4 a client stays with a silent member that answers before any other", () =>
  withClients(1, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client);
    await stage.clock.sleep(5000);

    const still = standStill(stage, 4500);
    assert.equal(await add(client), 2);
    await still;

    assert.ok(stage.dialed.length > 1, "it has looked for another member");
    assert.deepEqual(stage.linkEvents, ["connected"]);
  }));

test("overload-3 a renewal doesn't wait behind the other calls of its client", () =>
  withClients(4, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client);
    let done = 0;
    // The calls of locks have another window than the program's commands.
    const revoke = () => client.store.execute({ kind: "lease-revoke", id: 2n }, {});
    const burst = Array.from({ length: 2000 }, (_, nth) =>
      (nth % 2 === 0 ? add(client) : revoke()).then(() => done++),
    );

    await client.store.execute({ kind: "lease-keep-alive", id: 1n }, { hedgeMs: 1000 });

    assert.ok(done < 100, `${done} commands came first`);
    await Promise.all(burst);
  }));

test("a client reports a slow member once, and not for a single pause", () =>
  withClients(2, async (stage) => {
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client);
    await stage.clock.sleep(5000);
    const lateCall = () => Promise.all([standStill(stage, 1200), add(client)]);

    await lateCall();
    assert.deepEqual(stage.linkEvents, ["connected"]);
    for (let nth = 0; nth < 5; nth++) await lateCall();
    assert.deepEqual(stage.linkEvents, ["connected", "slow"]);
  }));

test("commands that wait for their turn keep their order when the session has ended", () =>
  withClients(3, async (stage) => {
    stage.config = { heartbeatMs: 900 };
    await stage.startAll(counter);
    const client = stage.connect();
    await add(client);
    await stage.clock.sleep(3_700_000);

    const sums = await Promise.all(Array.from({ length: 200 }, () => add(client)));

    assert.deepEqual(
      sums,
      sums.map((_, at) => at + 2),
    );
  }));
