/**
 * A run of the recipe `versions`: a till goes through four versions while it takes payments. Each
 * restart brings another build, and one member returns with code that skips version 2.
 */

import { type Cluster, machine, nextVersion, Refused } from "@holdfast/library";
import { PATIENT, type Setting } from "../checks/checker.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { Caller } from "./caller.ts";
import { refuseStart } from "./releases.ts";
import { fail } from "./shelf.ts";

interface Till {
  money: number;
  /** Version 1 counts in euros, and each migration makes the unit 100 times smaller. */
  unitsPerEuro: number;
}

const rescale = ({ money, unitsPerEuro }: Till): Till => ({
  money: money * 100,
  unitsPerEuro: unitsPerEuro * 100,
});

const rescaleInPlace = (old: Till): Till => Object.assign(old, rescale(old));

/** The `upgrade` of version 3, and the version and unit in which that must end. */
const UPGRADES: readonly (readonly [((old: Till) => Till) | undefined, number, number])[] = [
  [undefined, 3, 100],
  [rescale, 3, 10_000],
  [rescaleInPlace, 3, 10_000],
  [(old) => (rescaleInPlace(old).money > 0 ? fail(new Error("No such column")) : old), 2, 100],
];

const POSITIVE = {
  "~standard": {
    validate: (value: unknown) => (Number(value) > 0 ? { value } : { issues: [{ message: "no" }] }),
  },
};

/** `name` is what a minifier has called the class of the refusal. */
function firstVersion(name: string) {
  return machine({
    state: (): Till => ({ money: 0, unitsPerEuro: 1 }),
    inputs: { pay: POSITIVE },
    commands: {
      pay(till, euros) {
        till.money += Number(euros) * till.unitsPerEuro;
      },
      refund(): void {
        throw Object.assign(new Refused("No refunds"), { name });
      },
      version: (_till, _input, at) => at.version,
    },
  });
}
type Release = ReturnType<typeof firstVersion>;

export class VersionsRun {
  readonly #cluster: ScriptedCluster;
  #builds = 0;
  #euros = 0;

  constructor(setting: Setting) {
    this.#cluster = new Caller(setting).cluster;
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const [upgrade, reached, unitsPerEuro] = cluster.dice.pick(UPGRADES);
    const second = (first: Release): Release => nextVersion(first, { upgrade: rescale });
    const third = (first: Release): Release =>
      nextVersion(second(first), { state: first.state, upgrade });
    cluster.machine = this.#build();
    const members = await cluster.settle();
    const isAgreed = (): boolean => members.every(({ machine }) => machine.application.agreed);
    await cluster.until("api: the members agree on a version", isAgreed, cluster.log);
    await this.#deploy(second, 2);
    const skipping = nextVersion(this.#build(), { version: 3, upgrade: rescale });
    await refuseStart(cluster, skipping, /reached version 2 .* this member lacks/);
    await cluster.settle();
    await this.#deploy(third, reached);
    if (reached === 2) await cluster.untilLogged(/stays at version 2 .* No such column/);
    const running = reached === 2 ? second : third;
    await this.#deploy((first) => nextVersion(running(first), { version: 4 }), 4);
    const till = { money: this.#euros * unitsPerEuro, unitsPerEuro };
    for (const { state } of await cluster.blackout())
      cluster.equal("api: a migration runs once", state, till);
    cluster.world.end();
  }

  #build(): Release {
    return firstVersion(`class${this.#builds++}`);
  }

  async #deploy(derive: (first: Release) => Release, version: number): Promise<void> {
    const cluster = this.#cluster;
    const { world, dice, members } = cluster;
    for (const host of dice.shuffled(members)) {
      if (dice.chance(20)) await host.program?.member?.parts?.replica.snapshot().catch(() => {});
      const caller = dice.pick(world.hosts.filter((other) => other !== host));
      const restart = async (): Promise<void> => {
        await world.clock.sleep(dice.between(0, 20) * world.plan.latencyMs);
        cluster.machine = derive(this.#build());
        await cluster.inject(host, "crash");
        await cluster.settle();
      };
      await Promise.all([this.#use(caller), restart()]);
    }
    const isDecided = (): boolean =>
      world.members.every(({ member }) => {
        const { agreed, version } = member.machine.application;
        return agreed?.version === version || agreed?.failed === version;
      });
    await cluster.until("api: the members agree on a version", isDecided, cluster.log);
    const running = await callsOf(dice.pick(members)).version();
    cluster.equal("api: a migration runs once", running, version);
  }

  async #use(host: Host): Promise<void> {
    const cluster = this.#cluster;
    const calls = callsOf(host);
    for (let euros = cluster.dice.between(1, 4); euros > 0; euros--) {
      const differences = cluster.log.filter((line) => /differ|another effect/.test(line));
      cluster.equal("api: a new build is no change", differences, []);
      await calls.pay(euros);
      this.#euros += euros;
      await cluster.fails("api: a refusal arrives", () => calls.refund(), "No refunds");
      const payNegative = () => calls.pay(-1);
      await cluster.fails("api: a version keeps its validators", payNegative, "INVALID_INPUT");
    }
  }
}

function callsOf({ program }: Host): Cluster<Release>["do"] {
  const cluster = program?.cluster as unknown as Cluster<Release>;
  return cluster.with(PATIENT).do;
}
