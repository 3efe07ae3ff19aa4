/** Every command of etcdctl that talks to a server. */

import assert from "node:assert/strict";
import { CLI } from "@holdfast/testkit";
import { connect } from "holdfast";
import { Ctl } from "./ctl.ts";
import { checkFaults, FEW_CASES } from "./faults.ts";
import type { Scene } from "./scene.ts";
import { Servers } from "./servers.ts";

/** These need no server. */
const LOCAL = /^(completion|help|migrate|snapshot (restore|status)|version)/;

export async function runEtcdctl(scene: Scene): Promise<void> {
  const [servers, other] = await Promise.all([
    new Servers(scene).found(3),
    new Servers(scene, { prefix: "other" }).found(1),
  ]);
  const ctl = Ctl.at(scene, servers.addresses);
  const mirror = Ctl.at(scene, other.addresses, ctl.lines);
  // It takes a minute. Its verdict is about the speed of the machine.
  const perf = mirror.run("check perf");
  await scene.check("put, get, del, txn, compaction", () => keys(ctl));
  await scene.check("watch", () => watches(scene, ctl));
  await scene.check("lease", () => leases(scene, ctl));
  await scene.check("lock and cluster.lock wait for each other", () => locks(scene, ctl, servers));
  await scene.check("elect", () => elections(scene, ctl));
  await scene.check("endpoint, alarm, defrag, snapshot save", () => maintenance(scene, ctl));
  await scene.check("make-mirror", async () => {
    ctl.start("mirror", `make-mirror --prefix=k ${other.addresses[0]}`);
    await mirror.until("get k2", /^k2\nv\n/);
    await ctl.ok("put k9 later");
    await mirror.until("get k9", /later/);
    await scene.processes.stop("mirror");
  });
  await faults(scene, ctl, servers);
  await scene.check("member, move-leader", () => members(scene, ctl, servers));
  await scene.check("user, role, auth", () => auth(ctl));
  await scene.check("check perf, check datascale", async () => {
    const { output } = await perf;
    assert.match(output, /Throughput/);
    assert.doesNotMatch(output, /too many errors/);
    await mirror.ok("check datascale", /PASS: Approximate system memory/);
  });
  await scene.check("no command is left out", async () => {
    const listed = (await ctl.ok("--help")).split(/COMMANDS:|OPTIONS:/)[1] ?? "";
    const commands = Array.from(listed.matchAll(/^\t([^\t]+)\t/gm), ([, name = ""]) => name);
    const isRun = (name: string): boolean => ctl.lines.some((line) => line.startsWith(name));
    assert.ok(commands.length > 40);
    assert.deepEqual(
      commands.filter((name) => !LOCAL.test(name) && !isRun(name)),
      [],
    );
  });
}

async function keys(ctl: Ctl): Promise<void> {
  for (const key of ["k1", "k2", "k3"]) await ctl.ok(`put ${key} v`, /^OK/);
  const before = await ctl.revision();
  await ctl.ok("put k1 w --prev-kv", /^OK\nk1\nv\n$/);
  await ctl.ok(`get k1 --rev=${before}`, /^k1\nv\n$/);
  await ctl.ok("get k --prefix --keys-only --order=DESCEND --limit=2", /^k3\s+k2\s+$/);
  await ctl.ok("txn", /^SUCCESS/, 'value("k1") = "w"\n\nput k4 yes\n\nput k4 no\n\n');
  await ctl.ok("del k3 --from-key --prev-kv", /^2\nk3\nv\nk4\nyes\n$/);
  await ctl.ok(`compaction ${before + 1} --physical`, /compacted revision/);
  await ctl.fails(`get k1 --rev=${before}`, /required revision has been compacted/);
}

async function watches(scene: Scene, ctl: Ctl): Promise<void> {
  ctl.start("watch", `watch w --prefix --prev-kv --rev=${(await ctl.revision()) + 1}`);
  await ctl.ok("put w1 a");
  await ctl.ok("del w1");
  await ctl.prints("watch", /^PUT\nw1\na\nDELETE\nw1\na\nw1\n/);
  await scene.processes.stop("watch");
  await ctl.fails("watch w --rev=1", /required revision has been compacted/);
}

async function leases(scene: Scene, ctl: Ctl): Promise<void> {
  const grant = async (ttl: number): Promise<string> =>
    (await ctl.ok(`lease grant ${ttl}`, /granted/)).split(" ")[1] ?? "";
  const id = await grant(600);
  await ctl.ok(`put leased v --lease=${id}`);
  await ctl.ok(`lease timetolive ${id} --keys`, /TTL\(600s\).*attached keys\(\[leased\]\)/);
  await ctl.ok("lease list", new RegExp(id));
  await ctl.ok(`lease keep-alive --once ${id}`, /keepalived with TTL\(600\)/);
  await ctl.ok(`lease revoke ${id}`, /revoked/);
  await ctl.ok("get leased", /^$/);
  await ctl.fails(`lease revoke ${id}`, /requested lease not found/);
  const short = await grant(6);
  ctl.start("keep-alive", `lease keep-alive ${short}`);
  await ctl.prints("keep-alive", /(keepalived.*\n.*){2}/);
  await scene.processes.stop("keep-alive");
  await ctl.until(`lease timetolive ${short}`, /already expired/);
}

async function locks(scene: Scene, ctl: Ctl, { all }: Servers): Promise<void> {
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const cluster = await connect({ members: all.map((one) => new URL(one.peerUrl).host), log });
  try {
    const held = await cluster.lock("door");
    ctl.start("lock", "lock door");
    await ctl.until("get door/ --prefix --keys-only", /door.*door/s);
    assert.equal(scene.processes.get("lock").output, "");
    await held.release();
    await ctl.prints("lock", /^door\//);
    let hasLock = false;
    const waiting = cluster.lock("door").then(() => {
      hasLock = true;
    });
    await ctl.until("get door/ --prefix --keys-only", /door.*door/s);
    assert.equal(hasLock, false);
    await scene.processes.stop("lock", "SIGINT");
    await waiting;
  } finally {
    await cluster.close();
  }
}

async function elections(scene: Scene, ctl: Ctl): Promise<void> {
  ctl.start("observer", "elect --listen boss");
  ctl.start("ann", "elect boss ann");
  await ctl.prints("observer", /ann/);
  // If it is stopped before it knows that it has won, it leaves its key for a minute.
  await ctl.prints("ann", /ann/);
  ctl.start("bob", "elect boss bob");
  await scene.processes.stop("ann", "SIGINT");
  await ctl.prints("observer", /ann.*bob/s);
  for (const name of ["observer", "bob"]) await scene.processes.stop(name, "SIGINT");
}

async function maintenance(scene: Scene, ctl: Ctl): Promise<void> {
  await ctl.ok("endpoint health", /(is healthy.*){3}/s);
  await ctl.ok("endpoint status", /(3\.6\.5.*){3}/s);
  // All three must have the revision.
  await ctl.until(
    `endpoint hashkv --rev=${await ctl.revision()}`,
    /^\S+, (\d+)\n\S+, \1\n\S+, \1\n$/,
  );
  await ctl.ok("defrag", /(Finished defragmenting.*){3}/s);
  await ctl.ok("alarm list", /^$/);
  await ctl.ok("alarm disarm", /^$/);
  const [address = ""] = (await ctl.ok("endpoint status")).split(",");
  await Ctl.at(scene, [address], ctl.lines).ok("snapshot save backup", /Snapshot saved/);
  const restored = await scene.run(process.execPath, [CLI, "snapshot", "restore", "backup", "new"]);
  assert.ok(restored.isOk, restored.output);
}

async function faults(scene: Scene, ctl: Ctl, servers: Servers): Promise<void> {
  const alone = "cut off from its peers";
  ctl.start("changes", `watch change --rev=${(await ctl.revision()) + 1}`);
  const cases = FEW_CASES.filter(([, fault]) => fault !== alone);
  await checkFaults(scene, servers, cases, async (change, sound) => {
    await servers.put(sound, "change", change);
    await ctl.prints("changes", new RegExp(change));
  });
  await scene.processes.stop("changes");
  // As with etcd, it doesn't move to another server then.
  await scene.check(`a watch fails when its server is ${alone}`, async () => {
    const leader = await servers.leader();
    const ended = Ctl.at(scene, [leader.clientUrl]).run("watch change");
    await servers.withFault(leader, alone, async () => {
      assert.match((await ended).output, /no leader/);
    });
  });
}

async function members(scene: Scene, ctl: Ctl, servers: Servers): Promise<void> {
  await ctl.ok("member list", /(started, m\d, http.*){3}/s);
  const fourth = await servers.plan();
  const add = `member add ${fourth.name} --learner --peer-urls=${fourth.peerUrl}`;
  const added = await ctl.ok(add);
  const id = /^Member +(\w+) added/.exec(added)?.[1];
  await ctl.fails(add, /Peer URLs already exists/);
  servers.start(fourth, /ETCD_INITIAL_CLUSTER="(.*)"/.exec(added)?.[1] ?? "", "existing");
  await ctl.until(`member promote ${id}`, /promoted/);
  await ctl.until(
    "member list",
    new RegExp(`started, ${fourth.name}, .*${fourth.clientUrl}, false`),
  );
  await ctl.ok(`member update ${id} --peer-urls=${fourth.peerUrl}`, /updated/);
  await ctl.ok(`move-leader ${id}`, /Leadership transferred/);
  const atFourth = Ctl.at(scene, [new URL(fourth.clientUrl).host]);
  await atFourth.until("endpoint status", /, true, false,/);
  await ctl.ok(`member remove ${id}`, /removed/);
  await servers.kill(fourth);
  await ctl.until("member list", /^(.*started, m[123],.*\n){3}$/);
}

async function auth(ctl: Ctl): Promise<void> {
  for (const user of ["root", "ann"]) await ctl.ok(`user add ${user}:secret`, /created/);
  await ctl.ok("role add reader", /created/);
  await ctl.ok("role grant-permission reader read k --prefix", /updated/);
  await ctl.ok("user grant-role ann reader", /granted/);
  // Since etcdctl 3.5.
  if ((await ctl.ok("--help")).includes("auth status")) await ctl.ok("auth status", /: false/);
  await ctl.ok("auth enable", /Authentication Enabled/);
  const [root, ann] = [ctl.with("--user=root:secret"), ctl.with("--user=ann:secret")];
  await ctl.fails("get k1", /user name is empty/);
  await ann.ok("get k1", /^k1\nw/);
  await ann.fails("put k1 x", /permission denied/);
  await root.ok("user list", /^ann\nroot\n$/);
  await root.ok("user get ann", /Roles: reader/);
  await root.ok("role list", /reader/);
  await root.ok("role get reader", /KV Read:\s+\[k, l\)/);
  await root.ok("role revoke-permission reader k --prefix", /revoked/);
  await ann.fails("get k1", /permission denied/);
  await root.ok("user passwd ann --interactive=false", /Password updated/, "other\n");
  await ann.fails("get k1", /authentication failed/);
  await root.ok("user revoke-role ann reader", /revoked/);
  await root.ok("role delete reader", /deleted/);
  await root.ok("user delete ann", /deleted/);
  await root.ok("auth disable", /Authentication Disabled/);
  await ctl.ok("get k1", /^k1\nw/);
}
