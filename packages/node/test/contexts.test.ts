/** The functions of an application run in their own `AsyncLocalStorage` context, or in none. */

import assert from "node:assert/strict";
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { type TestContext, test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { contextsOf } from "@holdfast/library";
import { testCluster } from "@holdfast/sim";
import { eventually, tmpDir } from "@holdfast/testkit";
import { type Cluster, connect, machine, nextVersion, open } from "../src/index.ts";

const tenants = new AsyncLocalStorage<{ name: string }>();
/** For each call of a function: whose it is, what it is, and the tenant that it has seen. */
const seen = new Set<string>();
const note = (what: string) => void seen.add(`${what} sees ${tenants.getStore()?.name}`);
const logged = () => note("logger");
const log = { debug: logged, info: logged, warn: logged, error: logged };
const validate = (value: unknown) => note(`${value}'s validator`) ?? { value };
const validateLater = (value: unknown) => Promise.resolve(value).then(validate);
const counter = machine({
  state: () => ({ total: 0 }),
  inputs: {
    add: { "~standard": { validate } },
    total: { "~standard": { validate: validateLater } },
  },
  commands: { add: (state) => note("command") ?? ++state.total },
  queries: { total: (state) => note("query") ?? state.total },
});

async function member(t: TestContext) {
  const opened = await open({ dir: tmpDir(t), machine: counter, log });
  t.after(() => opened.close());
  return opened;
}

const HANDLES: Record<string, (t: TestContext) => Promise<Cluster<typeof counter>>> = {
  "a member": member,
  "a client": async (t) =>
    connect({ members: [(await member(t)).status().address], machine: counter, log }),
  "a test cluster": () => testCluster({ machine: counter }),
};

async function useEverything(cluster: Cluster<typeof counter>, name: string) {
  const stop = new AbortController();
  const { signal } = stop;
  const nextRun = (after: Date) => note(`${name}'s nextRun`) ?? new Date(after.getTime() + 1e9);
  cluster.schedule(name, { nextRun }, () => note(`${name}'s run`), { signal });
  await cluster.schedules.run(name);
  for await (const _ of cluster.watch.total(name)) {
    await cluster.do.add(name);
    note(`${name}'s loop`);
    break;
  }
  await (await cluster.map("flags")).set(name, await cluster.ask.total(name));
  await cluster.lock("shared", () => note(`${name}'s lock`));
  await cluster.once(`job ${name}`, () => note(`${name}'s job`));
  const lease = await cluster.lock("shared");
  lease.signal.addEventListener("abort", () => note("listener"));
  await tenants.run({ name: "stranger" }, () => lease.release());
  await eventually("the run", () => [...seen].some((one) => one.startsWith(`${name}'s run`)));
  await cluster.lead("leader", () => note(`${name}'s term`) ?? stop.abort(), { signal });
}

for (const [kind, openHandle] of Object.entries(HANDLES)) {
  test(`on ${kind}, no function sees another caller's context, and none is kept`, async (t) => {
    seen.clear();
    const requests: WeakRef<object>[] = [];
    const inRequest = <T>(name: string, handle: () => Promise<T>) =>
      new Promise<T>((resolve, reject) => {
        const request = { name };
        requests.push(new WeakRef(request));
        tenants.run(request, () => handle().then(resolve, reject));
      });
    await using cluster = await inRequest("first", () => openHandle(t));
    const names = ["acme", "bolt", "core"];

    const used = names.map((name) => inRequest(name, () => useEverything(cluster, name)));
    // It keeps the loops running that the first tenant's schedule has started.
    cluster.schedule("lasting", { everyMs: 1e9 }, () => {});
    await Promise.all(used);

    const own = ["nextRun", "run", "loop", "lock", "job", "term"];
    const shared = ["command", "query", "listener"];
    if (kind !== "a test cluster") shared.push("logger");
    const expected = names.flatMap((name) => own.map((what) => `${name}'s ${what} sees ${name}`));
    expected.push(...shared.map((what) => `${what} sees undefined`));
    for (const name of names) {
      expected.push(`${name}'s validator sees ${kind === "a client" ? undefined : name}`);
    }
    assert.deepEqual([...seen].sort(), expected.sort());
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc");
    await eventually("the contexts are freed", () => {
      collect();
      return requests.slice(1).every((request) => request.deref() === undefined);
    });
  });
}

test("calls that wait for a new member's first leader keep their contexts apart", async (t) => {
  seen.clear();
  const cluster = await member(t);
  const add = (name: string) => tenants.run({ name }, () => cluster.do.add(name));

  await Promise.all([add("acme"), cluster.do.add("no one"), add("bolt")]);

  assert.deepEqual(
    [...seen].filter((one) => one.includes("validator")),
    [
      "acme's validator sees acme",
      "no one's validator sees undefined",
      "bolt's validator sees bolt",
    ],
  );
});

test("a validator that only the previous version has sees its caller's context", async (t) => {
  const dir = tmpDir(t);
  const first = await open({ dir, machine: counter, log });
  await first.do.add("first").finally(() => first.close());
  const next = nextVersion(counter, { activation: "manual", inputs: { add: null } });
  await using cluster = await open({ dir, machine: next, log });
  seen.clear();

  await tenants.run({ name: "acme" }, () => cluster.do.add("acme"));

  assert.ok(seen.has("acme's validator sees acme"), [...seen].join());
});

test("a package that is loaded during a request doesn't keep that request's context", () => {
  const { detach } = tenants.run({ name: "first" }, () => contextsOf(AsyncResource));
  assert.equal(
    detach(() => tenants.getStore()),
    undefined,
  );
});

test("a context that one run enters doesn't reach the next run", () => {
  const { detach, bind } = contextsOf(AsyncResource);
  const enter = () => [tenants.getStore(), tenants.enterWith({ name: "acme" })][0];
  const bound = bind(enter);
  assert.deepEqual([detach(enter), detach(enter), bound(1), bound(2)].filter(Boolean), []);
});
