/** What the commands for operators report is what has happened, on one cluster that has grown. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { RunningMember } from "@holdfast/node";
import { eventually, freePorts } from "@holdfast/testkit";
import { open } from "holdfast";
import { joiningText } from "../src/serve/joining-progress.ts";
import { holdfast, outcomeOf } from "./in-process.ts";
import { flipBitIn } from "./store-scenes.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };
const home = mkdtempSync(join(tmpdir(), "holdfast-reports-"));
const [port = 0, ...ports] = await freePorts(3);
const [one = "", two = "", unused = ""] = [port, ...ports].map((at) => `127.0.0.1:${at}`);
const openSecond = () => open({ id: 2, dir: join(home, "2"), members: { 1: one, 2: two }, log });
await (await open({ dir: join(home, "1"), log })).close();
const first = await open({ id: 1, dir: join(home, "1"), members: { 1: one, 2: two }, log });
await first.kv.put("key", "needle");
await first.members.add(2, two);
const second = await openSecond();
await eventually("member 2 votes", () => second.members.list()[1]?.part === "voter");
after(async () => {
  await Promise.all([first.close({ graceMs: 0 }), second.close({ graceMs: 0 })]);
  rmSync(home, { recursive: true, force: true });
});

/** Calls `alter` with the answer of node 1 to a change of the members, and sends its result. */
function onChange(t: TestContext, alter: (answer: unknown) => unknown): void {
  const host = RunningMember.partsOf(first)?.node.host;
  assert.ok(host);
  const operate = host.operate.bind(host);
  t.mock.method(host, "operate", async (...args: Parameters<typeof operate>) => {
    const answer = await operate(...args);
    return args[0].call === "change-members" ? alter(answer) : answer;
  });
}

test("a change whose connection breaks has an unknown outcome, and isn't sent again", async (t) => {
  const sockets: Socket[] = [];
  const proxy = createServer((from) => {
    const to = connect(port, "127.0.0.1");
    for (const socket of [from, to]) sockets.push(socket.on("error", () => {}));
    from.pipe(to).pipe(from);
  }).listen(0, "127.0.0.1");
  t.after(() => proxy.close());
  await once(proxy, "listening");
  onChange(t, () => sockets.map((socket) => socket.destroy()).length);

  const at = `--members=${unused},127.0.0.1:${(proxy.address() as AddressInfo).port},${two}`;
  await assert.rejects(holdfast("member add", "3", unused, "--learner", at), {
    message: /^The outcome is unknown: .*holdfast member list shows whether/,
  });
  assert.equal(first.members.list().length, 3);
  await assert.rejects(holdfast("member remove", "3", `--members=${unused}`), /No member answers/);
});

test("member remove prints the result, also if the node answers before it knows it", async (t) => {
  const before = first.members.list();
  onChange(t, () => before);
  const table = await holdfast("member remove", "3", `--members=${one}`);
  assert.deepEqual(table.match(/^\d+/gm), ["1", "2"]);
});

test("backup and restore show progress on a terminal, and not in a pipe", async (t) => {
  const shown: string[] = [];
  t.mock.method(process.stderr, "write", (text: string) => shown.push(text) > 0);
  const { isTTY } = process.stderr;
  t.after(() => Object.assign(process.stderr, { isTTY }));
  const shownWith = async (name: string, isTerminal: boolean): Promise<string> => {
    process.stderr.isTTY = isTerminal;
    await holdfast("snapshot save", join(home, `${name}.snap`), `--members=${one}`);
    await holdfast("snapshot restore", join(home, `${name}.snap`), join(home, name));
    return shown.splice(0).join("").replaceAll("\r\x1b[K", "|");
  };
  const steps = /\|Saving: \d.*\|Checking[^|]*\|\|Checking.*\|Writing: \d[^|]* of about \d[^|]*\|$/;
  assert.match(await shownWith("terminal", true), steps);
  assert.equal(await shownWith("pipe", false), "");
});

test("a server that joins shows how far it is, and one that has caught up shows nothing", () => {
  const { trouble: _, ...ready } = { ...second.status(), applied: 70 };
  const joining = { ...ready, trouble: "is still joining" };
  const snapshotProgress = { kind: "receiving", index: 900, share: 0.427 } as const;
  assert.equal(joiningText({ ...joining, snapshotProgress }, 70), "Receiving a snapshot: 42%");
  assert.equal(joiningText(joining, 50), "Catching up: applied entry 70");
  assert.deepEqual([joiningText(joining, 70), joiningText(ready, 50)], [undefined, undefined]);
});

test("recover and wal inspect name a node that has joined by its number", async () => {
  await first.members.lead(2);
  await second.kv.put("key", "last");
  await Promise.all([first.close({ graceMs: 0 }), second.close({ graceMs: 0 })]);
  const dir = join(home, "2");
  assert.match(await holdfast("recover", dir), /^\S+ +2 +\d+ +\d+ +good$/m);
  assert.match(await holdfast("wal inspect", dir), /voted for member [12]$/m);
  await assert.rejects(holdfast("recover", dir, `${dir}/`), /both belong to member 2$/);
});

test("wal verify and a start agree on a damaged member that has others", async (t) => {
  const dir = join(home, "2");
  flipBitIn(dir, /^wal-/, "needle");
  const printed = t.mock.method(process.stderr, "write", () => true);
  assert.equal((await outcomeOf("wal verify", dir)).code, 1);
  const verdict = String(printed.mock.calls[0]?.arguments[0]);
  assert.match(verdict, /is damaged: a start .* would set its files aside, and join again/);
  await using again = await openSecond();
  assert.match(again.status().lostData ?? "", /damaged/);
});
