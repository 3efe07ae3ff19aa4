/** On real connections, an empty founder listens for as long as its old peers need to call it. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { eventually, freeAddresses, freePorts } from "@holdfast/testkit";
import { type Logger, open } from "../src/index.ts";
import { openTcpNetwork } from "../src/network/network.ts";

const home = mkdtempSync(join(tmpdir(), "holdfast-founder-"));
after(() => rmSync(home, { recursive: true, force: true }));

function logTo(lines: string[]): Logger {
  const note = (_: object, text: string): void => void lines.push(text);
  return { debug: () => {}, info: note, warn: note, error: note };
}

test("the time to listen depends on how others can reach the node", async () => {
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  for (const [at, address, expectedMs] of [
    ["127.0.0.1:0", "127.0.0.1:0", 0],
    [listen, listen, 2000],
    [listen, `localhost:${port}`, 2000],
    [listen, "127.0.0.1:1", 5000],
    [listen, `db1.example:${port}`, 5000],
  ] as const) {
    const network = await openTcpNetwork({ id: 1, listen: at, peers: { 1: address } });
    await network.close();
    assert.equal(network.calledWithinMs, expectedMs, address);
  }
});

test("a member without an address doesn't listen", async () => {
  const lines: string[] = [];
  await (await open({ dir: join(home, "alone"), log: logTo(lines) })).close();

  assert.doesNotMatch(lines.join(), /listens/);
});

test("fault:founder-wiped a wiped founder doesn't open while another member runs, and then calls it back", async () => {
  const [one = "", two = ""] = await freeAddresses(2);
  const lines: string[] = [];
  const founder = { dir: join(home, "1"), members: { 1: one }, log: logTo(lines) };
  await using first = await open(founder);
  assert.equal(lines.filter((line) => /^has no data, and listens for 2/.test(line)).length, 1);
  await first.members.add(2, two);
  const members = { 1: one, 2: two };
  await using second = await open({ id: 2, dir: join(home, "2"), members, log: logTo([]) });
  await eventually("it has joined", () => second.status().trouble === undefined);
  await first.close();
  rmSync(founder.dir, { recursive: true });

  await assert.rejects(open(founder), { code: "SECOND_CLUSTER" });

  // Its list has no other member. One of two voters can't replace it, but gives it this answer.
  await using again = await open(founder);
  await eventually("it is answered", () => /takes the place/.test(again.status().trouble ?? ""));
});
