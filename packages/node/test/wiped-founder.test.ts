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

const LONE = { code: "HOLDFAST_CONFIG", message: /^members: lists no other .* list all members/ };

test("identity-19 a member that lists only itself adds no other, and doesn't start in a larger cluster", async () => {
  const [one = "", two = ""] = await freeAddresses(2);
  const place = { dir: join(home, "lone"), log: logTo([]) };
  const remedy = { message: /first restart it with member 2 in its list/ };
  const lists = [{ members: { 1: one } }, { listen: one }];
  for (const list of lists) {
    await using lone = await open({ ...place, ...list });
    assert.throws(() => lone.members.plan({ do: "add", id: 2, address: two }), remedy);
    for (const votes of [true, false]) {
      await assert.rejects(lone.members.add(2, two, { votes }), remedy);
    }
  }
  const full = { ...place, id: 1, members: { 1: one, 2: two } };
  await using first = await open(full);
  await first.members.add(2, two, { votes: false });
  await first.close();

  for (const list of [...lists, {}]) await assert.rejects(open({ ...place, ...list }), LONE);

  await using again = await open(full);
  await again.members.remove(2);
  await again.close();
  await using alone = await open(place);
  await alone.kv.put("key", "value");
});

test("fault:founder-wiped a wiped founder doesn't open while another member runs, and joins with a full list", async () => {
  const [one = "", two = ""] = await freeAddresses(2);
  const lines: string[] = [];
  const founder = { id: 1, dir: join(home, "1"), members: { 1: one }, log: logTo(lines) };
  await (await open(founder)).close();
  assert.equal(lines.filter((line) => /^has no data, and listens for 2/.test(line)).length, 1);
  const members = { 1: one, 2: two };
  await using first = await open({ ...founder, members });
  await first.members.add(2, two);
  await using second = await open({ id: 2, dir: join(home, "2"), members, log: logTo([]) });
  await eventually("it has joined", () => second.status().trouble === undefined);
  await first.close();
  rmSync(founder.dir, { recursive: true });

  await assert.rejects(open(founder), { code: "SECOND_CLUSTER" });
  await assert.rejects(open(founder), LONE);

  // One of two voters can't replace it, but gives it this answer.
  await using again = await open({ ...founder, members });
  await eventually("it is answered", () => /takes the place/.test(again.status().trouble ?? ""));
});
