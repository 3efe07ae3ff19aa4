/**
 * A run of the recipe `disputes`. A release adds a check to a command, and its rollout has reached
 * some members when one with the earlier code accepts an order that the check refuses. A fault may
 * follow. An operator who does what the members say must get back every accepted order.
 */

import { isDifference } from "@holdfast/member";
import { errorOf, type Setting } from "../checks/checker.ts";
import { memberOf, troubleOf } from "../operators/service.ts";
import { folderIn } from "../world/copy-folder.ts";
import type { Program } from "../world/program.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { Customers, type ShopKind, shopIn, shopOf } from "./orders.ts";

/** `kill` and `close` may bring the new code, as the rollout goes on. */
const FAULTS = ["none", "none", "kill", "close", "power", "pause", "partition"] as const;
type Fault = (typeof FAULTS)[number];

/** For the members to compare their states, and to give their accounts. */
const NOTICE_MS = 8000;

export class DisputesRun {
  readonly #cluster: ScriptedCluster;
  readonly #customers = new Customers();
  readonly #kind: ShopKind;
  /** The hosts whose next processes have the new code. */
  readonly #strict = new Set<Host>();
  readonly #files = new Map<number, Map<string, readonly Uint8Array[]>>();
  /** The members that have lost the state with the order to a snapshot or a power failure. */
  readonly #forgetful = new Set<number>();
  #hasTraffic = true;

  constructor(setting: Setting) {
    this.#cluster = new ScriptedCluster(setting, {
      machineOf: (host) => shopOf(this.#strict.has(host), this.#kind),
      folderOf: ({ node }) => folderIn(this.#filesOf(node)),
      opened: (program) => setting.judge.spawn(this.#use(program)),
      restored: ({ node, handle }) => handle && this.#forgetful.add(node),
    });
    const { dice } = this.#cluster;
    this.#kind = { isLarge: dice.chance(15), hasOwnSnapshot: dice.chance(20) };
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const { dice, clock } = cluster;
    await cluster.settle();
    await this.#ready();
    const [old, ...others] = dice.shuffled(cluster.members) as [Host, ...Host[]];
    for (const host of dice.some(others, dice.between(1, 2))) {
      await this.#restart(host, true);
      await this.#ready();
    }
    const fault = dice.pick(FAULTS);
    const checkUndisturbed = fault === "none" ? await this.#holdLock() : undefined;
    await cluster.until("the order is accepted", () => this.#customers.order(programOf(old), true));
    this.#forgetful.clear();
    await clock.sleep(dice.pick([0, 50, dice.between(0, 3000)]));
    await this.#strike(dice.chance(60) ? old : dice.pick(others), fault);
    await clock.sleep(NOTICE_MS);
    if (fault === "none") await this.#checkStopped();
    await checkUndisturbed?.();
    await this.#resolve(old);
    cluster.world.end();
  }

  async #strike(host: Host, fault: Fault): Promise<void> {
    const cluster = this.#cluster;
    const { world, dice, clock } = cluster;
    const downMs = dice.spreadWhole(50, 6000);
    if (fault === "none") return;
    if (fault === "pause" || fault === "partition") return cluster.injectFor(host, fault, downMs);
    cluster.judge.say(host.program, `fault: ${fault}`);
    if (fault === "close") await programOf(host).cluster.close();
    if (fault === "power") this.#forgetful.add(host.node);
    world.kill(host, fault === "power" ? "some" : "all");
    await clock.sleep(downMs);
    if (dice.chance(50)) this.#strict.add(host);
    world.start(host);
  }

  async #checkStopped(): Promise<void> {
    const cluster = this.#cluster;
    for (const program of cluster.world.programs) {
      const ask = () => shopIn(program).ask.orders();
      await cluster.fails("all members refuse calls", ask, /members differ in .*member adopt/);
    }
    for (const { node } of cluster.members)
      cluster.expect("each state is in a file", this.#filesOf(node).size > 0, `member ${node}`);
  }

  /** Resolves with the function that checks that all but the machine has gone on. */
  async #holdLock(): Promise<() => Promise<void>> {
    const cluster = this.#cluster;
    const { cluster: client } = programOf(cluster.clients[0]);
    const lock = await client.lock("report");
    const terms = () => cluster.members.map((host) => memberOf(host).replica.status().term);
    const before = terms();
    return async () => {
      await cluster.clock.sleep(2 * NOTICE_MS);
      cluster.equal("keys go on", await errorOf(() => client.kv.put("key", "1")), "no error");
      cluster.expect("no lock is lost", !lock.signal.aborted, lock.signal.reason);
      cluster.equal("there is no election", terms(), before);
      cluster.equal("running members stay ready", cluster.members.flatMap(trouble), []);
    };
  }

  /** `old` has accepted the order. */
  async #resolve(old: Host): Promise<void> {
    const cluster = this.#cluster;
    const { judge } = cluster;
    const isForgotten = this.#forgetful.has(old.node);
    if (cluster.members.some(differenceAt)) await this.#follow(old);
    // The cause is gone once all have the same code.
    for (const host of cluster.members)
      if (this.#strict.has(host)) await this.#restart(host, false);
    await this.#ready();
    this.#hasTraffic = false;
    for (const program of cluster.world.programs) {
      const missing = await this.#customers.missingAt(program);
      const isWhole = missing.length === 0 || judge.excuses("answer-never-compared", isForgotten);
      cluster.expect("no accepted order is lost", isWhole, missing);
    }
  }

  /** If several members have accepted orders, the operator knows that the earlier code is right. */
  async #follow(old: Host): Promise<void> {
    const cluster = this.#cluster;
    const text = differenceAt(old) ?? cluster.members.map(differenceAt).find(Boolean) ?? "";
    const [, id = old.node, file] = /member adopt (\d+)(?: --file ([\w-]+))?`,/.exec(text) ?? [];
    const source = cluster.members[Number(id) - 1] ?? old;
    cluster.judge.say(undefined, `the operator reads: ${text}`);
    if (file === undefined && source === old && this.#strict.has(old)) {
      await this.#restart(old, false);
      await cluster.settle();
    }
    await memberOf(cluster.dice.pick(cluster.members)).membership.adopt(source.node, file);
    await cluster.clock.sleep(1000);
  }

  async #restart(host: Host, isStrict: boolean): Promise<void> {
    const { world } = this.#cluster;
    await programOf(host).cluster.close();
    world.kill(host, "all");
    if (isStrict) this.#strict.add(host);
    else this.#strict.delete(host);
    await this.#cluster.settle();
  }

  async #ready(): Promise<void> {
    const cluster = this.#cluster;
    const problem = () => cluster.members.map((one) => troubleOf(one) ?? differenceAt(one));
    await cluster.until(
      "members: recover after the faults",
      () => !problem().some(Boolean),
      problem,
    );
  }

  /** In some runs only one process has customers, so that the members can name the right state. */
  async #use(program: Program): Promise<void> {
    const { dice } = program;
    const gapMs = dice.pick([100, 1000, 60_000, 60_000]);
    for (; this.#hasTraffic; await program.sleep(dice.between(1, gapMs)))
      if (!program.isClosing) await this.#customers.order(program, false);
  }

  #filesOf(node: number): Map<string, readonly Uint8Array[]> {
    const files = this.#files.get(node) ?? new Map<string, readonly Uint8Array[]>();
    this.#files.set(node, files);
    return files;
  }
}

function trouble(host: Host): readonly string[] {
  const text = troubleOf(host);
  return text === undefined ? [] : [text];
}

function differenceAt(host: Host): string | undefined {
  return host.program?.handle && memberOf(host).health.conditions().find(isDifference)?.text;
}
