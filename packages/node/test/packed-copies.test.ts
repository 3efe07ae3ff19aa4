/** Two copies of the package in one process, as in Next.js, which bundles each route by itself. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";
import { tmpDir } from "@holdfast/testkit";
import { PACKED } from "./user-project.ts";

type Copy = typeof import("holdfast") & typeof import("holdfast/server");

const ENTRIES = ["/raft", "/replica", "/sim", "/server", ""];

const home = mkdtempSync(join(tmpdir(), "holdfast-copies-"));
after(() => rmSync(home, { recursive: true, force: true }));
const [one, other] = [await install("one"), await install("other")];

/** Returns the exports of all entries of a new copy. */
async function install(name: string): Promise<Copy> {
  cpSync(PACKED, join(home, name, "node_modules/holdfast"), { recursive: true });
  const { resolve } = createRequire(join(home, name, "app.js"));
  const urls = ENTRIES.map((entry) => pathToFileURL(resolve(`holdfast${entry}`)).href);
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(url)))));
}

function errorsOf(copy: object): (new () => Error)[] {
  return Object.values(copy).filter((value) => value?.prototype instanceof Error);
}

test("each error is an instance of the same classes in both copies", () => {
  const [ours, theirs] = [errorsOf(one), errorsOf(other)];
  assert.ok(ours.length > 20, `only ${ours.length} classes`);
  for (const [at, type] of ours.entries()) {
    assert.notEqual(type, theirs[at]);
    const error = Object.create(type.prototype);
    const expected = ours.map(({ prototype }) =>
      Object.prototype.isPrototypeOf.call(prototype, error),
    );
    for (const classes of [ours, theirs]) {
      const found = classes.map((candidate) => error instanceof candidate);
      assert.deepEqual(found, expected, type.name);
    }
  }
});

test("a subclass has only its own instances, which belong to its parent in both copies", () => {
  class SoldOut extends one.Refused {}
  class TooLate extends one.Refused {}
  const classes = [SoldOut, TooLate, one.Refused, other.Refused, other.NotDone];
  const classesOf = (value: unknown) => classes.filter((type) => value instanceof type);
  assert.deepEqual(classesOf(new SoldOut("no")), [SoldOut, one.Refused, other.Refused]);
  assert.deepEqual(classesOf(new other.Refused("no")), [one.Refused, other.Refused]);
  for (const value of [undefined, null, 7, "Refused", { name: "Refused", code: "REFUSED" }]) {
    assert.deepEqual(classesOf(value), []);
  }
});

test("the machine, refusals, leases and items of one copy work with the other", async (t) => {
  class SoldOut extends other.Refused {
    override readonly code = "SOLD_OUT";
  }
  const shop = other.machine({
    state: () => ({ stock: 1 }),
    commands: {
      sell(state) {
        if (state.stock === 0) throw new SoldOut("Sold out");
        return --state.stock;
      },
    },
  });
  const member = await one.open({ dir: tmpDir(t), machine: shop });
  const client = await other.connect({ members: [member.status().address], machine: shop });
  t.after(() => client.close().then(() => member.close()));

  const lease = await client.lock("till");
  assert.equal(await member.with({ lease }).do.sell(), 0);
  await assert.rejects(member.do.sell(), other.Refused);
  await assert.rejects(member.do.sell(), { code: "SOLD_OUT" });
  await assert.rejects(member.lock("till", { waitMs: 0 }), other.NotDone);
  await member.kv.put("cashier", "ann", { lease });
  const item = (await client.kv.get("cashier")) ?? assert.fail("The key is missing");
  assert.equal((await member.kv.txn({ if: [item] })).succeeded, true);
  await lease.release();
  assert.ok(lease.signal.reason instanceof one.LeaseEnded);
  assert.equal(await member.kv.get("cashier"), undefined);
  await assert.rejects(other.serve(member, { listen: "127.0.0.1:0" }), /this copy of holdfast/);
});

test("a second open of a directory says that this process has it, also in a race", async (t) => {
  const dir = tmpDir(t);
  const message = /is in use by this process: open it once and share the handle/;
  const opening = [one.open({ dir }), other.open({ dir })];
  const member = await Promise.any(opening);
  t.after(() => member.close());
  await assert.rejects(Promise.all(opening), { code: "DIR_IN_USE", message });
  for (const copy of [one, other]) await assert.rejects(copy.open({ dir }), { message });
});
