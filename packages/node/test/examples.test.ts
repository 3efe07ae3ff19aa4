/**
 * The programs in `examples`, each as three processes of which one is killed with `kill -9`. All go
 * on, and nothing is done twice.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { Agent, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
import { test } from "node:test";
import { CLI, eventually, freePorts, Program, tmpDir } from "@holdfast/testkit";
import { fromEnv } from "holdfast";
import { parse, parseAllDocuments } from "yaml";
import { example, type Line, onLines, ThreeProcesses } from "./three-processes.ts";

const ROOT = new URL("../../../../", import.meta.url);

test("the programs are as short as promised", () => {
  const limits = {
    counter: 14,
    "nightly-job": 4,
    lock: 8,
    "live-configuration": 8,
    "single-worker": 8,
    "todo-list": 18,
  };
  for (const [name, limit] of Object.entries(limits)) {
    const source = readFileSync(new URL(`examples/${name}/${name}.ts`, ROOT), "utf8");
    const lines = source.split("\n").filter((line) => line !== "" && !line.startsWith("/**"));
    assert.ok(lines.length > 3 && lines.length <= limit, `${name} has ${lines.length} lines`);
  }
});

test("the counter in the README is the one that is tested here", () => {
  const readme = readFileSync(new URL("README.md", ROOT), "utf8");
  const example = readFileSync(new URL("examples/counter/counter.ts", ROOT), "utf8");
  // The README has it in JavaScript, which Node 20 runs as it is.
  assert.ok(readme.includes(example.slice(example.indexOf("import ")).replace(": number", "")));
});

test("counter: every member counts, and no number comes twice", async () => {
  await using members = await ThreeProcesses.start("counter/counter");
  const { lines } = members;
  await eventually("all count", () => idsOf(lines).size === 3);
  await members.kill(1);
  await nextFrom(lines, 2, 3);
  const numbers = lines.map(({ text }) => Number(text));
  assert.equal(new Set(numbers).size, numbers.length);
  // Only the last commands of the killed member have counted without an answer.
  await eventually("hardly a number is missing", () => {
    const last = Number(lines.at(-1)?.text);
    return last - lines.length < lines.length / 4;
  });
});

/** Loaded before a program, this lets its time run 20 times as fast. */
const FAST_TIME = `
  const { now } = performance;
  performance.now = () => 20 * now.call(performance);
  for (const name of ["setTimeout", "setInterval"]) {
    const set = globalThis[name];
    globalThis[name] = (run, ms, ...args) => set(run, ms / 20, ...args);
  }`;

test("a program whose calls fail, as the others are down for minutes, goes on", async (context) => {
  const dir = tmpDir(context);
  // What each prints three times. A warning is repeated once a minute.
  const programs = Object.entries({
    "counter/counter": /^NotDone: /gm,
    "rolling-upgrade/second": /^NotDone: /gm,
    "live-configuration/live-configuration": /can't connect to member 2/g,
  });
  const [other, ...ports] = await freePorts(1 + programs.length);
  const preload = `data:text/javascript,${encodeURIComponent(FAST_TIME)}`;
  const goesOn = async ([program, failure]: [string, RegExp], nth: number): Promise<void> => {
    const HOLDFAST_MEMBERS = `127.0.0.1:${ports[nth]},127.0.0.1:${other}`;
    const members = { HOLDFAST_ID: "1", HOLDFAST_MEMBERS, HOLDFAST_DIR: join(dir, program) };
    const env = { ...process.env, ...members };
    const member = new Program(example(program, "--import", preload), { t: context, env });
    const failures = () => member.stderr.match(failure)?.length ?? 0;
    await eventually(`${program} reports several failures`, () => failures() >= 3);
    await member.kill();
  };
  await Promise.all(programs.map(goesOn));
});

test("nightly job: no due time runs twice, whichever members are alive", async () => {
  await using members = await ThreeProcesses.start("nightly-job/nightly-job");
  const { lines } = members;
  await eventually("three jobs have run", () => lines.length >= 3);
  const { id: killed = 1, text: unsure } = lines.at(-1) ?? {};
  await members.kill(killed);
  const before = lines.length;
  await eventually("the others go on", () => lines.length >= before + 3);
  // The run that the kill has hit may not have stored its success.
  const hit = [unsure, lines.findLast(({ id }) => id === killed)?.text];
  const times = lines.map(({ text }) => text).filter((text) => !hit.includes(text));
  assert.equal(new Set(times).size, times.length);
});

test("single worker: another one takes over, in a later term", async () => {
  await using members = await ThreeProcesses.start("single-worker/single-worker");
  const { lines } = members;
  await eventually("one works", () => lines.length >= 3);
  const first = lines.at(-1)?.id ?? 0;
  await members.kill(first);
  await eventually("another one works", () => lines.at(-1)?.id !== first);
  const terms = lines.map(({ text }) => Number(/in term (\d+)$/.exec(text)?.[1]));
  assert.ok((terms.at(-1) ?? 0) > (terms[0] ?? 0));
  assert.deepEqual(
    terms,
    terms.toSorted((a, b) => a - b),
  );
});

test("single worker: a member whose task fails logs that, and works again", async (context) => {
  const failOnce = `const { log } = console;
    console.log = () => { console.log = log; throw new Error("The poll has failed"); };`;
  const preload = `data:text/javascript,${encodeURIComponent(failOnce)}`;
  const env = { ...process.env, HOLDFAST_DIR: tmpDir(context) };
  const command = example("single-worker/single-worker", "--import", preload);
  const member = new Program(command, { t: context, env });
  await member.prints(/polls in term/);
  const logged = /failed as leader of "invoice-poller".*: The poll has failed/;
  await eventually("the failure is logged", () => logged.test(member.stderr));
});

test("lock: the database has to refuse no write, and gets higher fences only", async (context) => {
  const [port] = await freePorts(1);
  const env = { DATABASE_PORT: `${port}` };
  const writes: string[] = [];
  const options = { t: context, env: { ...process.env, ...env } };
  onLines(new Program(example("lock/database"), options), (line) => writes.push(line));
  await eventually("the database is ready", () => writes.length > 0);

  await using members = await ThreeProcesses.start("lock/lock", env);
  const wrote = (id: number) => writes.some((line) => line.startsWith(`member ${id} `));
  await eventually("all have had the lock", () => [1, 2, 3].every(wrote));
  await members.kill(2);
  // It may have held the lock, which then is free after 10 seconds.
  const before = writes.length;
  await eventually("the others go on", () => writes.length > before + 4);
  const [, ...updates] = writes;
  for (const line of updates) assert.match(line, /: updated$/);
  const fences = updates.map((line) => Number(/fence (\d+)/.exec(line)?.[1]));
  assert.deepEqual(
    fences,
    fences.toSorted((a, b) => a - b),
  );
});

test("live configuration: every member sees the changes of the others", async () => {
  await using members = await ThreeProcesses.start("live-configuration/live-configuration");
  const { lines } = members;
  const sees = (id: number, other: number) =>
    lines.some((line) => line.id === id && line.text.startsWith(`from-${other} `));
  await eventually("all see all", () => [1, 2, 3].every((id) => sees(id, 1) && sees(id, 3)));
  await members.kill(3);
  lines.length = 0;
  await eventually("the others go on", () => sees(1, 2) && sees(2, 1));
});

test("todo list: every process has the same list", async () => {
  await using members = await ThreeProcesses.start("todo-list/todo-list", { PORT: "0" });
  const { lines } = members;
  await eventually("all listen", () => idsOf(lines).size === 3);
  const todosOf = (id: number): string => `${lines.find((line) => line.id === id)?.text}/todos`;
  const add = (id: number, text: string): Promise<Response> => {
    const headers = { "content-type": "application/json" };
    return fetch(todosOf(id), { method: "POST", headers, body: JSON.stringify({ text }) });
  };
  assert.equal((await add(1, "tea")).status, 200);
  await members.kill(1);
  assert.equal((await add(2, "milk")).status, 200);
  const all = (await (await fetch(todosOf(3))).json()) as readonly { readonly text: string }[];
  assert.deepEqual(
    all.map(({ text }) => text),
    ["tea", "milk"],
  );
});

test("outbox: orders arrive although one is refused, and the sender is killed", async (context) => {
  const received = new Set<unknown>();
  let isDown = true;
  const receiver = createServer(async (request, response) => {
    const { item } = Object(await json(request).catch(() => {}));
    const isTaken = !isDown && item !== "bad";
    if (isTaken) received.add(item);
    response.writeHead(isTaken ? 200 : 500).end();
  }).listen(0, "127.0.0.1");
  context.after(() => receiver.close());
  await once(receiver, "listening");
  const WEBHOOK_URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await using members = await ThreeProcesses.start("outbox/service", { PORT: "0", WEBHOOK_URL });
  await eventually("all listen", () => idsOf(members.lines).size === 3);
  const urlOf = (id: number) => members.lines.findLast((line) => line.id === id)?.text;
  for (const body of ["bad", "tea", "milk"]) {
    assert.equal((await fetch(`${urlOf(1)}/orders`, { method: "POST", body })).status, 200);
  }
  await eventually("an attempt has failed", async () =>
    (await (await fetch(`${urlOf(1)}/failed`)).text()).includes("answered 500"),
  );

  // One of them is the sender.
  for (const id of [1, 2, 3]) {
    await members.kill(id);
    members.startOne(id, "outbox/service");
  }
  isDown = false;
  await eventually("the good orders have arrived", () => received.size === 2);
});

test("reminders: each arrives through kill -9, although one fails and one hangs", async (t) => {
  const source = readFileSync(new URL("examples/reminders/reminders.ts", ROOT), "utf8");
  assert.ok(source.split("\n").length < 60);
  const received: { text: string; id: unknown; at: number }[] = [];
  const attemptsOf = (wanted: string) => received.filter(({ text }) => text === wanted);
  let isRestarted = false;
  const receiver = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    received.push({ text: body, id: request.headers["idempotency-key"], at: Date.now() });
    if (body !== "hangs" || isRestarted) response.writeHead(body === "fails" ? 500 : 200).end();
  }).listen(0, "127.0.0.1");
  t.after(() => receiver.close().closeAllConnections());
  await once(receiver, "listening");
  const WEBHOOK_URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const env = { ...process.env, PORT: "0", WEBHOOK_URL, HOLDFAST_DIR: tmpDir(t) };
  const start = () => new Program(example("reminders/reminders"), { t, env });
  const workers = [start(), start()] as const;
  for (const one of workers) await one.prints(/^http:.*\n/);
  const url = `${workers[0].stdout.trim()}/reminders`;
  const post = (text: string, date: unknown): Promise<Response> => {
    const headers = { "content-type": "application/json" };
    return fetch(url, { method: "POST", headers, body: JSON.stringify({ text, date }) });
  };
  // On a busy machine, a call may run out of time.
  const add = (text: string, date: number) =>
    eventually(`${text} is added`, async () => (await post(text, new Date(date))).ok);

  assert.equal((await post("never", "tomorrow")).status, 400);
  for (const text of ["fails", "hangs", "past"]) await add(text, 0);
  await eventually("the others don't hold up the last", () => attemptsOf("past").length > 0);
  await eventually("one is in flight", () => attemptsOf("hangs").length > 0);
  const dueAt = Date.now() + 5000;
  await add("future", dueAt);
  await Promise.all(workers.map((one) => one.kill()));
  const [{ id } = assert.fail()] = attemptsOf("hangs");
  const { length } = received;
  isRestarted = true;
  const next = start();

  const later = () => received.slice(length);
  await eventually("the cut attempt is repeated", () => later().some((one) => one.id === id));
  await eventually("a failure is retried", () => later().some(({ text }) => text === "fails"));
  await eventually("the future has come", () => attemptsOf("future").length > 0);
  assert.ok(attemptsOf("future").every(({ at }) => at >= dueAt));
  const holdsOnlyTheFailure = async (): Promise<boolean> => {
    const command = [process.execPath, CLI, "state", "--dir", env.HOLDFAST_DIR];
    const { stdout } = await new Program(command, { t }).ended();
    return stdout.includes('"fails"') && !/"(hangs|past|future)"/.test(stdout);
  };
  await eventually("all others are done", holdsOnlyTheFailure, 1000);
  await next.kill();
});

test("containers: Compose and Kubernetes start the members, each with its own data", () => {
  const fileOf = (name: string): string =>
    readFileSync(new URL(`examples/containers/${name}`, ROOT), "utf8");
  const [, program = ""] = /^CMD \["node", "(.*)"\]$/m.exec(fileOf("Dockerfile")) ?? [];
  assert.ok(existsSync(new URL(program, ROOT)), program);

  const { environment, volumes } = parse(fileOf("compose.yaml")).services.visits;
  const { HOLDFAST_SECRET: secret, ...others } = environment;
  assert.match(secret, /^\$\{HOLDFAST_SECRET:\?\}$/);
  const replica = fromEnv(others);
  assert.equal(replica.discover, "visits:7101");
  assert.deepEqual(volumes, [replica.dir, `backups:${replica.backup?.dir}`]);

  const [service, , set] = parseAllDocuments(fileOf("kubernetes.yaml")).map((one) => one.toJS());
  const { template } = set.spec;
  const [{ env, volumeMounts }] = template.spec.containers;
  const isSecret = ({ name }: { name: string }): boolean => name === "HOLDFAST_SECRET";
  const { name, key } = env.find(isSecret).valueFrom.secretKeyRef;
  assert.ok(fileOf("README.md").includes(`create secret generic ${name} --from-file=${key}=`));
  const entries = env
    .filter((one: { name: string }) => !isSecret(one))
    .map(({ name, value = "visits-4" }: { name: string; value?: string }) => [name, value]);
  const { id, dir, discover, backup } = fromEnv(Object.fromEntries(entries));
  assert.deepEqual([id, discover], [5, `${service.metadata.name}:7101`]);
  assert.deepEqual([dir, backup?.dir], [volumeMounts[0].mountPath, volumeMounts[1].mountPath]);
  const [, graceMs = ""] = /graceMs: ([\d_]+)/.exec(fileOf("service.ts")) ?? [];
  assert.equal(
    Number(graceMs.replace("_", "")) / 1000 + 10,
    template.spec.terminationGracePeriodSeconds,
  );
  const { securityContext, containers } = template.spec;
  const user = `USER ${securityContext.runAsUser}:${securityContext.fsGroup}\n`;
  assert.ok(securityContext.runAsNonRoot && fileOf("Dockerfile").includes(user), user);
  assert.match(containers[0].image, /:\d+$/);
  assert.ok(fileOf("README.md").includes(`-t ${containers[0].image} `));
});

test("containers: a member that is stopped hands over, and the others stay ready", async () => {
  const [metricsPort] = await freePorts(1);
  const ports = { PORT: "0", METRICS_PORT: String(metricsPort) };
  await using members = await ThreeProcesses.start("containers/service", ports);
  const { lines } = members;
  await eventually("all listen", () => idsOf(lines).size === 3);
  const ask = (id: number, path: string, method = "GET"): Promise<Response> =>
    fetch(`${lines.find((line) => line.id === id)?.text}${path}`, { method });
  await eventually("all are ready", async () => {
    const answers = await Promise.all([1, 2, 3].map((id) => ask(id, "/ready")));
    return answers.every(({ status }) => status === 200);
  });
  assert.deepEqual(await (await ask(1, "/visits", "POST")).json(), { total: 1 });
  await eventually("the metrics say that it is healthy", async () => {
    return /^holdfast_healthy 1$/m.test(
      await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text(),
    );
  });
  assert.equal((await ask(2, "/metrics")).status, 404);
  const running = request(`${lines.find(({ id }) => id === 1)?.text}/visits`, {
    method: "POST",
    headers: { "content-type": "application/json", expect: "100-continue" },
    agent: new Agent({ keepAlive: true }),
  });
  await once(running, "continue");
  const stopped = members.kill(1, "SIGTERM");
  const isRefused = (): Promise<boolean> =>
    ask(1, "/ready").then(
      () => false,
      () => true,
    );
  await eventually("it takes no new requests", isRefused);
  running.end("{}");
  const [answer] = await once(running, "response");
  assert.deepEqual([answer.statusCode, answer.headers.connection], [200, "close"]);
  await stopped;
  assert.deepEqual(await (await ask(2, "/visits", "POST")).json(), { total: 3 });
});

test("rate limit: the processes count together, also after one was killed", async () => {
  await using members = await ThreeProcesses.start("rate-limit/rate-limit", { PORT: "0" });
  const { lines } = members;
  await eventually("all listen", () => idsOf(lines).size === 3);
  const statusFrom = async (id: number): Promise<number> =>
    (await fetch(`${lines.find((line) => line.id === id)?.text}`)).status;
  assert.equal(await statusFrom(1), 200);
  await members.kill(1);
  assert.deepEqual([await statusFrom(2), await statusFrom(3)], [200, 200]);
  assert.deepEqual([await statusFrom(2), await statusFrom(3)], [429, 429]);
});

test("rolling upgrade: all count on, and the new command waits for the last member", async () => {
  await using members = await ThreeProcesses.start("rolling-upgrade/first");
  const { lines } = members;
  await eventually("all count", () => idsOf(lines).size === 3);
  for (const id of [1, 2, 3]) {
    assert.ok(lines.every(({ text }) => text.startsWith("yes ")));
    await members.kill(id);
    members.startOne(id, "rolling-upgrade/second");
    await nextFrom(lines, 1, 2, 3);
  }
  const against = (): readonly Line[] => lines.filter(({ text }) => text.startsWith("no "));
  await eventually("all count the new votes", () => idsOf(against()).size === 3);
  assert.equal(new Set(lines.map(({ text }) => text)).size, lines.length);
});

function idsOf(lines: readonly Line[]): ReadonlySet<number> {
  return new Set(lines.map(({ id }) => id));
}

/** Waits until each of these members has printed another line. */
async function nextFrom(lines: readonly Line[], ...ids: readonly number[]): Promise<void> {
  const before = lines.length;
  await eventually("the others go on", () => {
    const seen = idsOf(lines.slice(before));
    return ids.every((id) => seen.has(id));
  });
}
