/** What a process logs when its leases, watches and calls end or stall, and how long it closes. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { inspect } from "node:util";
import {
  ClusterHandle,
  type ClusterPort,
  type Lease,
  type MachineEvent,
  NotDone,
} from "@holdfast/library";
import { type ClientScene, withClients } from "./client-scene.ts";
import { startThree } from "./three-scene.ts";

const hang = () => new Promise(() => {});
const untilAborted = ({ signal }: Lease) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

/** A client, or a process on a member's port. Raising `wall.aheadMs` is a pause of that process. */
function processOn(stage: ClientScene, memberPort?: ClusterPort) {
  const { clock, random } = stage;
  const warnings: string[] = [];
  const events: string[] = [];
  const wall = { aheadMs: 0 };
  const platform = {
    clock,
    date: () => Math.floor(clock.now()) + wall.aheadMs,
    createController: () => new AbortController(),
    drawLeaseId: () => BigInt(random.word()) * 100_000n + 1n,
    holder: "web 7",
    observe({ text, only }: MachineEvent) {
      if (only !== "events") warnings.push(text);
      if (only !== "log") events.push(text);
    },
  };
  const client = memberPort ? undefined : stage.connect();
  const closed = { waitMs: 0 };
  const close = async (waitMs: number) => {
    closed.waitMs = waitMs;
    await client?.close(waitMs);
  };
  const port = memberPort ?? client ?? assert.fail();
  return {
    cluster: new ClusterHandle({ port, platform, machine: undefined, close }),
    warnings,
    events,
    wall,
    closed,
  };
}

function scene(
  name: string,
  run: (stage: ClientScene, three: Awaited<ReturnType<typeof startThree>>) => Promise<void>,
) {
  test(name, () => withClients(1, async (stage) => run(stage, await startThree(stage))));
}

const crashAll = (stage: ClientScene) => Promise.all([1, 2, 3].map((id) => stage.crash(id)));

scene("a process logs that it makes a removed schedule again", async (stage) => {
  const [worker, operator] = [processOn(stage), processOn(stage)];
  worker.cluster.schedule("sweep", { everyMs: 60_000 }, () => {});
  await stage.clock.sleep(1000);

  await operator.cluster.schedules.remove("sweep");
  await stage.clock.sleep(61_000);

  assert.equal(worker.warnings.length, 1);
  assert.match(`${worker.warnings}`, /still has schedule "sweep", which was removed.*stop all/);
  await Promise.all([worker.cluster.close(), operator.cluster.close()]);
});

scene("a healthy process logs nothing, also through an election", async (stage, { leader }) => {
  const both = [processOn(stage), processOn(stage)];
  for (const { cluster } of both) {
    const stop = new AbortController();
    void cluster.lead("boss", untilAborted);
    cluster.schedule("sweep", { everyMs: 10_000 }, () => stage.clock.sleep(100));
    await cluster.map("flags");
    await cluster.once("import", () => {});
    await cluster.lock("order", () => stage.clock.sleep(12_000));
    await cluster.kv.lease({ signal: stop.signal });
    stop.abort();
  }
  await stage.crash(leader.replica.status().id);
  await stage.clock.sleep(70_500);
  for (const { cluster } of both) await cluster.close();

  assert.deepEqual(
    both.flatMap(({ warnings }) => warnings),
    [],
  );
  assert.ok(!stage.linkEvents.includes("unserved"));
});

scene(
  "a task that has outlasted its lease is logged once, and its call resolves",
  async (stage) => {
    const { cluster, warnings, wall } = processOn(stage);

    assert.equal(
      await cluster.lock("order:42", () => (wall.aheadMs += 9000), { ttlMs: 5000 }),
      9000,
    );
    await cluster.close();

    assert.equal(warnings.length, 1);
    assert.match(warnings.join(), /lost its lease on "order:42".*blocked or paused.*raise ttlMs/);
  },
);

scene(
  "a thousand lost leases give one line, and another cause gives another",
  async (stage, { leader }) => {
    const { cluster, warnings } = processOn(stage);
    const evicted = await cluster.lock("evicted");
    await Promise.all(Array.from({ length: 1000 }, (_, nth) => cluster.lock(`order:${nth}`)));
    for (let nth = 0; nth < 20; nth++) {
      void cluster.lead(`boss ${nth}`, untilAborted);
      cluster.schedule(`job ${nth}`, { everyMs: 1000 }, untilAborted);
    }
    await leader.port.store.execute({ kind: "lease-revoke", id: Object(evicted).id });
    await stage.clock.sleep(3000);

    await crashAll(stage);
    await stage.clock.sleep(30_000);
    await cluster.close();

    assert.equal(warnings.length, 2, warnings.join("\n"));
    assert.match(String(warnings[0]), /"evicted".*its key was deleted/);
    assert.match(String(warnings[1]), /hasn't confirmed a renewal.*the same goes for .* more\)$/);
  },
);

scene("a run that keeps the next one waiting for minutes is logged once", async (stage) => {
  const { cluster, warnings } = processOn(stage);
  cluster.schedule("sweep", { everyMs: 1000 }, hang);

  await stage.clock.sleep(295_000);
  assert.equal(warnings.length, 0);
  await stage.clock.sleep(70_000);

  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /still works on schedule "sweep".*holdfast jobs cancel/);
  await cluster.close({ graceMs: 0 });
});

scene("many schedules that fail at once share a line, but not an event", async (stage) => {
  const { cluster, warnings, events } = processOn(stage);
  const fail = () => Promise.reject(new Error("No database"));
  for (let nth = 0; nth < 100; nth++)
    cluster.schedule(`job ${nth}`, { everyMs: 60_000 }, fail, { attempts: 1 });

  await stage.clock.sleep(80_000);
  await cluster.close();

  assert.equal(warnings.length, 11);
  assert.deepEqual([events.length, new Set(events.join().match(/job \d+/g)).size], [100, 100]);
});

scene("each different error of a schedule is logged, also amid many others", async (stage) => {
  const { cluster, warnings } = processOn(stage);
  for (let nth = 0; nth < 60; nth++) {
    const cause = new Error(nth < 30 ? "No database" : `No tenant ${nth}`);
    const fail = () => Promise.reject(new Error("fetch failed", { cause }));
    cluster.schedule(`job ${nth}`, { everyMs: 60_000 }, fail, { attempts: 1 });
  }

  await stage.clock.sleep(80_000);
  await cluster.close();

  assert.equal(new Set(warnings.join().match(/No tenant \d+/g)).size, 30);
});

scene(
  "each write that succeeds during close earns the port more time",
  async (stage, { leader }) => {
    const { cluster, closed } = processOn(stage, leader.port);
    const execute = leader.port.store.execute.bind(leader.port.store);
    leader.port.store.execute = (command, ...rest) =>
      stage.clock
        .sleep(command.kind === "lease-revoke" ? 0 : 1500)
        .then(() => execute(command, ...rest));
    // The task uses up the 8 s that `close` has in any case.
    const task = cluster.lock("slow", async () => {
      await stage.clock.sleep(10_000);
      void cluster.kv.put("key", "value");
    });
    await stage.clock.sleep(3500);

    await Promise.all([task, cluster.close({ graceMs: 20_000 })]);

    assert.equal(Math.round(closed.waitMs), 3000);
  },
);

scene(
  "a long graceMs lets close record a job through a long election",
  async (stage, { leader }) => {
    const { cluster } = processOn(stage);
    await cluster.lock("order", { ttlMs: 60_000 });
    const job = cluster.once("import", () => stage.clock.sleep(1000));
    await stage.clock.sleep(900);
    stage.network.filter = () => false;
    stage.clock.setTimer(3500, () => Object.assign(stage.network, { filter: () => true }));

    await cluster.close({ graceMs: 30_000 });

    assert.deepEqual([await job, await leader.cluster.holder("order")], [true, undefined]);
  },
);

scene("an error of a task keeps its stack", async (_, { leader }) => {
  const error = new NotDone("busy", "Mine");
  const { stack } = error;

  await assert.rejects(
    leader.cluster.lock("order", () => Promise.reject(error)),
    { stack },
  );
});

scene("the stack of a wrong argument has a caller that doesn't wait", async (_, { leader }) => {
  const startReport = () => leader.cluster.schedules.run("");

  await assert.rejects(startReport(), { stack: /at startReport/ });
});

scene("a watch that the store ends is logged", async (stage) => {
  const { cluster, warnings } = processOn(stage);
  for (const value of "abc") await cluster.kv.put("color", value);
  await cluster.kv.compact();

  await assert.rejects(cluster.kv.watch("color", { revision: 1 }).next(), { reason: "compacted" });
  await cluster.close();

  assert.match(warnings.join(), /^has lost its watch of "color" .*start a new watch$/);
});

scene(
  "a lead that the store keeps refusing is logged once for each reason",
  async (stage, { leader }) => {
    const { cluster, warnings } = processOn(stage, leader.port);
    let reason = "no-space";
    leader.port.store.execute = () => Promise.reject(new NotDone(reason, reason));
    void cluster.lead("boss", untilAborted);

    for (reason of ["no-space", "no-leader", "differs"]) await stage.clock.sleep(15_000);
    await cluster.close();

    const problem = `can't ask for the lead of "boss", and keeps trying`;
    assert.deepEqual(warnings, [`${problem}: no-space`, `${problem}: differs`]);
  },
);

scene("a client whose members have no leader says so once", async (stage) => {
  const { cluster } = processOn(stage);
  await cluster.map("flags");

  stage.network.filter = () => false;
  await stage.clock.sleep(60_000);

  assert.equal(stage.linkEvents.filter((kind) => kind === "unserved").length, 1);
  await cluster.close();
});

scene("the guide's registry has its worker again after an outage", async (stage, { leader }) => {
  const { cluster, warnings } = processOn(stage);
  const page = readFileSync(new URL("../../../../docs/guide/keys.md", import.meta.url), "utf8");
  new Function("cluster", "poll", String(/cluster\.lead\("worker 7"[^`]*/.exec(page)))(
    cluster,
    untilAborted,
  );
  await stage.clock.sleep(1000);

  stage.network.filter = () => false;
  await stage.clock.sleep(15_000);
  stage.network.filter = () => true;
  await stage.clock.sleep(30_000);

  assert.equal((await leader.cluster.kv.get("workers/7"))?.value, "10.0.0.7");
  assert.match(warnings.join("\n"), /^has stopped leading "worker 7".*$/);
  await cluster.close();
});

for (const graceMs of [undefined, 0, 3000]) {
  scene(`close waits 8 s in all for an absent majority, with graceMs ${graceMs}`, async (stage) => {
    const { cluster, warnings } = processOn(stage);
    await cluster.lock("order");
    await new Promise((began) =>
      cluster
        .once("import", () => {
          began(0);
          return stage.clock.sleep(2000);
        })
        .catch(() => {}),
    );
    await crashAll(stage);
    cluster.kv.put("key", "value", { timeoutMs: 60_000 }).catch(() => {});
    const beganAt = stage.clock.now();

    await cluster.close({ graceMs });

    assert.equal(Math.round((stage.clock.now() - beganAt) / 1000), 8);
    assert.match(warnings.join(), /the end of the task of "import", so it may run again/);
  });
}

for (const graceMs of [undefined, 1000, 20_000]) {
  for (const outageMs of [4000, 7500]) {
    scene(
      `close outlasts an outage of ${outageMs} ms, with graceMs ${graceMs}`,
      async (stage, { leader }) => {
        const [holder, worker, expired] = [processOn(stage), processOn(stage), processOn(stage)];
        await holder.cluster.lock("order", { ttlMs: 600_000 });
        // It finishes as the outage begins, and never looks at its signal.
        const task = () => stage.clock.sleep(1000);
        worker.cluster.once("mail", task).catch(() => {});
        expired.cluster.once("bill", task, { ttlMs: 5000 }).catch(() => {});
        await stage.clock.sleep(1000);
        stage.isOpen = false;
        for (const [connection, ends] of stage.connections) connection.break(ends);
        stage.clock.setTimer(outageMs, () => Object.assign(stage, { isOpen: true }));

        await Promise.all(
          [holder, worker, expired].map(({ cluster }) => cluster.close({ graceMs })),
        );

        assert.equal(await leader.cluster.holder("order"), undefined);
        for (const name of ["mail", "bill"])
          assert.equal(await leader.cluster.once(name, () => {}), false, name);
      },
    );
  }
}

scene("close doesn't wait for an absent majority if it has nothing to free", async (stage) => {
  const { cluster } = processOn(stage);
  await cluster.lock("order", () => {});
  await cluster.map("flags");
  await crashAll(stage);
  const beganAt = stage.clock.now();

  await cluster.close();

  assert.equal(stage.clock.now(), beganAt);
});

scene("close records a task that has ended, even if that takes a slow failover", async (stage) => {
  const { cluster, warnings } = processOn(stage);
  let done: Promise<boolean> | undefined;
  await new Promise((began) => {
    done = cluster.once("mail", () => {
      stage.network.filter = () => false;
      began(0);
    });
  });
  stage.clock.setTimer(3500, () => {
    stage.network.filter = () => true;
  });

  await cluster.close();

  assert.equal(await done, true);
  assert.deepEqual(warnings, []);
});

scene(
  "a follower whose own writes keep timing out has a condition, and stays ready",
  async (stage, { follower }) => {
    const { id } = follower.replica.status();
    const conditions = () =>
      follower.port.health.conditions().map(({ code, isTrouble }) => [code, isTrouble]);
    const putFor15s = async (timeoutMs: number) => {
      for (let spent = 0; spent < 15_000; spent += timeoutMs) {
        await assert.rejects(follower.cluster.kv.put("key", new Uint8Array(3000), { timeoutMs }));
      }
    };
    stage.network.filter = (from, _to, _lane, { length }) => from !== id || length < 1450;

    await putFor15s(1000);
    assert.deepEqual(conditions(), []);
    await putFor15s(5000);
    assert.deepEqual(conditions(), [["calls-time-out", false]]);
    assert.equal(follower.port.failedCalls.byReason.get("unknown"), 18);

    stage.network.filter = () => true;
    await follower.cluster.kv.put("key", "small", { timeoutMs: 60_000 });
    assert.deepEqual(conditions(), []);
  },
);

scene("the stack of a failed call has its caller", async (stage, { follower, all }) => {
  const { cluster } = follower;
  const flags = await cluster.map("flags");
  for (const { replica } of all)
    if (replica !== follower.replica) await stage.crash(replica.status().id);
  async function checkOut(call: () => Promise<unknown>) {
    await call();
  }

  for (const call of [
    () => cluster.ask.runs(),
    () => cluster.kv.get("a"),
    () => cluster.kv.put("a", "b"),
    () => cluster.lock("a", () => {}),
    () => cluster.once("a", () => {}),
    () => cluster.schedules.list(),
    () => flags.set("a", 1),
  ]) {
    await assert.rejects(
      checkOut(call),
      { stack: /^(NotDone|Unknown): .*at async checkOut/s },
      String(call),
    );
  }
  await cluster.close();
});

scene("a wrong option is reported if a program's stacks aren't text", async (_, { leader }) => {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_error, frames) => frames;
  const failed = await leader.cluster.kv.get("a", Object({ typo: 1 })).catch((error) => error);
  Error.prepareStackTrace = prepareStackTrace;

  assert.equal(failed.code, "RAFT_CONFIG");
});

scene(
  "items, leases and maps show their data as JSON and in the console",
  async (_, { leader: { cluster } }) => {
    const [flags, lease] = [await cluster.map("flags"), await cluster.lock("order")];
    await flags.set("dark", { percent: 10 });
    const revision = await cluster.kv.put("c", "b");
    const item = await cluster.kv.get("c");

    assert.deepEqual(JSON.parse(JSON.stringify([item, lease, flags])), [
      {
        key: "c",
        value: "b",
        revision,
        createRevision: revision,
        keyBytes: { 0: 99 },
        bytes: { 0: 98 },
      },
      { name: "order", token: lease.token },
      { dark: { percent: 10 } },
    ]);
    assert.equal(Object(flags).toJSON().size, 1);
    assert.match(inspect(item), /^KvItem {\s+key: 'c',\s+value: 'b',\s+revision/);
    assert.equal(inspect(lease), `Lease { name: 'order', token: ${lease.token} }`);
    assert.equal(inspect(flags), "Shared Map(1) { 'dark' => { percent: 10 } }");
    await flags.set("size", "XL");
    assert.deepEqual(
      [JSON.parse(JSON.stringify(flags)).size, Object(flags).toJSON().size],
      ["XL", 2],
    );
    await cluster.close();
  },
);

scene("rememberMs: Infinity keeps the mark of a job for centuries", async (_, { leader }) => {
  const once = () =>
    leader.cluster.once("import", () => {}, { rememberMs: Number.POSITIVE_INFINITY });

  assert.deepEqual([await once(), await once()], [true, false]);

  const { local } = leader.port.store;
  const years = local.leases
    .leaseIds()
    .map((id) => Math.floor(Number(local.leases.lease(id)?.ttl) / 31_557_600));
  assert.deepEqual(years, [285]);
});
