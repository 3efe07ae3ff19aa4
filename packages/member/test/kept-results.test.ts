/** Before format 7, the size of the kept results ends sessions, so members must keep the same. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { withMembers } from "./member-scene.ts";

const shopAt = (price: number) =>
  machine({
    state: () => ({ takings: 0 }),
    commands: { sell: (state) => (state.takings += price) },
  });

test("sessions-13 members that take a saved state forget the results of their replay at one entry", () =>
  withMembers(async (stage) => {
    const [{ cluster, replica, parts }] = await stage.startAll(shopAt(10));
    await cluster.do.sell();
    const opened = await replica.clients.propose({
      kind: "open",
      client: 2 ** 50,
      nth: 1,
      ttlMs: 1e6,
    });
    assert(opened.kind === "opened");
    const command = parts.call({ name: "sell", input: undefined, date: 0, version: 1 });
    const sale = { kind: "apply", session: opened.session, seq: 1, floor: 1, command } as const;
    await replica.clients.propose(sale);
    await stage.clock.sleep(5000);
    for (const id of [1, 2, 3]) await stage.close(id);

    const members = await stage.startAll(shopAt(12));
    const answers = () =>
      Promise.all(members.map(async (one) => (await one.replica.clients.propose(sale)).kind));
    const isOnItsWay = () => members.some((one) => one.parts.agreement.saved.isTaken);
    for (let ms = 0; ms < 30_000 && !isOnItsWay(); ms++) await stage.clock.sleep(1);

    assert.ok(isOnItsWay());
    assert.deepEqual(await answers(), ["applied", "applied", "applied"]);
    assert.equal(await members[0].cluster.do.sell(), 32);
    await stage.clock.sleep(1000);
    assert.deepEqual(await answers(), ["result-lost", "result-lost", "result-lost"]);
  }));
