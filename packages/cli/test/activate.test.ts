/** `holdfast activate` and `holdfast status`, through an early and a late rollback. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { RunningMember } from "@holdfast/node";
import { freeAddresses, tmpDir } from "@holdfast/testkit";
import { type Machine, machine, nextVersion, open } from "holdfast";
import { runHere } from "./in-process.ts";

const old = machine({
  state: () => ({ euros: 0 }),
  commands: { sell: (state) => (state.euros += 10) },
});
const newest = nextVersion(old, {
  activation: "manual",
  upgrade: ({ euros }) => ({ cents: 100 * euros }),
  commands: {
    sell(state) {
      state.cents += 1250;
      return state.cents / 100;
    },
  },
});

test("application-21 an operator goes back, activates, and follows the advice for a late rollback", async (t) => {
  const [address = ""] = await freeAddresses(1);
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  const log = { debug() {}, info() {}, warn, error() {} };
  const dir = tmpDir(t);
  // Whoever has the secret counts as root, so the command is a plain caller.
  const secret = "none";
  const holdfast = (...words: string[]) => runHere([...words, `--dir=${dir}`]);
  let running: { close(): Promise<void> } | undefined;
  t.after(() => running?.close());
  const deploy = async <S extends object, C extends object>(code: Machine<S, C, object>) => {
    await running?.close();
    const member = await open({ dir, members: { 1: address }, machine: code, log, secret });
    running = member;
    return member;
  };
  const portOf = () => RunningMember.partsOf(running)?.port ?? assert.fail();

  assert.equal(await (await deploy(old)).do.sell(), 10);
  assert.equal(await (await deploy(newest)).do.sell(), 20);
  assert.match(
    (await holdfast("status")).stdout,
    /version 1 runs, atomic; the code has version 2 on member 1\nversion 2 waits for `holdfast activate 2`/,
  );
  await portOf().replica.snapshot();
  assert.equal(await (await deploy(old)).do.sell(), 30);
  assert.match((await holdfast("activate", "two")).stderr, /must be a whole number/);

  const second = await deploy(newest);
  // No snapshot follows this switch, so that the old code meets it in the log.
  portOf().machine.snapshots = undefined;
  assert.match((await holdfast("activate", "2")).stdout, /^The cluster runs version 2/);
  assert.equal(await second.do.sell(), 42.5);
  assert.deepEqual(second.status().versions, { running: 2, isAtomic: true, members: { 1: 2 } });
  assert.match((await holdfast("activate", "1")).stderr, /already runs version 2. To undo/);

  for (const place of ["The log", "A snapshot"]) {
    const advice = "newer code again.* nextVersion\\(newest, { commands: old.commands }\\)";
    const message = new RegExp(`^${place}(?!.*empty).*${advice}`);
    await assert.rejects(deploy(old), { code: "MACHINE_VERSION", message });
    await (await deploy(newest)).do.sell();
    await portOf().replica.snapshot();
  }
  const undone = nextVersion(newest, {
    upgrade: ({ cents }) => ({ euros: cents / 100 }),
    commands: old.commands,
  });
  const third = await deploy(undone);
  await third.activate(3);
  assert.equal(await third.do.sell(), 77.5);
  assert.deepEqual(
    warnings.filter((text) => text.startsWith("runs version")),
    [
      "runs version 2 of the machine, and can't go back to version 1",
      "runs version 3 of the machine, and can't go back to version 2",
    ],
  );

  const fourth = await deploy(nextVersion(undone, {}));
  const { store } = portOf();
  await store.execute({ kind: "user-add", name: "root", hashedPassword: "hash" });
  await store.execute({ kind: "user-grant-role", user: "root", role: "root" });
  await store.execute({ kind: "auth-enable" });
  assert.match((await holdfast("activate", "4")).stderr, /Auth is enabled/);
  assert.equal(fourth.status().versions?.running, 3);
});
