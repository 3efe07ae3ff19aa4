/** `schedule` and `lead` with a task, on the virtual time of `testCluster`. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mock, test } from "node:test";
import { type Lease, machine, NotDone, type ScheduledRun } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";
import { Cron } from "croner";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const EACH_MINUTE = { everyMs: MINUTE };
const BERLIN = { timezone: "Europe/Berlin" };

/** The key in the store that an operator deletes to take the name away. */
function keyOf(lease: Lease | undefined): Uint8Array {
  return Object(lease).key ?? assert.fail("no holder");
}

/** A task that notes the day and time, in UTC, of each run. */
function recorder() {
  const runs: string[] = [];
  const task = ({ dueAt }: ScheduledRun) => void runs.push(dueAt.toISOString().slice(8, 16));
  return { runs, task };
}

function forever(): Promise<never> {
  return new Promise(() => {});
}

function untilAborted({ signal }: { signal: AbortSignal }): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

test("each due time runs in one of the processes, on time, and none from the past", async () => {
  await using cluster = await testCluster({ date: 100.5 * MINUTE });
  const runs: number[][] = [];
  const tokens: number[] = [];
  for (const one of [cluster, cluster.connect(), cluster.connect()]) {
    one.schedule("sweep", EACH_MINUTE, async ({ dueAt, attempt, token }) => {
      runs.push([dueAt.getTime() / MINUTE, cluster.now() / MINUTE, attempt]);
      tokens.push(token - ((await one.holder("sweep"))?.token ?? 0));
    });
  }
  await cluster.advance(3 * MINUTE);
  assert.deepEqual(
    runs,
    [101, 102, 103].map((due) => [due, due, 1]),
  );
  assert.deepEqual(tokens, [0, 0, 0]);
  assert.deepEqual(cluster.warnings, []);
});

test("a run fences writes, and its record is neither seen nor deleted by kv", async () => {
  const counter = machine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
  await using cluster = await testCluster({ machine: counter });
  const first = cluster.connect();
  let lease: ScheduledRun | undefined;
  first.schedule("sweep", EACH_MINUTE, (run) => {
    lease = run;
    return first.with({ lease }).do.add();
  });
  await cluster.advance(MINUTE);
  await assert.rejects(first.with({ lease: lease ?? assert.fail() }).do.add(), { code: "REFUSED" });
  await first.close();
  assert.deepEqual(await cluster.kv.list({ prefix: "" }), []);
  await cluster.kv.delete({ prefix: "" });

  await cluster.advance(MINUTE);
  cluster.schedule("sweep", EACH_MINUTE, () => cluster.do.add());
  await cluster.advance(0);
  assert.equal(await cluster.do.add(), 3);
});

test("an idle schedule writes nothing", async () => {
  const probe = machine({
    state: () => ({}),
    commands: { index: (_state, _: undefined, at) => at.index },
  });
  await using cluster = await testCluster({ machine: probe });
  cluster.schedule("nightly", { everyMs: 24 * HOUR }, () => {});
  await cluster.advance(25 * HOUR);
  // A command is followed by a comparison of the members' states, which also takes entries.
  const entriesIn = async (ms: number) => {
    const before = await cluster.do.index(undefined);
    await cluster.advance(ms);
    return (await cluster.do.index(undefined)) - before;
  };
  const ofProbe = await entriesIn(MINUTE);
  cluster.connect().schedule("nightly", { everyMs: 24 * HOUR }, () => {});
  assert.equal(await entriesIn(HOUR / 2), ofProbe);
});

for (const [missed, expected] of [
  ["latest", ["01T00:01", "01T00:04", "01T00:05"]],
  ["all", ["01T00:01", "01T00:02", "01T00:03", "01T00:04", "01T00:05"]],
  ["none", ["01T00:01", "01T00:05"]],
] as const) {
  test(`after an outage, missed times run as "${missed}" says`, async () => {
    await using cluster = await testCluster();
    const { runs, task } = recorder();
    const first = cluster.connect();
    first.schedule("sweep", EACH_MINUTE, task, { missed });
    await cluster.advance(1.5 * MINUTE);
    first.kill();
    await cluster.advance(2.5 * MINUTE + 1000);
    for (const one of [cluster, cluster.connect()])
      one.schedule("sweep", EACH_MINUTE, task, { missed });
    await cluster.advance(MINUTE);
    assert.deepEqual(runs, expected);
  });

  test(`times that pass during a long run count as missed: "${missed}"`, async () => {
    await using cluster = await testCluster();
    const { runs, task } = recorder();
    let finish = () => {};
    const slow = new Promise<void>((resolve) => {
      finish = resolve;
    });
    for (const one of [cluster, cluster.connect()]) {
      one.schedule("sweep", EACH_MINUTE, (run) => task(run) ?? slow, { missed });
    }
    await cluster.advance(4.5 * MINUTE);
    assert.equal(runs.length, 1);
    finish();
    await cluster.advance(MINUTE);
    assert.deepEqual(runs, expected);
  });
}

test("the latest of millions of missed times is found with few questions", async () => {
  await using cluster = await testCluster();
  const cron = new Cron("*/7 * * * * *", BERLIN);
  const times = { nextRun: mock.fn((after: Date) => cron.nextRun(after)) };
  const first = cluster.connect();
  first.schedule("sweep", times, () => {});
  await cluster.advance(0);
  await first.close();
  await cluster.advance(200 * 24 * HOUR + 20_000);
  const runs: string[] = [];
  cluster.schedule("sweep", times, ({ dueAt }) => runs.push(dueAt.toISOString()));
  await cluster.advance(0);
  assert.deepEqual(runs, ["2030-07-20T00:00:14.000Z"]);
  const questions = times.nextRun.mock.callCount();
  assert.ok(questions < 100, `${questions} questions`);
});

for (const [what, day, pattern, expected] of [
  ["spring, 03:00", "2030-03-29", "0 3 * * *", ["30T02:00", "31T01:00", "01T01:00"]],
  ["spring, 02:30 is left out", "2030-03-29", "30 2 * * *", ["30T01:30", "31T01:00", "01T00:30"]],
  ["autumn, 03:00", "2030-10-25", "0 3 * * *", ["26T01:00", "27T02:00", "28T02:00"]],
  ["autumn, 02:30 comes twice", "2030-10-25", "30 2 * * *", ["26T00:30", "27T00:30", "28T01:30"]],
] as const) {
  test(`croner runs once a night across daylight saving time: ${what}`, async () => {
    await using cluster = await testCluster({ date: Date.parse(day) + 23 * HOUR });
    const { runs, task } = recorder();
    // A new process each hour, so that some begin within the hour that the clocks change.
    for (let hour = 0; hour < 52; hour++) {
      const one = cluster.connect();
      one.schedule("report", new Cron(pattern, BERLIN), task);
      await cluster.advance(hour === 0 ? 1.25 * HOUR : HOUR);
      await one.close();
    }
    assert.deepEqual(runs, expected);
  });
}

test("a rule that returns a past time for a while, or no more times, is followed", async () => {
  await using cluster = await testCluster({ date: 0 });
  const { runs, task } = recorder();
  const nextRun = (after: Date) => {
    if (+after >= 2 * HOUR) return null;
    return new Date(+after < HOUR ? MINUTE : 2 * HOUR);
  };
  cluster.schedule("odd", { nextRun }, task);
  await cluster.advance(3 * HOUR);
  assert.deepEqual([runs, cluster.warnings], [["01T00:01", "01T02:00"], []]);
});

test("a changed rule doesn't run for its own past", async () => {
  await using cluster = await testCluster();
  const { runs, task } = recorder();
  const old = cluster.connect();
  old.schedule("report", new Cron("0 1 * * *", { timezone: "UTC" }), task);
  await cluster.advance(3.5 * HOUR);
  cluster.schedule("report", { everyMs: HOUR }, task, { missed: "all" });
  await old.close();
  await cluster.advance(HOUR);
  assert.deepEqual(runs, ["01T01:00", "01T04:00"]);
});

test("a rule that was rolled back hides no missed time, and a new one inherits only what was planned", async () => {
  await using cluster = await testCluster();
  const { runs, task } = recorder();
  const at = (hour: number) => new Cron(`0 ${hour} * * *`, { timezone: "UTC" });
  const [old, canary, restarted] = [cluster.connect(), cluster.connect(), cluster.connect()];
  old.schedule("report", at(3), task);
  await cluster.advance(HOUR);
  canary.schedule("report", at(4), task);
  await cluster.advance(HOUR);
  await Promise.all([canary.close(), old.close()]);
  await cluster.advance(1.5 * HOUR);
  restarted.schedule("report", at(3), task);
  await cluster.advance(HOUR);
  await restarted.close();
  await cluster.advance(26 * HOUR);
  cluster.schedule("report", { everyMs: HOUR }, task, { missed: "all" });
  await cluster.advance(HOUR);
  assert.deepEqual(runs, ["01T03:00", "02T03:00", "02T07:00"]);
});

test("an error that the signal doesn't explain is a failure, and is logged", async () => {
  await using cluster = await testCluster();
  let starts = 0;
  const task = async (lease: Lease) => {
    starts++;
    await lease.release();
    throw Reflect.construct(AggregateError, [[new Error("Disk full")]]);
  };
  cluster.schedule("dump", EACH_MINUTE, task, { attempts: 1 });
  await cluster.advance(MINUTE + 30_000);
  void cluster.lead("poller", task);
  await cluster.advance(0);
  assert.equal(starts, 2);
  assert.match(cluster.warnings.join(), /gives up: Disk full,.* as "poller": Disk full$/);
});

test("a task that throws is tried again with growing pauses, then the schedule goes on", async () => {
  await using cluster = await testCluster({ date: 0 });
  const attempts: number[][] = [];
  const task = ({ attempt, dueAt }: ScheduledRun) => {
    attempts.push([attempt, cluster.now() / 1000]);
    if (+dueAt === MINUTE) throw new Error("The database is away");
  };
  for (const one of [cluster, cluster.connect()]) one.schedule("sweep", EACH_MINUTE, task);
  await cluster.advance(2 * MINUTE);
  assert.deepEqual(attempts, [
    [1, 60],
    [2, 61],
    [3, 63],
    [4, 67],
    [5, 75],
    [1, 120],
  ]);
  assert.equal(cluster.warnings.length, 5);
  assert.match(
    cluster.warnings[0] ?? "",
    /"sweep" .*attempt 1.*retries in 1 s: The database is away/,
  );
  assert.match(cluster.warnings[4] ?? "", /"sweep" .*attempt 5.*gives up: The database is away/);
});

test("schedules-5 the attempts go through all processes until one succeeds, which keeps the job", async () => {
  await using cluster = await testCluster({ date: 0 });
  const tried: number[] = [];
  for (const nth of [1, 2, 3, 4, 5]) {
    const task = () => assert.ok(tried.push(nth) >= 5);
    cluster.connect().schedule("export", EACH_MINUTE, task, { retryMs: 0 });
  }
  await cluster.advance(MINUTE);
  assert.deepEqual(tried.toSorted(), [1, 2, 3, 4, 5]);
  await cluster.advance(MINUTE);
  assert.equal(tried[5], tried[4]);
});

test("schedules-6 after its time limit, a task fails by throwing or hanging, but may still return", async () => {
  await using cluster = await testCluster({ date: 0 });
  const tasks = [untilAborted, forever, (run: ScheduledRun) => untilAborted(run).catch(() => {})];
  const starts: number[] = [];
  const task = (run: ScheduledRun) => tasks[starts.push(cluster.now() - MINUTE) - 1]?.(run);
  cluster.schedule("export", EACH_MINUTE, task, { timeoutMs: 2500, retryMs: 0 });
  await cluster.advance(1.5 * MINUTE);
  assert.deepEqual(starts, [0, 2500, 10_000]);
  assert.equal((await cluster.schedules.list())[0]?.state, "ok");
  assert.match(
    cluster.warnings.join(),
    /limit of 2500 ms,.*no longer waits.*limit of 2500 ms,.*cut short/,
  );
});

test("whatever a task or its rule throws is only logged", async () => {
  await using cluster = await testCluster({ date: 0 });
  const thrown = [undefined, Object.create(null), new Error("\u0000\ud800".repeat(1e6))];
  cluster.schedule("odd", EACH_MINUTE, () => Promise.reject(thrown.pop()), { attempts: 1 });
  await cluster.advance(3 * MINUTE);
  assert.deepEqual([thrown.length, cluster.warnings.length], [0, 3]);

  const { runs, task } = recorder();
  const nextRun = (after: Date) => {
    if (cluster.now() === 4 * MINUTE) throw new Error("No calendar");
    return new Date((Math.floor(+after / MINUTE) + 1) * MINUTE);
  };
  cluster.schedule("calendar", { nextRun }, task);
  await cluster.advance(MINUTE + 1000);
  assert.deepEqual(runs, ["01T00:04"]);
  assert.ok(
    cluster.warnings.some((text) => /can't run schedule "calendar": No calendar/.test(text)),
  );
});

for (const end of ["kill", "close"] as const) {
  test(`another process takes over the run of one that ends by ${end}`, async () => {
    await using cluster = await testCluster({ date: 0 });
    const first = cluster.connect();
    first.schedule("sweep", EACH_MINUTE, untilAborted, { attempts: 1 });
    await cluster.advance(MINUTE);
    const runs: number[][] = [];
    const task = ({ dueAt, attempt }: ScheduledRun) => runs.push([+dueAt, attempt]);
    cluster.schedule("sweep", EACH_MINUTE, task, { attempts: 1, missed: "none" });
    await cluster.advance(30_000);
    assert.deepEqual(runs, []);
    await first[end]();
    await cluster.advance(end === "kill" ? 11_000 : 0);
    assert.deepEqual([runs, cluster.warnings], [[[MINUTE, 2]], []]);
  });
}

test("a run that ends ten processes is given up", async () => {
  await using cluster = await testCluster({ date: HOUR - 1 });
  let starts = 0;
  for (let nth = 0; nth < 12; nth++) {
    const one = cluster.connect();
    one.schedule("poison", { everyMs: HOUR }, () => {
      starts++;
      one.kill();
      return forever();
    });
  }
  await cluster.advance(10 * MINUTE);
  assert.equal(starts, 10);
  assert.match(cluster.warnings.join(), /"poison" .*gives up: .*interrupted 10 times/);
});

test("a task that returns without its lease is done, and no later turn runs it again", async () => {
  await using cluster = await testCluster({ date: 0 });
  let holder: Lease | undefined;
  const takeAway = async () => {
    await cluster.kv.delete(keyOf(holder));
    await cluster.advance(0);
  };
  const finishes: (() => void)[] = [];
  const task = (run: ScheduledRun) => {
    holder = run;
    return new Promise<void>((resolve) => finishes.push(resolve));
  };
  cluster.schedule("sweep", EACH_MINUTE, task);
  await cluster.advance(MINUTE);
  await takeAway();
  finishes[0]?.();
  await cluster.advance(MINUTE);
  assert.deepEqual([finishes.length, cluster.warnings], [2, []]);

  const other = cluster.connect();
  other.schedule("sweep", EACH_MINUTE, task);
  await takeAway();
  assert.equal(finishes.length, 3);
  finishes[1]?.();
  other.kill();
  await cluster.advance(50_000);
  assert.equal(finishes.length, 3);
  assert.match(cluster.warnings.join(), /ran elsewhere too: .*raise ttlMs/);
});

test("close waits for a run and stores its success; a signal ends one schedule", async () => {
  await using cluster = await testCluster();
  const { runs, task } = recorder();
  const first = cluster.connect();
  const closing = new AbortController();
  first.schedule("sweep", EACH_MINUTE, (run) =>
    once(closing.signal, "abort").then(() => task(run)),
  );
  await cluster.advance(MINUTE);
  await Promise.all([first.close(), closing.abort()]);
  assert.throws(() => first.schedule("sweep", EACH_MINUTE, task), { reason: "closed" });
  const stop = new AbortController();
  cluster.schedule("sweep", EACH_MINUTE, task, { signal: stop.signal });
  await cluster.advance(MINUTE);
  stop.abort();
  await cluster.advance(2 * MINUTE);
  assert.deepEqual(runs, ["01T00:01", "01T00:02"]);
});

test("the log has the cause of an error, and the fields of what isn't one", async () => {
  await using cluster = await testCluster();
  const thrown = [
    new TypeError("fetch failed", { cause: new Error("ECONNREFUSED") }),
    { status: 500 },
  ];
  cluster.schedule("sweep", EACH_MINUTE, () => Promise.reject(thrown.shift()), { attempts: 2 });
  await cluster.advance(MINUTE + 1000);
  assert.match(cluster.warnings.join(), /: fetch failed \(ECONNREFUSED\),.*: {"status":500}$/);
});

test("a schedule that can't work as it was meant warns once", async () => {
  await using cluster = await testCluster();
  const stop = new AbortController();
  cluster.schedule("replaced", EACH_MINUTE, () => {}, { signal: stop.signal });
  stop.abort();
  for (const name of ["replaced", "copied", "copied", "led"])
    cluster.schedule(name, EACH_MINUTE, () => {});
  cluster.schedule("february", new Cron("0 3 30 2 *"), () => {});
  await cluster.lock("led", { ttlMs: HOUR });
  await cluster.advance(3 * MINUTE);
  assert.equal(cluster.warnings.length, 3);
  assert.match(
    cluster.warnings.join(),
    /"copied" twice.*"february", which is never due.*"led", as its name is taken/,
  );
});

test("schedule says at once what is wrong with an argument", async () => {
  await using cluster = await testCluster();
  const task = () => {};
  const mistakes: [unknown[], RegExp][] = [
    [["", EACH_MINUTE, task], /name/],
    [["a", "0 3 * * *", task], /croner, got "0 3 \* \* \*"/],
    [["a", 60_000, task], /everyMs: 60_000/],
    [["a", { every: 5 }, task], /got { every }/],
    [["a", null, task], /got null/],
    [["a", { everyMs: "5" }, task], /everyMs/],
    [["a", { everyMs: 0 }, task], /everyMs/],
    [["a", { everyMs: 5, missed: "all" }, task], /missed.*unknown option/],
    [["a", { everyMs: 5, spread: 1 }, task], /spread.*true or false/],
    [["a", EACH_MINUTE, task, { spread: true }], /spread.*belongs to the times/],
    [["a", { nextRun: () => "soon" }, task], /nextRun.*valid Date/],
    [["a", { nextRun: () => new Date(0) }, task], /nextRun.*after the one/],
    [["a", EACH_MINUTE], /task/],
    [["a", EACH_MINUTE, task, { missed: true }], /missed/],
    [["a", EACH_MINUTE, task, { attempts: 0 }], /attempts/],
    [["a", EACH_MINUTE, task, { retryMs: -1 }], /retryMs/],
    [["a", EACH_MINUTE, task, { timeoutMs: 0 }], /timeoutMs/],
    [["a", EACH_MINUTE, task, { ttlMs: 5 }], /ttlMs/],
    [["a", EACH_MINUTE, task, { retries: 3 }], /unknown option/],
  ];
  for (const [args, message] of mistakes) {
    assert.throws(() => Reflect.apply(cluster.schedule, cluster, args), {
      name: "ConfigError",
      message,
    });
  }
});

test("lead runs its task again after a lost term or an outage, and resolves on close", async () => {
  await using cluster = await testCluster();
  const leader = cluster.connect();
  const tokens: number[] = [];
  let holder: Lease | undefined;
  const led = leader.lead("poller", (term) => {
    holder = term;
    if (tokens.push(term.token) === 2) throw new NotDone("no-leader", "There is no leader");
    return untilAborted(term);
  });
  await cluster.advance(5000);
  await cluster.kv.delete(keyOf(holder));
  await cluster.advance(5000);
  await leader.close();
  await led;
  assert.equal(new Set(tokens).size, 3);
  assert.match(cluster.warnings.join(), /failed as leader of "poller", and asks for it again/);
  assert.equal(await cluster.holder("poller"), undefined);
});

test("by default, an error of the task of lead ends only its term, for one to two seconds", async () => {
  await using cluster = await testCluster();
  const starts: number[] = [];
  const stop = new AbortController();
  const fail = () => assert.fail(`Oops ${starts.push(cluster.now())}`);
  const led = cluster.lead("poller", fail, { signal: stop.signal });
  await cluster.advance(2500);
  stop.abort();
  await led;
  const [first = 0, second = 0] = starts;
  assert.ok(starts.length === 2 && second - first >= 1000 && second - first <= 2000, `${starts}`);
  assert.match(cluster.warnings.join(), /failed as leader of "poller".*Oops 1/);
});

test("lead paces a task that returns", async () => {
  await using cluster = await testCluster();
  let terms = 0;
  const stop = new AbortController();
  const led = cluster.lead("poller", () => terms++, { signal: stop.signal });
  await cluster.advance(2500);
  stop.abort();
  await led;
  assert.equal(terms, 3);
  assert.match(cluster.warnings.join(), /keep the task working until its signal fires/);
});
