/** A client goes to the leader, and its calls don't notice. In virtual time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodePacket, machine, readAnswer } from "@holdfast/library";
import { ADDRESSES, withClients } from "./client-scene.ts";
import { add, atFollower, counter, KEY, strand, stream, upTo } from "./move-scene.ts";

test("a busy client moves to each new leader, and sends each command once, in order", () =>
  withClients(1, async (stage) => {
    const { members, leads, leader, client, connection } = await atFollower(stage);
    let runs = 0;
    stage.onSend = (packet) => {
      if (decodePacket(packet)?.[1] === "run") runs++;
    };
    // 10 ms for each command, so that the next ones would overtake it.
    connection.msPerMb = 250_000;
    assert.deepEqual(await stream(stage, 60, 5, () => add(client)), upTo(60));
    assert.equal(client.member, leader());

    const first = leader();
    members[leads()]?.replica.request({ kind: "transfer" });
    await stage.clock.sleep(2000);
    assert.deepEqual(await stream(stage, 60, 1, () => add(client)), upTo(120, 61));
    assert.notEqual(leader(), first);
    assert.deepEqual([client.member, stage.dialed.length, runs], [leader(), 3, 120]);
    assert.equal([...stage.connections.keys()].filter(({ isBroken }) => !isBroken).length, 1);
  }));

test("a client goes on at once when its member is killed, and then finds the new leader", () =>
  withClients(2, async (stage) => {
    const { leads, leader, client } = await atFollower(stage);
    await stream(stage, 30, 1, () => add(client));
    const [killed, id] = [leader(), leads() + 1];
    assert.equal(client.member, killed);
    const sums = stream(stage, 80, 60, () => add(client));
    for (const [connection, ends] of stage.connections) connection.break(ends);
    await stage.crash(id);
    // Two round trips.
    await stage.clock.sleep(5);
    assert.ok(![undefined, killed].includes(client.member), client.member);
    assert.deepEqual(await sums, upTo(110, 31));
    assert.equal(client.member, leader());
  }));

test("a client leaves a silent leader about when the others replace it", () =>
  withClients(3, async (stage) => {
    const { client } = await atFollower(stage);
    await stream(stage, 30, 1, () => add(client));
    for (const [connection] of stage.connections) connection.isStalled = true;
    assert.equal(await add(client, { timeoutMs: 2600 }), 31);
  }));

for (const [what, routeFor] of Object.entries({
  "nothing answers at": () => undefined,
  "a load balancer chooses another member for": (follower: string) => follower,
})) {
  test(`a client stays, and tries less and less often, if ${what} the leader's address`, () =>
    withClients(4, async (stage) => {
      const { follower, client, connection } = await atFollower(stage);
      stage.route = () => routeFor(follower);
      const sums = await stream(stage, 70, 300, () => add(client, { timeoutMs: 50 }));
      assert.deepEqual(sums, upTo(70));
      assert.deepEqual(
        [client.member, client.trouble, connection.isBroken],
        [follower, undefined, false],
      );
      assert.ok(stage.dialed.length > 2 && stage.dialed.length <= 6, `${stage.dialed}`);
    }));
}

test("a client that has reached the leader by another address stays", () =>
  withClients(5, async (stage) => {
    const { leader } = await atFollower(stage);
    stage.route = leader;
    const client = stage.connect(["forwarded:1"]);
    await stream(stage, 40, 50, () => add(client));
    assert.deepEqual(stage.dialed.slice(1), ["forwarded:1"]);
  }));

test("a slow call puts off the move, and holds up no call with little time", () =>
  withClients(6, async (stage) => {
    const { members, leader, follower, client } = await atFollower(stage);
    const { store } = members[ADDRESSES.indexOf(follower)]?.port ?? assert.fail();
    const range = store.range.bind(store);
    store.range = (...args) => stage.clock.sleep(800).then(() => range(...args));
    const slow = client.store.range({ key: KEY });
    assert.deepEqual(await stream(stage, 30, 10, () => add(client, { timeoutMs: 60 })), upTo(30));
    assert.deepEqual([client.member, stage.dialed.length], [follower, 2]);
    await slow;
    await stream(stage, 30, 100, () => add(client));
    assert.equal(client.member, leader());
  }));

test("a client leaves a member that is slow for all calls", () =>
  withClients(6, async (stage) => {
    const { members, leader, follower, client } = await atFollower(stage);
    const { store } = members[ADDRESSES.indexOf(follower)]?.port ?? assert.fail();
    const range = store.range.bind(store);
    store.range = (...args) => stage.clock.sleep(800).then(() => range(...args));

    for (let calls = 0; calls < 20; calls++) await client.store.range({ key: KEY });

    assert.equal(client.member, leader());
  }));

test("a client leaves a follower that has fallen behind because its disk is full", () =>
  withClients(6, async (stage) => {
    const { members, follower, client } = await atFollower(stage);
    const at = ADDRESSES.indexOf(follower);
    stage.disks.get(at + 1)?.faults.fill(0);
    await add(client);
    const { store } = members[at]?.port ?? assert.fail();
    store.range = () => new Promise(() => {});

    await client.store.range({ key: KEY });

    assert.notEqual(client.member, follower);
  }));

test("watches move without a gap, and not while the leader lacks their history", () =>
  withClients(7, async (stage) => {
    const { members, leader, follower, client } = await atFollower(stage);
    const { kv } = members[0].cluster;
    const stop = new AbortController();
    const totals: unknown[] = [];
    const revisions: number[] = [];
    const watching = Promise.all([
      (async () => {
        const answers = client.application.watch("total", undefined, stop.signal);
        for await (const answer of answers) totals.push(readAnswer(answer));
      })(),
      (async () => {
        for await (const { events } of client.store.watch(
          { key: KEY, startRevision: 1 },
          stop.signal,
        )) {
          revisions.push(...events.map(({ kv }) => kv.modRevision));
        }
      })(),
    ]);
    await stage.clock.sleep(20);
    // The quiet watch hears of these only with the next report of progress.
    for (const value of ["1", "2", "3"]) await kv.put("other", value);
    await kv.compact();
    await stream(stage, 40, 1, () => add(client));
    assert.deepEqual([client.member, stage.dialed.length], [follower, 2]);

    await stage.clock.sleep(2000);
    const put = () => client.store.execute({ kind: "put", key: KEY });
    await stream(stage, 40, 1, () => Promise.all([add(client), put()]));
    await stage.clock.sleep(100);
    stop.abort();
    await watching;
    assert.equal(client.member, leader());
    assert.deepEqual(revisions, upTo(44, 5));
    assert.deepEqual(
      totals,
      upTo(80, 0).filter((total) => totals.includes(total)),
    );
    assert.equal(totals.at(-1), 80);
  }));

test("commands keep their order while the first ones at a member wait for its version", () =>
  withClients(8, async (stage) => {
    const [one] = await stage.startAll(counter);
    await one.cluster.do.add(0);
    const client = stage.connect();
    await client.store.execute({ kind: "put", key: KEY });
    for (const id of [1, 2, 3]) await stage.crash(id);
    await stage.startAll(machine({ ...counter, version: 2 }));
    await client.store.execute({ kind: "put", key: KEY }, { timeoutMs: 60_000 });
    assert.deepEqual(await stream(stage, 60, 0.3, () => add(client)), upTo(60));
  }));

test("a client leaves a leader whose disk hangs, and its open calls apply once, in order", () =>
  withClients(9, async (stage) => {
    const { leads, leader, client } = await atFollower(stage);
    await stream(stage, 30, 1, () => add(client));

    const hang = stage.disks.get(leads() + 1)?.faults.hang();
    stage.clock.setTimer(20_000, () => hang?.lift());

    assert.deepEqual(await stream(stage, 40, 250, () => add(client)), upTo(70, 31));
    assert.equal(client.member, leader());
  }));

test("an idle client stays with a member that is behind, and leaves at its first call", () =>
  withClients(10, async (stage) => {
    const scene = await atFollower(stage);
    await strand(stage, scene);
    await stage.clock.sleep(10_000);
    assert.equal(stage.dialed.length, 1);

    assert.equal(await add(scene.client, { timeoutMs: 100 }), 1);
  }));

test("a client that can't reach the leader leaves a member that is behind for another follower", () =>
  withClients(11, async (stage) => {
    const scene = await atFollower(stage);
    stage.route = (address) => (address === scene.leader() ? undefined : address);
    await strand(stage, scene);

    assert.equal(await add(scene.client, { timeoutMs: 8000 }), 1);
  }));

test("a watch whose history is gone elsewhere doesn't tie its client to a stuck member", () =>
  withClients(12, async (stage) => {
    const scene = await atFollower(stage);
    const items = scene.client.store.watch({ key: KEY }, new AbortController().signal);
    const ended = (async () => {
      for await (const { events } of items) assert.deepEqual(events, []);
    })();
    await stage.clock.sleep(100);
    const kv = await strand(stage, scene);
    await kv.put("large", "");
    await kv.compact();

    await stage.clock.sleep(25_000);
    assert.equal(scene.client.member, scene.follower);
    await stage.clock.sleep(25_000);

    assert.notEqual(scene.client.member, scene.follower);
    await ended;
  }));

test("a client keeps its connection, and backs off, if all members in reach are behind", () =>
  withClients(13, async (stage) => {
    const { members, leader, client, connection } = await atFollower(stage);
    stage.route = (address) => (address === leader() ? "nowhere" : address);
    for (const { replica } of members)
      Object.defineProperty(replica, "leaderCommit", { value: 1e9 });

    assert.deepEqual(await stream(stage, 240, 250, () => add(client)), upTo(240));

    assert.equal(connection.isBroken, false);
    assert.ok(stage.dialed.length > 4 && stage.dialed.length < 30, `${stage.dialed.length}`);
  }));

test("a client whose calls time out at every member goes to the leader, and stays there", () =>
  withClients(14, async (stage) => {
    const { members, leader, client } = await atFollower(stage);
    for (const { port } of members) port.store.range = () => new Promise(() => {});

    await stream(stage, 30, 1000, () => assert.rejects(client.store.range({ key: KEY })));

    assert.deepEqual([client.member, stage.dialed.length], [leader(), 2]);
  }));

test("calls with short deadlines take their client to the leader too", () =>
  withClients(15, async (stage) => {
    const { members, leader, follower, client } = await atFollower(stage);
    const { store } = members[ADDRESSES.indexOf(follower)]?.port ?? assert.fail();
    store.range = () => new Promise(() => {});

    await stream(stage, 6, 250, () =>
      client.store.range({ key: KEY }, { timeoutMs: 400 }).catch(String),
    );

    assert.equal(client.member, leader());
  }));

test("a member that is behind for a moment doesn't make a slow upload start again", () =>
  withClients(16, async (stage) => {
    const scene = await atFollower(stage);
    await add(scene.client);
    scene.connection.msPerMb = 7000;
    let uploads = 0;
    stage.onSend = ({ length }) => {
      if (length > 5e5) uploads++;
    };
    await strand(stage, scene);
    stage.clock.setTimer(3000, () => Object.assign(stage.network, { filter: undefined }));

    await scene.client.store.execute({ kind: "put", key: KEY, value: new Uint8Array(5e5) });

    assert.equal(uploads, 1);
  }));

test("the answer to a later call doesn't make a large one go to a second member", () =>
  withClients(16, async (stage) => {
    const scene = await atFollower(stage);
    await add(scene.client);
    let uploads = 0;
    stage.onSend = ({ length }) => {
      if (length > 5e5) uploads++;
    };
    // The follower gets no large entry for a while, so it falls behind after the read.
    const id = ADDRESSES.indexOf(scene.follower) + 1;
    stage.network.filter = (_from, to, _lane, { length }) => to !== id || length < 1000;
    stage.clock.setTimer(3000, () => Object.assign(stage.network, { filter: undefined }));

    const put = scene.client.store.execute({ kind: "put", key: KEY, value: new Uint8Array(5e5) });
    await stage.clock.sleep(0.1);
    await scene.client.store.range({ key: KEY });
    await put;

    assert.equal(uploads, 1);
  }));
