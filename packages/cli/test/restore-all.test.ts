/** All disks are gone, and the members come back from their backups with the same settings. */

import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { eventually, freeAddresses, tmpDir } from "@holdfast/testkit";
import { connect, type OpenOptions, open } from "holdfast";
import { holdfast, runHere } from "./in-process.ts";
import { counter } from "./spin-machine.ts";

type Options = Partial<OpenOptions<object, object, object>>;
type Member = Awaited<ReturnType<typeof open>>;

async function scene(t: TestContext) {
  const running: Member[] = [];
  t.after(() => Promise.all(running.map((member) => member.close())));
  const home = tmpDir(t);
  const folder = join(home, "backups");
  mkdirSync(folder);
  const addresses = await freeAddresses(3);
  const members = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const warnings: string[] = [];
  const warn = ({ event }: { readonly event?: string }, text: string): void => {
    // A busy machine causes these.
    if (event !== "stalled") warnings.push(text);
  };
  const log = { debug() {}, info() {}, warn, error: warn };
  const dir = (name: number | string): string => join(home, String(name));
  const backup = { dir: folder, everyMs: 200 };
  const openWith = async (options: Options & { dir: string }): Promise<Member> => {
    const member = await open({ log, ...options });
    running.push(member);
    return member;
  };
  const alone = (name: string, more: Options = {}) => openWith({ dir: dir(name), backup, ...more });
  const listed = (id: number, more: Options = {}) =>
    openWith({ id, dir: dir(id), members, ...more });
  /** A cluster of one that writes these values, each with a backup. Resolves with the last file. */
  const lost = async (name: string, ...values: string[]) => {
    // It is founded without the option, because the folder may have backups already.
    await (await alone(name, { backup: undefined })).close();
    const member = await alone(name);
    for (const value of values) await backUp(member, () => member.kv.put("key", value));
    await eventually("it has a backup", () => member.status().backup?.file !== undefined);
    await member.close();
    rmSync(dir(name), { recursive: true });
    return { clusterId: member.status().clusterId, file: member.status().backup?.file ?? "" };
  };
  const restore = (name: number | string, ...flags: string[]) =>
    runHere(["snapshot", "restore", folder, dir(name), ...flags]);
  return { folder, backup, members, warnings, dir, alone, listed, lost, restore };
}

async function backUp(member: Member, write: () => Promise<unknown>): Promise<void> {
  await write();
  const writtenAt = performance.now();
  await eventually("a backup has the write", () => {
    const askedAt = performance.now();
    const { file, ageMs = 0 } = member.status().backup ?? {};
    return file !== undefined && askedAt - ageMs > writtenAt + 1;
  });
}

async function assertOneCluster(all: readonly Member[], value: string): Promise<void> {
  const parts = (one: Member): string => `${one.members.list().map(({ part }) => part)}`;
  await eventually("all vote", () => all.every((one) => parts(one) === "voter,voter,voter"));
  for (const member of all) assert.equal((await member.kv.get("key"))?.value, value);
  assert.equal(new Set(all.map((one) => one.status().clusterId)).size, 1);
}

describe("all disks are gone", { concurrency: 3 }, () => {
  test("restore-9 a member founds no empty cluster beside backups, and names the command that gets the data", async (t) => {
    const { folder, warnings, dir, alone, lost } = await scene(t);
    const { clusterId } = await lost("first", "old");
    assert.deepEqual(warnings, []);

    const empty = await alone("second");

    await assert.rejects(empty.kv.get("key", { timeoutMs: 200 }), { name: "NotDone" });
    await eventually("it warns", () => /founds no empty cluster/.test(warnings.join()));
    const command = /`holdfast snapshot restore (.*)`/.exec(`${empty.status().trouble}`)?.[1] ?? "";
    assert.equal(command, `${folder} DATA_DIR --id 1 --cluster ${clusterId}`);
    await holdfast("snapshot restore", ...command.replace("DATA_DIR", dir("third")).split(" "));
    assert.equal((await (await alone("third", { backup: undefined })).kv.get("key"))?.value, "old");

    for (const name of readdirSync(folder)) rmSync(join(folder, name));
    assert.equal(await empty.kv.get("key", { timeoutMs: 60_000 }), undefined);
  });

  test("restore-9 the backups of one founder stop all, and so does a folder that is missing", async (t) => {
    const { backup, dir, alone, listed, lost } = await scene(t);
    const unmounted = await alone("unmounted", { backup: { dir: dir("missing") } });
    assert.match(`${unmounted.status().trouble}`, /create the directory, or check its volume/);
    await lost("first", "old");

    const all = [await listed(1), await listed(2, { backup }), await listed(3)];

    await eventually("it asks", () =>
      /member 2 has the backup/.test(`${all[1]?.status().trouble}`),
    );
    assert.deepEqual(
      all.map((one) => one.status().clusterId),
      [0, 0, 0],
    );
  });

  test("a client fails when one member of a cluster that was restored from its own answers", async (t) => {
    const { folder, members, alone, listed, restore } = await scene(t);
    const old = await Promise.all([1, 2, 3].map((id) => listed(id)));
    const failures: Error[] = [];
    const onFailure = (error: Error): void => void failures.push(error);
    const log = { debug() {}, info() {}, warn() {}, error() {} };
    await using client = await connect({ members: Object.values(members), log, onFailure });
    await client.kv.put("key", "saved", { timeoutMs: 60_000 });
    await holdfast("snapshot save", join(folder, "one.snap"), `--members=${members[1]}`);
    await Promise.all(old.map((one) => one.close()));
    const atFirst = { members: { 1: `${members[1]}` }, backup: undefined };
    const stranger = await alone("stranger", atFirst);
    await eventually("it meets a stranger", () =>
      /another cluster/.test(`${client.status().trouble}`),
    );
    await assert.rejects(client.kv.get("key", { timeoutMs: 2500 }), { reason: "no-answer" });
    await stranger.close();

    await restore("restored");
    await alone("restored", atFirst);

    await eventually("it fails", () => failures.length > 0);
    assert.match(
      `${failures}`,
      /members: now leads to another cluster at .* restart this process$/,
    );
  });

  test("restore-4 the command takes the newest sound backup, and asks between clusters with data", async (t) => {
    const { folder, alone, lost, restore } = await scene(t);
    assert.match((await restore("none")).stderr, /has no sound backup \(\*\.snap\)/);
    const { clusterId, file } = await lost("first", "older", "newer", "damaged");
    truncateSync(file, 100);
    await lost("empty");
    writeFileSync(join(folder, "notes.txt"), "not a backup");

    const { stderr } = await restore("restored");

    assert.ok(stderr.startsWith(`Passed over ${basename(file)}`), stderr);
    const restored = await alone("restored");
    assert.equal((await restored.kv.get("key"))?.value, "newer");
    await backUp(restored, () => restored.kv.put("key", "after the restore"));
    await restored.close();
    assert.equal((await restore("again")).code, 0);
    const again = await alone("again", { backup: undefined });
    assert.equal((await again.kv.get("key"))?.value, "after the restore");

    const other = await lost("other", "foreign");
    const asked = await restore("unsure");
    assert.equal(asked.code, 1);
    assert.match(asked.stderr, new RegExp(`cluster ${other.clusterId} .* and cluster .*--cluster`));
    assert.match(asked.stderr, /the one that was running just before you lost the data/);
    assert.match((await restore("earlier", `--cluster=${clusterId}`)).stdout, /^The newest sound/);
  });

  test("restore-2 restored on one member, all start with their list and become one cluster", async (t) => {
    const { warnings, listed, lost, restore } = await scene(t);
    await lost("old", "saved");
    await restore(2, "--id=2");

    const [first, second, third] = [await listed(1), await listed(2), await listed(3)];

    await assertOneCluster([first, second, third], "saved");
    assert.doesNotMatch(warnings.join("\n"), /ignores/);
    await assert.rejects(second.members.add(3, "127.0.0.1:1"), /has a member 3 already/);
  });

  test("restore-3 restored on each member, the later ones refuse to start, with advice", async (t) => {
    const { dir, listed, lost, restore } = await scene(t);
    await lost("old", "saved");
    for (const id of [1, 2]) await restore(id, `--id=${id}`);
    await restore(3);
    const failures: Error[] = [];
    const onFailure = (error: Error): void => void failures.push(error);

    const first = await listed(1, { onFailure });
    const second = await listed(2, { onFailure }).catch(onFailure);

    await eventually("one has stopped", () => failures.length > 0);
    assert.equal(Object(failures[0]).code, "RESTORED_TWICE");
    assert.match(failures[0]?.message ?? "", /Restore on one member only/);
    await assert.rejects(listed(3), /restore on one member only/);
    await Promise.all([first.close(), second?.close()]);
    for (const id of [2, 3]) rmSync(dir(id), { recursive: true });
    await assertOneCluster([await listed(1), await listed(2), await listed(3)], "saved");
  });

  test("restore-12 of members that start together one serves, until the operator chooses another", async (t) => {
    const { dir, listed, lost, restore } = await scene(t);
    await lost("old", "saved");
    for (const id of [1, 2, 3]) await restore(id, `--id=${id}`);
    const write = async (id: number): Promise<Member> => {
      const member = await listed(id, { onFailure: () => {} });
      await member.kv.put("other", "value", { timeoutMs: 60_000 }).catch(async (error) => {
        await member.close();
        throw error;
      });
      return member;
    };

    const outcomes = await Promise.allSettled([1, 2, 3].map(write));

    const serving = outcomes.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
    assert.equal(serving.length, 1);
    await serving[0]?.close();
    const loser = outcomes.findIndex(({ status }) => status === "rejected") + 1;
    await assert.rejects(listed(loser), { code: "RESTORED_TWICE", message: /delete gave-way.dat/ });
    const advice = /has given way .* a start would be refused: .* delete gave-way.dat/;
    assert.match((await runHere(["recover", dir(loser)])).stderr, advice);
    assert.match(await holdfast("wal verify", dir(loser)), advice);
    rmSync(join(dir(loser), "gave-way.dat"));
    assert.match((await runHere(["recover", dir(loser)])).stderr, /a majority can start/);
    await write(loser);
  });

  test("restore-8 a member that is alone opens with the state of its backup, each time", async (t) => {
    const { backup, warnings, alone } = await scene(t);
    const options = { machine: counter, backup: { ...backup, restore: true } } as Options;
    for (const total of [0, 5, 10]) {
      const member = (await alone(`after ${total}`, options)) as Member & Counting;
      assert.equal(member.peek.total(), total);
      await backUp(member, () => member.do.add(5));
      await member.close();
    }
    assert.equal(warnings.filter((text) => text.startsWith("has restored")).length, 2);
    const withoutMachine = alone("wrong", { backup: options.backup });
    await assert.rejects(withoutMachine, { code: "MACHINE_VERSION", message: /pass the machine/ });
  });

  test("restore-6 the founder with the newest backup restores, once the question is answered", async (t) => {
    const { folder, dir, listed, lost } = await scene(t);
    const { file: newest } = await lost("old", "older", "newer");
    const own = (id: number): string => dir(`backups of ${id}`);
    mkdirSync(own(1));
    cpSync(folder, own(3), { recursive: true });
    rmSync(newest);
    const { clusterId } = await lost("other", "foreign");
    const backup = (path: string) => ({ backup: { dir: path, restore: true } });

    const all = [await listed(1, backup(own(1))), await listed(2, backup(folder))];
    all.push(await listed(3, backup(own(3))));

    await eventually("it asks", () => /Which one/.test(all[2]?.status().trouble ?? ""));
    assert.ok(all.every((one) => one.status().clusterId === 0));
    const isForeign = (name: string): boolean => name.includes(`-cluster-${clusterId}-`);
    for (const name of readdirSync(folder).filter(isForeign)) rmSync(join(folder, name));
    await assertOneCluster(all, "newer");
  });
});

interface Counting {
  readonly do: { add(amount: number): Promise<unknown> };
  readonly peek: { total(): number };
}
