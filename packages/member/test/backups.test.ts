/** The backups that members write by themselves, on simulated disks. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type At, machine } from "@holdfast/library";
import { readImage } from "@holdfast/replica";
import { SimDisk } from "@holdfast/virtual";
import { BackupFolder } from "../src/backups/backup-folder.ts";
import { budgetFor } from "../src/basics/budget.ts";
import { type MemberScene, type SimulatedMember, withMembers } from "./member-scene.ts";
import { afterPlaceholder } from "./old-entries.ts";

const EVERY_MS = 30_000;

const counter = machine({
  state: () => ({ total: 0 }),
  commands: {
    add: (state, n: number) => (state.total += n),
    later: (_state, afterMs: number, at: At) =>
      void at.schedule("bonus", { afterMs, command: "add", input: 7 }),
  },
});

/** Three members, which share a directory for backups. `ids` have the option. */
async function backedUp(stage: MemberScene, ids = [1], keep = 2, declared = counter) {
  const target = new SimDisk({ random: () => 0.5, clock: stage.clock });
  const pathOf = (name: string): string => `/backup/${name}`;
  for (const id of ids) stage.backups.set(id, { target, pathOf, keep, everyMs: EVERY_MS });
  const [one, two, three] = await stage.startAll(declared);
  const wait = (intervals = 1) => stage.clock.sleep(intervals * EVERY_MS);
  const change = async (times = 1): Promise<void> => {
    for (let nth = 0; nth < times; nth++) await two.cluster.do.add(1).then(() => wait());
  };
  await two.cluster.do.add(1);
  await wait(1.5);
  return { target, one, two, three, wait, change };
}

type Any = Pick<SimulatedMember<object, object, object>, "port" | "events">;
const statusOf = ({ port }: Any) => port.backups?.status ?? assert.fail();
const lastOf = (one: Any): string => statusOf(one).file?.slice("/backup/".length) ?? assert.fail();
const warningsOf = ({ events }: Any): string =>
  events.flatMap(({ kind, text }) => (kind === "backup-failed" ? text : [])).join("\n");

async function put(disk: SimDisk, name: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.create(name);
  file.write(0, bytes);
  await file.close();
}

for (const isOpaque of [false, true]) {
  const outcome = isOpaque
    ? "stop the backups of a machine with its own snapshot"
    : "stop no backup";
  test(`recovery-8 results that differ ${outcome}`, () =>
    withMembers(async (stage) => {
      const target = new SimDisk({ random: () => 0.5, clock: stage.clock });
      const own = {
        snapshot: ({ orders }: { orders: number }) => [Uint8Array.of(orders)],
        restore: () => ({ orders: 0 }),
      };
      const start = (id: number) => {
        stage.backups.set(id, { target, pathOf: String, everyMs: 4000 });
        const commands = { order: (state: { orders: number }) => [++state.orders, id] };
        return stage.start(
          id,
          machine({ state: () => ({ orders: 0 }), commands, ...(isOpaque && own) }),
        );
      };
      const all = [await start(1), await start(2), await start(3)] as const;
      const order = () => Promise.allSettled([all[0].cluster.do.order(), stage.clock.sleep(500)]);
      const codes = () => all.map(({ parts }) => parts.problems.map(({ code }) => code).join());
      for (let nth = 0; nth < 80; nth++) await order();

      for (const { ageMs, failures } of all.map(statusOf)) {
        assert.deepEqual([ageMs < 10_000, failures === 0], [!isOpaque, !isOpaque]);
      }
      assert.deepEqual(codes(), Array(3).fill(isOpaque ? "differs" : ""));
    }));
}

test("recovery-11 backups on the data's volume give way to the store, except the last good one", () =>
  withMembers(async (stage) => {
    stage.memory = { budget: budgetFor({ memoryBytes: 1e9, volumeBytes: () => 4e6 }) };
    const { target, one, change, wait } = await backedUp(stage, [1], 6);
    await change(6);
    const bytes = target.bytesOf(lastOf(one)).length;
    const { reserve } = one.replica.space;
    const leave = (spareBytes: number) =>
      Object.defineProperty(reserve, "spareBytes", {
        configurable: true,
        get: () => spareBytes + (6 - target.names().length) * bytes,
      });
    // Three intervals and segments of the log, and two snapshots.
    const needed = 3 * ((128 + 64) << 10) + 2 * bytes;
    leave(needed - 2.5 * bytes);
    await change();
    assert.equal(target.names().length, 6, "another volume is none of its business");

    Object.assign(target, { sharesVolume: true });
    await change();
    assert.equal(target.names().length, 3);
    assert.match(warningsOf(one), /keeps fewer backups .* its data needs the space/);
    assert.equal(statusOf(one).failures, 0);

    const last = lastOf(one);
    const [oldest = ""] = target.names().toSorted();
    await target.remove(oldest);
    leave(needed - 4.5 * bytes);
    await wait(0.1);
    assert.deepEqual(target.names(), [last], "it misses no file that an operator has removed");
    assert.equal(statusOf(one).failures, 0);
    leave(0);
    await change();
    assert.deepEqual(target.names(), [last]);
    assert.match(String(statusOf(one).failure), /The data needs the space .* enlarge the volume/);
  }));

test("recovery-11 a member removes no more backups than helps its store", () =>
  withMembers(async (stage) => {
    stage.memory = { budget: budgetFor({ memoryBytes: 1e9, volumeBytes: () => 4e6 }) };
    const { target, one, change, wait } = await backedUp(stage, [1], 6);
    await one.cluster.kv.put("large", "x".repeat(50_000));
    await change(5);
    await one.cluster.kv.delete("large");
    await one.cluster.kv.compact();
    await change();
    const used = () => target.names().reduce((sum, name) => sum + target.bytesOf(name).length, 0);
    const usedBefore = used();
    let missingBytes = 10 * usedBefore;
    const needed = 3 * ((128 + 64) << 10) + 2 * one.replica.status().snapshotBytes;
    Object.defineProperty(one.replica.space.reserve, "spareBytes", {
      get: () => needed - missingBytes + usedBefore - used(),
    });
    Object.assign(target, { sharesVolume: true });
    await wait(1);
    assert.equal(target.names().length, 6, "all of them together would make no difference");

    missingBytes = 70_000;
    await change();

    assert.equal(target.names().length, 5, "two large ones went, and a small one came");
  }));

test("recovery-7 members take turns, and each keeps its newest backups in a shared directory", () =>
  withMembers(async (stage) => {
    const { target, one, two, three, change } = await backedUp(stage, [1, 2, 3]);
    await change(4);
    const before = two.replica.status().applied;
    await change();
    const later = [two, three].map((other) => statusOf(one).ageMs - statusOf(other).ageMs);
    assert.deepEqual(
      later.map((ms) => Math.round(ms / 1000)),
      [10, -10],
    );
    const members = target.names().map((name) => /-member-(\d)-/.exec(name)?.[1]);
    assert.equal(members.join(""), "312312");
    for (const name of [one, two, three].map(lastOf)) {
      assert.ok(readImage(name, target.bytesOf(name), undefined).meta.index > before);
    }
    assert.equal([one, two, three].map(warningsOf).join(""), "");
  }));

test("recovery-7 restarts, elections, renewals and compactions push no backup out", () =>
  withMembers(async (stage) => {
    const { target, two, wait } = await backedUp(stage);
    await two.cluster.do.later(1e9);
    await two.cluster.kv.put("a", "1");
    await two.port.store.execute({ kind: "lease-grant", id: 5n, ttl: 100 });
    await wait();
    const names = target.names();
    await two.port.store.execute({ kind: "compact", revision: two.parts.store.store.revision });
    let one: Any = two;
    for (const id of [3, 2, 1]) {
      await stage.crash(id);
      one = await stage.start(id, counter);
      await one.port.store.execute({ kind: "lease-keep-alive", id: 5n });
      await wait();
    }
    assert.deepEqual(target.names(), names);
    assert.ok(statusOf(one).ageMs <= EVERY_MS);
    assert.equal(warningsOf(one), "");
  }));

test("a key, a timer, a role and an idempotency key each count as a change, but ticks don't", () =>
  withMembers(async (stage) => {
    const { one, two, wait } = await backedUp(stage);
    const changes = [
      () => two.cluster.kv.put("a", "1"),
      () => two.cluster.do.later(1e9),
      () => two.port.store.execute({ kind: "role-add", name: "r" }),
      () => two.cluster.with({ idempotency: { key: "a", rememberMs: 2 * EVERY_MS } }).do.add(0),
    ];
    for (const change of changes) {
      const before = lastOf(one);
      await change();
      await wait();
      assert.notEqual(lastOf(one), before, String(change));
    }
    const last = lastOf(one);
    await wait(3);
    assert.equal(lastOf(one), last);
  }));

test("an idle member writes its last backup again if that is damaged or gone", () =>
  withMembers(async (stage) => {
    const { target, one, wait, change } = await backedUp(stage);
    await change();
    const [older, damaged = ""] = target.names();
    target.flipBit(damaged, target.bytesOf(damaged).length - 1, 0);
    await wait();
    assert.deepEqual(target.names(), [older, damaged, lastOf(one)]);
    assert.match(warningsOf(one), /^can't use \/backup\/holdfast-.*: check that disk/);
    for (const name of target.names()) await target.remove(name);
    await wait();
    assert.deepEqual(target.names(), [lastOf(one)]);
    assert.match(warningsOf(one), /no longer finds .*: check that its volume is mounted/);
  }));

test("recovery-7 copies stay, also under the name that a backup has or had", () =>
  withMembers(async (stage) => {
    const { target, one, change } = await backedUp(stage, [1], 1);
    const removed = lastOf(one);
    const bytes = target.bytesOf(removed);
    await change();
    const replaced = lastOf(one);
    const copies = [removed, replaced, `${removed}.tmp`, replaced.replace("1970", "1969")];
    for (const name of copies) await put(target, name, bytes);
    await change(2);
    assert.deepEqual(target.names(), [...copies, lastOf(one)].sort());
  }));

test("a member whose list is damaged removes none of its earlier backups", () =>
  withMembers(async (stage) => {
    const { target, one, change } = await backedUp(stage, [1], 1);
    const earlier = lastOf(one);
    await put(one.replica.disk as SimDisk, "backups.dat", Uint8Array.of(1, 2, 3, 4, 5));
    await (await one.replica.disk.open("backups.dat")).sync();
    await stage.crash(1);
    const again = await stage.start(1, counter);
    await change(2);
    assert.deepEqual(target.names(), [earlier, lastOf(again)]);
    assert.match(warningsOf(again), /^has a damaged list of its backups/);
  }));

test("after the clock is set back, the oldest backups still go first", () =>
  withMembers(async (stage) => {
    stage.skews.set(1, 1e10);
    const { target, change } = await backedUp(stage);
    await stage.crash(1);
    stage.skews.set(1, 0);
    const one = await stage.start(1, counter);
    await change();
    const previous = lastOf(one);
    await change();
    assert.deepEqual(target.names(), [previous, lastOf(one)]);
  }));

test("recovery-7 a backup replaces no file when the clock shows the same time again", () =>
  withMembers(async (stage) => {
    const { target, one, change } = await backedUp(stage, [1], 100);
    // The date in a name is read right after the directory is listed.
    target.afterOperation = (operation) => {
      if (operation === "list") stage.skews.set(1, 10 * EVERY_MS - stage.clock.now());
    };
    await change();
    const first = lastOf(one);
    const bytes = target.bytesOf(first);
    const foreign = `${first.replace(".000Z", ".001Z")}.tmp`;
    await put(target, foreign, bytes);
    await change();
    assert.equal(lastOf(one), first.replace(".000Z", ".002Z"));
    assert.deepEqual([target.bytesOf(first), target.bytesOf(foreign)], [bytes, bytes]);
    assert.equal(warningsOf(one), "");
  }));

test("a member that restarts more often than the interval backs up once in each", () =>
  withMembers(async (stage) => {
    const { target, two } = await backedUp(stage, [3], 100);
    const before = target.names().length;
    let ageMs = 0;
    for (let nth = 0; nth < 4 * 7; nth++) {
      await stage.crash(3);
      const three = await stage.start(3, counter);
      await Promise.all([two.cluster.do.add(1), stage.clock.sleep(EVERY_MS / 7)]);
      ageMs = Math.max(ageMs, statusOf(three).ageMs);
    }
    assert.equal(target.names().length - before, 4);
    assert.ok(ageMs > EVERY_MS / 2 && ageMs < 1.3 * EVERY_MS, `${ageMs} ms`);
  }));

const FAULTS: Record<string, readonly [begin: (target: SimDisk) => void, warning: RegExp]> = {
  "is full": [(disk) => void disk.faults.fill(disk.usedBytes() + 9), /; make space/],
  "is missing": [(disk) => disk.faults.failNext("list", "not-found", 99), /; create the dir/],
  "is read-only": [(disk) => disk.faults.failNext("create", "io", 99), /may write to it/],
  "loses a sync": [(disk) => disk.faults.failNext("sync", "io", 99), /failure of sync/],
  hangs: [(disk) => void disk.faults.hang(), /hasn't answered for more than 30 s/],
  "damages what is written": [
    (disk) => {
      disk.afterOperation = (operation, name) => {
        if (operation === "sync") disk.flipBit(name, disk.bytesOf(name).length - 1, 0);
      };
    },
    /damaged when it was read back/,
  ],
};

for (const [what, [begin, warning]] of Object.entries(FAULTS)) {
  test(`a target that ${what} fails only the backup, until it works again`, () =>
    withMembers(async (stage) => {
      const { target, one, change } = await backedUp(stage, [1], 1);
      const good = lastOf(one);
      begin(target);
      await change(3);
      assert.equal(await one.cluster.do.add(0), 4);
      const whole = target.names().filter((name) => name.endsWith(".snap"));
      assert.deepEqual([whole, lastOf(one)], [[good], good]);
      assert.match(warningsOf(one), warning);
      assert.ok(statusOf(one).failures > 1 && statusOf(one).ageMs > 3 * EVERY_MS);

      target.faults.heal();
      target.afterOperation = undefined;
      await change();
      assert.deepEqual([target.names(), statusOf(one).failure], [[lastOf(one)], undefined]);
      assert.notEqual(lastOf(one), good);
    }));
}

/** Member 1 has three backups on a full volume, and restarts with a lower `keep`. */
async function crowded(stage: MemberScene, keep: number, damaged: readonly number[] = []) {
  const { target, one, change } = await backedUp(stage, [1, 3], 3);
  await change(3);
  const files = target.names().filter((name) => name.includes("-member-1-"));
  await put(target, "holdfast-notes.snap.tmp", Uint8Array.of(1));
  const others = target.names().filter((name) => !files.includes(name));
  for (const name of files.filter((_, at) => damaged.includes(at))) {
    target.flipBit(name, target.bytesOf(name).length - 1, 0);
  }
  await stage.crash(3);
  target.faults.fill(target.usedBytes());
  await change();
  const remedy = statusOf(one).failure ?? "";
  await stage.crash(1);
  stage.backups.set(1, { ...(stage.backups.get(1) ?? assert.fail()), keep });
  const again = await stage.start(1, counter);
  await stage.clock.sleep(EVERY_MS / 2);
  assert.ok(others.every((name) => target.has(name)));
  return { target, again, remedy, left: files.map((name) => target.has(name)) };
}

test("recovery-7 on a full volume, a lower `keep` makes space, as the warning says", () =>
  withMembers(async (stage) => {
    const { again, remedy, left } = await crowded(stage, 1);
    assert.match(remedy, /; make space for a backup of 0\.1 MB, or restart .* keep below 3$/);
    assert.deepEqual([left, statusOf(again).failures], [[false, false, false], 0]);
  }));

test("recovery-7 on a full volume, the backups within `keep` stay", () =>
  withMembers(async (stage) => {
    const { again, left } = await crowded(stage, 3);
    assert.deepEqual(left, [true, true, true]);
    assert.match(statusOf(again).failure ?? "", /keep below 3$/);
  }));

test("recovery-7 backups beyond `keep` stay while the next one fails for another reason", () =>
  withMembers(async (stage) => {
    const { target, change } = await backedUp(stage, [1], 3);
    await change(2);
    const names = target.names();
    await stage.crash(1);
    stage.backups.set(1, { ...(stage.backups.get(1) ?? assert.fail()), keep: 1 });
    target.faults.failNext("create", "io", 99);
    await change();
    const again = await stage.start(1, counter);
    await change();
    assert.deepEqual([target.names(), statusOf(again).failures > 0], [names, true]);
  }));

for (const [keep, damaged] of [
  [2, [1, 2]],
  [1, [1, 2]],
  [2, [0, 1, 2]],
] as const) {
  test(`recovery-7 on a full volume with keep ${keep}, all stay if the newest ${damaged.length} are damaged`, () =>
    withMembers(async (stage) => {
      const { again, left } = await crowded(stage, keep, damaged);
      assert.deepEqual(left, [true, true, true]);
      assert.match(warningsOf(again), /^can't use \/backup\/holdfast-.*: check that disk/);
    }));
}

test("a member closes while its target hangs, and the next start removes the unfinished file", () =>
  withMembers(async (stage) => {
    const { target, one, change } = await backedUp(stage, [1], 1);
    const hang = target.faults.hang();
    await change();
    const began = stage.clock.now();
    await one.cluster.close();
    assert.ok(stage.clock.now() - began < 1000);
    assert.match(target.names().join(), /\.snap\.tmp$/);
    hang.lift();
    await stage.crash(1);
    const again = await stage.start(1, counter);
    await change();
    assert.deepEqual(target.names(), [lastOf(again)]);
  }));

test("recovery-8 a member that is cut off doesn't take its last backup for current", () =>
  withMembers(async (stage) => {
    const { target, one, wait } = await backedUp(stage);
    const names = target.names();
    await stage.crash(2);
    await stage.crash(3);
    await wait(3);
    assert.deepEqual(target.names(), names);
    assert.ok(statusOf(one).ageMs > 3 * EVERY_MS);
    assert.match(warningsOf(one), /^can't back up to \/backup\/: /);
  }));

test("recovery-8 a wrong state that no comparison has shown yet pushes no backup out", () =>
  withMembers(async (stage) => {
    const { target, one, wait } = await backedUp(stage, [1], 1);
    const good = lastOf(one);
    one.state.total = -1;
    // An entry that leads to a new snapshot, but to no comparison.
    await one.port.store.execute({ kind: "lease-grant", id: 5n, ttl: 1000 });
    await wait();
    assert.match(
      warningsOf(one),
      /^can't back up to \/backup\/: .* members differ in state\.total/,
    );
    await one.port.repairs.adopt(2);
    await wait();
    assert.deepEqual([one.state.total, target.names()], [1, [good]]);
    assert.equal(statusOf(one).failure, undefined);
  }));

test("two members of three go on with their backups, also after both have restarted", () =>
  withMembers(async (stage) => {
    const { one, wait } = await backedUp(stage);
    for (const id of [1, 2, 3]) await stage.crash(id);
    const [again] = [await stage.start(1, counter), await stage.start(2, counter)];
    await again.cluster.do.add(1);
    await wait();
    assert.notEqual(lastOf(again), lastOf(one));
  }));

test("recovery-8 the last member of the old version goes on with its backups amid an upgrade", () =>
  withMembers(async (stage) => {
    const { one, wait } = await backedUp(stage, [1], 2, { ...counter, atomic: false });
    const before = lastOf(one);
    for (const id of [2, 3]) {
      await stage.crash(id);
      await stage.start(
        id,
        afterPlaceholder(counter, ({ total }) => ({ total })),
      );
    }
    await one.cluster.kv.put("a", "1");
    await wait();
    assert.notEqual(lastOf(one), before);
    assert.equal(warningsOf(one), "");
  }));

test("restore-4 a backup counts as empty until a command has run, also after restarts", () =>
  withMembers(async (stage) => {
    const target = new SimDisk({ random: () => 0.5, clock: stage.clock });
    stage.backups.set(1, { target, pathOf: String, everyMs: EVERY_MS });
    const isEmpty = async (): Promise<boolean | undefined> => {
      await stage.clock.sleep(1.5 * EVERY_MS);
      return (await new BackupFolder(target).read()).holdings[0]?.newest?.isEmpty;
    };
    const [, two] = await stage.startAll(counter);
    assert.equal(await isEmpty(), true);
    await stage.close(1);
    const again = await stage.start(1, counter);
    assert.equal(again.parts.application.isUnused, true);

    // The state is then the first one again, as that of a queue which has been worked off.
    for (const amount of [1, -1]) {
      await two.cluster.do.add(amount);
      assert.equal(await isEmpty(), false);
      await stage.close(1);
      await stage.start(1, counter);
    }
  }));
