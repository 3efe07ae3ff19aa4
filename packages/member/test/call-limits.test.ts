/** The limits on how many calls, sessions and leases there are, on three members. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesOf, CLIENT_MIN, encodeInput, JoinedSignal } from "@holdfast/library";
import { ADDRESSES, withClients } from "./client-scene.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";
import { startThree, zeros } from "./three-scene.ts";

const times = <T>(length: number, call: (nth: number) => T): T[] =>
  Array.from({ length }, (_, nth) => call(nth));

async function errorsOf(calls: readonly Promise<unknown>[]) {
  return (await Promise.allSettled(calls)).flatMap((end) =>
    end.status === "rejected" ? [end.reason] : [],
  );
}

/** Each link between members carries this much a second. */
function slowDown({ network, voters }: MemberScene, bytes: number): void {
  network.slow(
    voters.flatMap((from) => voters.filter((to) => to !== from).map((to) => ({ from, to }))),
    bytes,
  );
}

test("sessions-6 beyond 10,000 sessions the oldest ends, and beyond 64 MiB it loses its results", () =>
  withMembers(async (stage) => {
    const { all, leader, follower } = await startThree(stage);
    const { clients } = leader.replica;
    const open = async (nth: number): Promise<number> => {
      const answer = await clients.propose(
        { kind: "open", client: CLIENT_MIN + nth, nth: 1, ttlMs: 600_000 },
        {},
      );
      return answer.kind === "opened" ? answer.session : assert.fail(answer.kind);
    };
    const countKeepers = async (session = 0): Promise<number> => {
      await stage.clock.sleep(20);
      return all.filter(({ replica }) => replica.clients.clientOf(session) !== undefined).length;
    };
    await follower.cluster.do.take(0);
    await stage.clock.sleep(5000);

    const sessions = await Promise.all(times(10_000, open));
    assert.equal(await countKeepers(sessions[0]), 3);
    // The follower has lost its session, and opens another one.
    await follower.cluster.do.take(0);
    assert.deepEqual([await countKeepers(sessions[0]), await follower.cluster.ask.runs()], [0, 2]);

    const command = await leader.port.application.entryOf("give", encodeInput(65_500), {});
    const give = (session: number) =>
      clients.propose({ kind: "apply", session, seq: 1, floor: 1, command }, {});
    await Promise.all(sessions.slice(100, 1120).map(give));
    const resend = async (session = 0) => (await give(session)).kind;
    assert.equal(await resend(sessions[100]), "applied");
    await Promise.all(sessions.slice(1120, 1125).map(give));
    assert.equal(await countKeepers(sessions[100]), 3);
    assert.deepEqual(
      [await resend(sessions[100]), await resend(sessions[110])],
      ["result-lost", "applied"],
    );
  }));

test("locks-9 a member keeps 5010 locks with a bounded number of requests and watches", () =>
  withMembers(async (stage) => {
    const { cluster, port } = (await startThree(stage)).leader;
    const { store } = port;
    const [open, most]: [Record<string, number>, Record<string, number>] = [{}, {}];
    const count = <T>(kind: string, call: Promise<T>): Promise<T> => {
      open[kind] = (open[kind] ?? 0) + 1;
      most[kind] = Math.max(most[kind] ?? 0, open[kind]);
      return call.finally(() => Object.assign(open, { [kind]: Number(open[kind]) - 1 }));
    };
    const [execute, range, watch] = [
      store.execute.bind(store),
      store.range.bind(store),
      store.watch.bind(store),
    ];
    const renewed: number[] = [];
    let watches = 0;
    store.range = (...args) => count("range", range(...args));
    store.watch = (...args) => {
      watches++;
      return watch(...args);
    };
    store.execute = (command, options) => {
      if (command.kind === "lease-renew")
        renewed.push(command.runs.reduce((sum, run) => sum + run.count, 0));
      return count(command.kind, execute(command, options));
    };

    const leases = await Promise.all(times(5010, (nth) => cluster.lock(`${nth}`)));
    assert.equal(most["txn"], 256);
    while (renewed.length === 0) await stage.clock.sleep(100);
    await stage.clock.sleep(200);

    assert.ok(leases.every(({ signal }) => !signal.aborted));
    await Promise.all(leases.slice(-4100).map((lease) => lease.release()));
    assert.deepEqual(
      [renewed, watches, most["range"], most["lease-revoke"]],
      [[5010], 5000, 4096, 4096],
    );
    const renew = async (count: number) =>
      (await execute({ kind: "lease-renew", runs: [{ id: 1n, count }] })).kind;
    assert.deepEqual([await renew(16_384), await renew(16_385)], ["lease-renew", "refused"]);
  }));

test("a client's calls beyond 10,000 are refused, and its watches beyond 20,000 wait", () =>
  withClients(1, async (stage) => {
    const { leader } = await startThree(stage);
    const { application, store } = stage.connect([ADDRESSES[leader.replica.status().id - 1] ?? ""]);
    const errors = await errorsOf(
      times(10_001, () => application.ask("runs", undefined, { timeoutMs: 1 })),
    );
    assert.deepEqual(
      errors.slice(-2).map(({ reason }) => reason),
      ["no-answer", "overloaded"],
    );

    const request = { key: bytesOf("key"), startRevision: await leader.cluster.kv.put("key", "") };
    const signals = times(20_001, () => new JoinedSignal());
    let served = 0;
    for (const signal of signals)
      void store
        .watch(request, signal)
        [Symbol.asyncIterator]()
        .next()
        .then(() => served++);
    await stage.clock.sleep(100);
    assert.deepEqual([served, await leader.cluster.do.take(0)], [20_000, 1]);
    signals[0]?.fire();
    await stage.clock.sleep(500);
    assert.equal(served, 20_001);
  }));

test("an answer over 16 MiB is refused for a client, but not for a member", () =>
  withClients(1, async (stage) => {
    const { cluster, port } = (await startThree(stage)).follower;
    for (const key of "abc") await cluster.kv.put(key, zeros(5.6e6));
    const upTo = (end: string) => ({ key: bytesOf("a"), rangeEnd: bytesOf(end) });
    const { store } = stage.connect();

    await assert.rejects(store.range(upTo("d")), { name: "NotDone", reason: "too-large" });

    assert.equal((await port.store.range(upTo("d"))).kvs.length, 3);
  }));

test("overload-2 a call whose turn comes too late is never sent, and has no stack trace", () =>
  withMembers(async (stage) => {
    const { callers } = await startThree(stage);
    slowDown(stage, 100_000);
    for (const { cluster } of callers) {
      const before = await cluster.ask.runs();

      const errors = await errorsOf(times(700, () => cluster.do.take(zeros(1000))));

      const refused = errors.filter(({ name }) => name !== "Unknown");
      assert.ok(refused.length > 100, `${refused.length} were refused`);
      for (const { reason, stack } of refused)
        assert.deepEqual([reason, /\n/.test(stack)], ["overloaded", false]);
      await stage.clock.sleep(3000);
      assert.equal(await cluster.ask.runs(), before + 700 - refused.length);
    }
  }));

for (const [name, limits] of Object.entries({
  "pending commands": { options: { proposalsMax: 3 } },
  "uncommitted bytes": { config: { uncommittedBytesMax: 3500, commandBytesMax: 2000 } },
})) {
  test(`a command that finds no place in time fails as overloaded: ${name}`, () =>
    withMembers(async (stage) => {
      const { cluster } = (await startThree(Object.assign(stage, limits))).leader;
      await stage.clock.sleep(3000);
      stage.network.filter = () => false;

      const errors = await errorsOf(
        times(5, () => cluster.with({ timeoutMs: 300 }).do.take(zeros(1000))),
      );

      assert.deepEqual([errors[0].name, errors[4].reason], ["Unknown", "overloaded"]);
    }));
}

test("overload-1 after a quiet second a member begins with few calls, and sends more and more", (t) =>
  withMembers(async (stage) => {
    for (const { cluster, replica } of (await startThree(stage)).callers) {
      const { mock } = t.mock.method(replica, "propose");
      for (let burst = 0; burst < 2; burst++) {
        await stage.clock.sleep(1100);
        mock.resetCalls();
        let ended = 0;
        const inFlight: number[] = [];
        await Promise.all(
          times(300, () =>
            cluster.do.take(0).then(() => inFlight.push(mock.callCount() - ended++)),
          ),
        );
        assert.ok(Number(inFlight[0]) <= 3 * 16 && Math.max(...inFlight) > 100, `${inFlight}`);
      }
    }
  }));

test("locks and jobs without waitMs wait for their turn, but only while the cluster answers", () =>
  withMembers(async (stage) => {
    const { cluster } = (await startThree(stage)).follower;
    const burst = async (name: string) => {
      const began = stage.clock.now();
      const locks = times(300, (nth) => cluster.lock(`${name} ${nth}`, { ttlMs: 600_000 }));
      const errors = await errorsOf([
        ...locks,
        cluster.tryLock(name),
        cluster.once(`job ${name}`, () => {}),
      ]);
      return { errors, ms: stage.clock.now() - began };
    };

    slowDown(stage, 10_000);
    const slow = await burst("a");
    assert.deepEqual([slow.errors, slow.ms > 6000], [[], true]);

    stage.network.filter = () => false;
    const { errors, ms } = await burst("b");
    assert.deepEqual([errors.length, Math.round(ms / 1000)], [302, 5]);
  }));
