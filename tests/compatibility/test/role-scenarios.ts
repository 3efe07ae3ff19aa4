/** What holds alike for `open`, for the worker that runs the member, and for any other worker. */

import assert from "node:assert/strict";
import { eventually } from "@holdfast/testkit";
import type { Cast } from "./role-scene.ts";

/** They run one after the other in the same processes, so each uses names of its own. */
export const SCENARIOS: Record<string, (cast: Cast) => Promise<void>> = {
  async "a lock excludes the other process, and passes to it with a higher token"(cast) {
    const { subject, other } = cast;
    const token = await subject.run(async ({ cluster, kept }) => {
      kept["lease"] = await cluster.lock("order");
      return kept["lease"].token;
    });
    assert.equal(await other.run(({ cluster }) => cluster.tryLock("order")), undefined);
    const holder = await other.run(({ cluster }) => cluster.holder("order"));
    assert.equal(holder?.token, token);
    assert.match(String(holder?.holder), new RegExp(`\\b${subject.program.pid}\\b`));
    const next = other.run(({ cluster }) => cluster.lock("order", (lease) => lease.token));
    await subject.run(({ kept }) => kept["lease"].release());
    assert.ok((await next) > token);
    const fenced = subject.run(({ cluster, kept }) =>
      cluster.with({ lease: kept["lease"] }).do.add(1),
    );
    await assert.rejects(fenced, { name: "Refused", message: /lease is not held/ });
  },

  async "a wait for a lock ends with `waitMs` or its signal, and leaves the queue"(cast) {
    const { subject, other } = cast;
    await other.run(async ({ cluster, kept }) => {
      kept["lease"] = await cluster.lock("wait");
    });
    const limited = subject.run(({ cluster }) => cluster.lock("wait", { waitMs: 0 }));
    await assert.rejects(limited, { name: "NotDone", reason: "busy" });
    const canceled = subject.run(({ cluster }) =>
      cluster.lock("wait", { signal: AbortSignal.timeout(100), ttlMs: 3_600_000 }),
    );
    await assert.rejects(canceled, { name: "NotDone" });
    await other.run(({ kept }) => kept["lease"].release());
    assert.equal(await other.run(({ cluster }) => cluster.lock("wait", () => "free")), "free");
  },

  async "a task runs in its caller's context, and its error frees the lock"({ subject, other }) {
    const failing = subject.run(({ cluster, tenant }) =>
      tenant.run("ann", () =>
        cluster.lock("task", () => Promise.reject(new RangeError(tenant.getStore()))),
      ),
    );
    await assert.rejects(failing, { name: "RangeError", message: "ann" });
    assert.equal(await other.run(({ cluster }) => cluster.holder("task")), undefined);
  },

  async "a semaphore counts the holders of both processes"({ subject, other }) {
    for (const actor of [subject, other]) {
      await actor.run(async ({ cluster }) => void (await cluster.semaphore("pool", 2)));
    }
    const third = subject.run(({ cluster }) => cluster.semaphore("pool", 2, { waitMs: 0 }));
    await assert.rejects(third, { name: "NotDone", reason: "busy" });
  },

  async "a leader hands over when its signal fires, and leads again later"({ subject, other }) {
    const lead = (actor: Cast["subject"]) =>
      actor.run(({ cluster, kept, note, aborted }) => {
        kept["stop"] = new AbortController();
        const task = async ({ signal }: { signal: AbortSignal }) => {
          note("leads");
          await aborted(signal);
          note("stops");
        };
        kept["ended"] = cluster.lead("poller", task, { signal: kept["stop"].signal });
      });
    const stop = async (actor: Cast["subject"]) => {
      await actor.run(({ kept }) => kept["stop"].abort() ?? kept["ended"]);
      await actor.notes("stops");
    };
    await lead(subject);
    await subject.notes("leads");
    for (const [leader, next] of [
      [subject, other],
      [other, subject],
    ] as const) {
      await lead(next);
      await next.run(({ cluster }) => cluster.holder("poller"));
      await next.notes();
      await stop(leader);
      await next.notes("leads");
    }
    await stop(subject);
  },

  async "`once` runs again after a failure, and then in only one process"({ subject, other }) {
    const failing = subject.run(({ cluster }) =>
      cluster.once("import", () => Promise.reject(new RangeError("first"))),
    );
    await assert.rejects(failing, { name: "RangeError" });
    const tryBoth = () =>
      Promise.all(
        [subject, other].map((actor) =>
          actor.run(({ cluster, sleep }) => cluster.once("import", () => sleep(50))),
        ),
      );
    assert.deepEqual((await tryBoth()).sort(), [false, true]);
    assert.deepEqual(await tryBoth(), [false, false]);
  },

  async "a schedule of both processes runs each due time once"({ subject, other }) {
    const actors = [subject, other];
    for (const actor of actors) {
      await actor.run(({ cluster, kept }) => {
        Object.assign(kept, { stop: new AbortController(), times: [] });
        const options = { missed: "all", signal: kept["stop"].signal } as const;
        const task = ({ dueAt }: { dueAt: Date }) => kept["times"].push(+dueAt);
        cluster.schedule("tick", { everyMs: 1000 }, task, options);
      });
    }
    const timesOf = (actor: Cast["subject"]) => actor.run(({ kept }): number[] => kept["times"]);
    const allTimes = async () => (await Promise.all(actors.map(timesOf))).flat().sort();
    await eventually("three runs", async () => (await allTimes()).length >= 3);
    const [first = 0, ...later] = (await allTimes()).slice(0, 3);
    assert.deepEqual(later, [first + 1000, first + 2000]);
    for (const actor of actors) await actor.run(({ kept }) => kept["stop"].abort());
  },

  async "a schedule that only this process has is run on request, and retried"(cast) {
    const { subject, other } = cast;
    await subject.run(({ cluster, note, tenant }) => {
      const task = ({ attempt }: { attempt: number }) => {
        note([attempt, tenant.getStore()]);
        if (attempt === 1) throw new Error("first");
      };
      const times = { nextRun: (after: Date) => new Date(+after + 1e10) };
      tenant.run("ann", () =>
        cluster.schedule("report", times, task, { attempts: 2, retryMs: 10 }),
      );
    });
    await other.sees(({ cluster }) => cluster.schedules.run("report"), true);
    await subject.notes([1, "ann"], [2, "ann"]);
    await other.sees(
      async ({ cluster }) => {
        const { last } =
          (await cluster.schedules.list()).find(({ name }) => name === "report") ?? {};
        return [last?.attempts, last?.hasFailed];
      },
      [2, false],
    );
  },

  async "a map shows its own write at once, and those of others in their order"(cast) {
    const { subject, other } = cast;
    for (const actor of [subject, other]) {
      await actor.run(async ({ cluster, kept }) => {
        kept["map"] = await cluster.map("flags");
      });
    }
    const own = await subject.run(async ({ kept, note }) => {
      await kept["map"].set("a", { on: true });
      void (async (changes) => {
        for await (const { key, value } of changes) note([key, value ?? "deleted"]);
      })(kept["map"].changes()).catch(() => {});
      return kept["map"].get("a");
    });
    assert.deepEqual(own, { on: true });
    await other.sees(({ kept }) => [...kept["map"]], [["a", { on: true }]]);
    await other.run(({ kept }) => kept["map"].set("b", 2));
    await subject.notes(["b", 2]);
    assert.equal(await other.run(({ kept }) => kept["map"].delete("a")), true);
    await subject.notes(["a", "deleted"]);
    assert.deepEqual(await subject.run(({ kept }) => [...kept["map"]]), [["b", 2]]);
  },

  async "a watch of keys has every change from its revision on, also of 1 MB"(cast) {
    const { subject, other } = cast;
    const revision = await other.run(({ cluster }) => cluster.kv.put("w/a", "1"));
    const watching = subject.run(async ({ cluster }, revision) => {
      const seen: string[] = [];
      for await (const { key, item } of cluster.kv.watch({ prefix: "w/" }, { revision })) {
        if (seen.push(`${key} ${item?.bytes.length}`) === 4) break;
      }
      return seen;
    }, revision);
    await other.run(({ cluster }) => cluster.kv.put("w/b", "x".repeat(1_000_000)));
    await subject.run(({ cluster }) => cluster.kv.put("w/c", "22"));
    await other.run(({ cluster }) => cluster.kv.delete("w/a"));
    assert.deepEqual(await watching, ["w/a 1", "w/b 1000000", "w/c 2", "w/a undefined"]);
  },

  async "a watch of a query follows the commands, and ends with its signal"({ subject, other }) {
    await subject.run(({ cluster, kept, note }) => {
      kept["stop"] = new AbortController();
      kept["ended"] = (async () => {
        const { watch } = cluster.with({ signal: kept["stop"].signal });
        for await (const total of watch.total()) note(total);
      })();
    });
    await subject.notes(0);
    await other.run(({ cluster }) => cluster.do.add(2));
    await subject.notes(2);
    await assert.rejects(
      subject.run(({ cluster }) => cluster.do.add(-1)),
      { name: "Refused", message: "negative" },
    );
    await subject.run(({ kept }) => kept["stop"].abort() ?? kept["ended"]);
    await subject.notes();
  },

  async "a caller that changes its inputs and results changes no data"({ subject, other }) {
    await subject.run(async ({ cluster }) => {
      const bytes = Uint8Array.of(97, 98);
      await cluster.kv.put("bytes", bytes);
      bytes.fill(0);
      (await cluster.kv.get("bytes"))?.bytes.fill(0);
      for (const items of [await cluster.do.push("a"), await cluster.ask.items()]) {
        (items as string[]).push("wrong");
      }
    });
    for (const actor of [subject, other]) {
      const read = await actor.run(async ({ cluster }) => [
        (await cluster.kv.get("bytes"))?.value,
        await cluster.ask.items(),
      ]);
      assert.deepEqual(read, ["ab", ["a"]]);
    }
  },

  async "a loop of reads leaves the event loop to timers and to the other process"(cast) {
    const looping = cast.subject.run(async ({ cluster }) => {
      while ((await cluster.kv.get("enough")) === undefined);
    });
    await cast.subject.run(({ sleep }) => sleep(10));
    await cast.other.run(({ cluster }) => cluster.kv.put("enough", ""));
    await looping;
  },
};
