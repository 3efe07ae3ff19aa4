/** The order of the commands and key writes of one handle, when something holds one of them up. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterHandle, machine, NotDone, nextVersion, Unknown } from "@holdfast/library";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const PATIENT = { timeoutMs: 120_000 };

const app = machine({
  state: () => ({ calls: 0 }),
  commands: { count: (state, _padding?: string) => ++state.calls },
});
type Handle = ClusterHandle<{ calls: number }, typeof app.commands, object>;

/** Three members, and a client that stays at a follower. */
async function begin(stage: ClientScene) {
  const members = await stage.startAll(app);
  await members[0].cluster.with(PATIENT).do.count();
  const leader = members.find(({ replica }) => replica.status().role === "leader") ?? assert.fail();
  const [follower = leader, witness = leader] = members.filter((one) => one !== leader);
  const [from = 0, to = 0] = [follower, leader].map(({ replica }) => replica.status().id);
  const address = ADDRESSES[from - 1] ?? "";
  stage.route = (dialed) => (dialed === address ? address : undefined);
  const connect = stage.connect.bind(stage);
  const clientPort = connect([address]);
  stage.connect = () => clientPort;
  const client = stage.handle(app);
  stage.connect = connect;
  await Promise.all([follower.cluster, client].map(({ kv }) => kv.put("ready", "", PATIENT)));
  const loseForwards = () =>
    stage.network.drop([{ from, to }], { messages: ["forward-request"], lost: 1000 });
  const sleep = (ms: number) => new Promise<void>((resolve) => stage.clock.setTimer(ms, resolve));
  return {
    leader,
    leaderId: to,
    follower,
    client,
    clientPort,
    loseForwards,
    sleep,
    ...watch(witness),
  };
}

/** Notes the calls in the order in which this member applies them. */
function watch({ parts }: Awaited<ReturnType<ClientScene["start"]>>) {
  const applied: string[] = [];
  const [application, store] = [parts.application, parts.store];
  const [applyCommand, applyWrite] = [application.apply, store.apply];
  application.apply = (...args) => {
    applied.push("command");
    return applyCommand.apply(application, args);
  };
  store.apply = (...args) => {
    const key = /key \d+/.exec(Buffer.from(args[0].subarray(0, 64)).toString("latin1"))?.[0];
    if (key !== undefined) applied.push(key);
    return applyWrite.apply(store, args);
  };
  return { applied };
}

/** Makes calls of all kinds without awaiting them. `called` gets their names. */
function callAll(handle: Handle, called: string[], count: number, textOf = (_nth: number) => "") {
  return Array.from({ length: count }, (_, at) => {
    const [key, value] = [`key ${called.length}`, textOf(at)];
    called.push(at % 3 === 0 ? "command" : key);
    if (at % 3 === 0) return handle.with(PATIENT).do.count(value);
    if (at % 3 === 1) return handle.kv.put(key, value, PATIENT);
    return handle.kv.txn({ do: [{ put: key, value, ttlMs: 600_000 }] }, PATIENT);
  });
}

for (const who of ["follower", "client"] as const) {
  test(`the calls of a ${who} keep their order if the first ones are lost on their way`, () =>
    withClients(1, async (stage) => {
      const { follower, client, loseForwards, sleep, applied } = await begin(stage);
      const handle = who === "client" ? client : follower.cluster;
      const called: string[] = [];
      const loss = loseForwards();
      const calls = callAll(handle, called, 4);
      await sleep(20);
      loss.lift();
      const beganAt = stage.clock.now();
      await Promise.all([...calls, ...callAll(handle, called, 8)]);
      assert.ok(stage.clock.now() - beganAt < 100, "the leader's refusal starts the repetition");
      await sleep(1000);
      assert.deepEqual(applied, called);
    }));

  test(`a lost write of a ${who} holds up later ones no longer than its time limit`, () =>
    withClients(1, async (stage) => {
      const { follower, client, loseForwards, sleep } = await begin(stage);
      const { kv } = who === "client" ? client : follower.cluster;
      const loss = loseForwards();
      const lost = kv.put("key", "lost", { timeoutMs: 50 }).catch((error) => error);
      const later = kv.put("key", "later", PATIENT);
      await sleep(100);
      loss.lift();
      await later;
      const failure = await lost;
      assert.ok(failure instanceof Unknown);
      await assert.rejects(failure.outcome(), NotDone);
      assert.equal((await kv.get("key"))?.value, "later");
    }));

  test(`the locks and reads of a ${who} don't wait for its lost write, nor for a thousand others`, () =>
    withClients(1, async (stage) => {
      const { follower, client, loseForwards, sleep } = await begin(stage);
      const handle = who === "client" ? client : follower.cluster;
      const loss = loseForwards();
      let done = 0;
      const calls = callAll(handle, [], 1000).map((call) => call.then(() => done++));
      await sleep(10);
      loss.lift();
      await handle.kv.get("ready");
      await handle.lock("name", () => assert.equal(done, 0));
      await Promise.all(calls);
    }));
}

test("the calls of a leader keep their order if another leader drops the first ones", () =>
  withClients(1, async (stage) => {
    const { leader, leaderId, sleep, applied } = await begin(stage);
    const called: string[] = [];
    stage.network.isolate(leaderId);
    const calls = callAll(leader.cluster, called, 40);
    await sleep(5000);
    calls.push(...callAll(leader.cluster, called, 10));
    stage.network.heal();
    await Promise.all(calls);
    await sleep(1000);
    assert.deepEqual(applied, called);
  }));

for (const who of ["leader", "follower", "client"] as const) {
  test(`the calls of a ${who} keep their order if only the small ones fit into the log at once`, () =>
    withClients(1, async (stage) => {
      stage.config = {
        uncommittedBytesMax: 100_000,
        commandBytesMax: 70_000,
        messageBytesMax: 70_000,
      };
      const { leader, follower, client, sleep, applied } = await begin(stage);
      const handle = { leader: leader.cluster, follower: follower.cluster, client }[who];
      const called: string[] = [];
      await Promise.all(callAll(handle, called, 60, (nth) => "x".repeat(nth % 2 ? 60_000 : 0)));
      await sleep(1000);
      assert.deepEqual(applied, called);
    }));
}

test("the first calls in a new cluster keep their order, although the command waits for the members", () =>
  withClients(1, async (stage) => {
    const members = await stage.startAll(app);
    const { applied } = watch(members[0]);
    const called: string[] = [];
    await Promise.all(callAll(members[0].cluster, called, 6));
    assert.deepEqual(applied, called);
  }));

test("writes keep their order behind a command for which the client first asks for the version", () =>
  withClients(1, async (stage) => {
    const schema = {
      "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
    };
    const next = nextVersion(app, { commands: app.commands, inputs: { count: schema } } as never);
    const members = await stage.startAll(next as typeof app);
    await members[0].cluster.with(PATIENT).do.count("");
    const client = stage.handle(next as typeof app);
    await client.kv.put("ready", "", PATIENT);
    const { applied } = watch(members[0]);
    const called: string[] = [];
    await Promise.all(callAll(client, called, 6));
    await members[0].cluster.kv.get("ready");
    assert.deepEqual(applied, called);
  }));

test("a command that names a lease isn't overtaken by the release of that lease", () =>
  withClients(1, async (stage) => {
    const { client } = await begin(stage);
    const lease = await client.lock("name");
    const calls = [...callAll(client, [], 200), client.with({ lease }).do.count()];
    await Promise.all([...calls, lease.release()]);
    assert.equal(await calls.at(-1), 1 + 67 + 1);
  }));

for (const who of ["follower", "client"] as const) {
  test(`the mark of once doesn't overtake a ${who}'s commands that name its lease`, () =>
    withClients(1, async (stage) => {
      const { follower, client } = await begin(stage);
      const handle = who === "client" ? client : follower.cluster;
      let calls: Promise<number>[] = [];
      await handle.once("name", (lease) => {
        calls = Array.from({ length: 200 }, () => handle.with({ lease }).do.count());
      });
      assert.equal((await Promise.all(calls)).at(-1), 1 + 200);
    }));
}

test("a client's lost call starts again before later ones when its session has ended", () =>
  withClients(1, async (stage) => {
    const { follower, loseForwards, sleep, applied } = await begin(stage);
    const { clients } = follower.replica;
    const propose = clients.propose.bind(clients);
    clients.propose = (command, options) =>
      propose(command.kind === "open" ? { ...command, ttlMs: 5000 } : command, options);
    const client = stage.handle(app, ADDRESSES.filter(stage.route));
    await client.kv.put("ready", "", PATIENT);
    await sleep(6000);
    const called: string[] = [];
    const loss = loseForwards();
    const calls = callAll(client, called, 3);
    await sleep(3);
    loss.lift();
    await Promise.all([...calls, ...callAll(client, called, 3)]);
    await sleep(1000);
    assert.deepEqual(applied, called);
  }));

test("a client's calls keep their order, and its locks go on, if a validator holds up its session", () =>
  withClients(1, async (stage) => {
    let release = () => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const validate = (value: unknown) => released.then(() => ({ value }));
    const inputs = { count: { "~standard": { version: 1, vendor: "test", validate } } };
    const slow = machine({ ...app, inputs } as never) as typeof app;
    await stage.startAll(slow);
    const client = stage.handle(slow);
    await client.kv.put("key", "", PATIENT);
    const first = client.with(PATIENT).do.count("");
    const put = (_: unknown, nth: number) => client.kv.put("key", `${nth}`, PATIENT);
    for (let round = 0; round < 11; round++) await Promise.all(Array.from({ length: 5000 }, put));

    let done = 0;
    const last = Array.from({ length: 1000 }, put).map((one) => one.finally(() => done++));
    await stage.clock.sleep(1000);
    await client.lock("name", () => assert.ok(done < 1000));
    release();

    const [revisions] = await Promise.all([Promise.all(last), first]);
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
  }));

test("a client's calls keep their order if they follow a write that has waited for a watch", () =>
  withClients(1, async (stage) => {
    const { client, clientPort, sleep, applied } = await begin(stage);
    // The next calls come in the turn in which the watch learns its start.
    const { range } = clientPort.store;
    const called: string[] = [];
    const calls: Promise<unknown>[] = [];
    clientPort.store.range = async (...args) => {
      const answer = await range.apply(clientPort.store, args);
      void (async () => {
        for (let jobs = 0; jobs < 12; jobs++, await undefined)
          calls.push(...callAll(client, called, 2));
      })();
      return answer;
    };
    client.kv.watch("other");
    calls.push(...callAll(client, called, 3));
    await sleep(1000);
    await Promise.all(calls);
    assert.deepEqual(applied, called);
  }));
