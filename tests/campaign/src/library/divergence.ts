/** The faults that make members differ. No two of them lead to the same wrong state by chance. */

import type { Dice } from "@holdfast/sim";
import { CANARY, CANARY_VALUE, canaryIn } from "./checks/true-state.ts";
import type { Scene } from "./scene.ts";
import type { Program } from "./world/program.ts";
import type { Host } from "./world/world.ts";

/** Resolves when the machine runs a new process. */
type Restart = (host: Host, isCrash: boolean) => Promise<void>;

export class Divergence {
  readonly #scene: Scene;
  readonly #dice: Dice;
  readonly #restart: Restart;
  #count = 0;
  #pending = 0;

  constructor(scene: Scene, restart: Restart) {
    this.#scene = scene;
    this.#dice = scene.world.dice.fork("divergence");
    this.#restart = restart;
    const { faults, cacheBytes } = scene.world.plan;
    if (!faults.includes("flip")) return;
    this.#spawn(() => this.#put(CANARY));
    // This value leaves memory, so comparisons and copies have to read the disk.
    if (cacheBytes !== undefined)
      this.#spawn(() => this.#put(`${CANARY}-long`, CANARY_VALUE.repeat(4)));
  }

  get isBusy(): boolean {
    return this.#pending > 0;
  }

  /** A query changes the state. */
  stray(program: Program): void {
    const { member, process } = program;
    if (member === undefined || !this.#begin()) return;
    const amount = this.#amount;
    process.deliver("io", () => {
      if (member.isHalted) return;
      member.machine.ask("count", undefined);
      member.state.stray += amount;
    });
  }

  /** A bit of a value in the store flips. */
  flip(program: Program): void {
    const value = program.member && canaryIn(program.member)[0];
    if (value === undefined || !this.#begin()) return;
    // At the end, which the checks of keys don't look at.
    const at = value.length - this.#count;
    // A recovered cluster may have inherited a flipped bit, and counts its faults from 0 again.
    // Flipping that bit back would give one member the true store, so clear the lowest set bit.
    const byte = value[at] ?? 0;
    value[at] = byte & (byte - 1);
  }

  /** From now on, a command isn't deterministic on this machine. */
  zone(host: Host): void {
    if (host.node > 0 && this.#begin()) host.zone = this.#amount;
  }

  /** Some members restart with a changed command: together, or without waiting for readiness. */
  edit(): void {
    const dice = this.#dice;
    const members = this.#members();
    if (!this.#begin()) return;
    const isCrash = dice.chance(50);
    const gapMs = dice.pick([0, 0, 0, 1000, 5000]);
    const majority = Math.floor(members.length / 2) + 1;
    const count = dice.chance(50) ? majority : dice.between(1, members.length);
    // Then the replay has only entries that no check has covered.
    const isAfterSnapshot = dice.chance(50);
    const waitMs = dice.between(300, 1500);
    for (const [nth, host] of dice.some(members, count).entries()) {
      const deploy = async (): Promise<void> => {
        const replica = host.program?.member?.parts?.replica;
        if (isAfterSnapshot) host.program?.after(0, () => replica?.snapshot().catch(() => {}));
        await this.#scene.world.clock.sleep(waitMs + nth * gapMs);
        host.isEdited = true;
        await this.#restart(host, isCrash);
      };
      this.#spawn(deploy);
    }
  }

  /** The causes end, and all members get the same code: the changed one, or the one from before. */
  heal(): void {
    const { world } = this.#scene;
    const isEdited = this.#dice.chance(50);
    for (const host of world.hosts) host.zone = 0;
    const finish = async (): Promise<void> => {
      while (this.#pending > 1) await world.clock.sleep(200);
      const isMixed = this.#members().some((host) => host.isEdited);
      // Without `previous`, only equal versions are compared.
      const version = world.plan.upgrade === "alone" ? 2 : 1;
      for (const host of this.#members()) {
        const isDone = (!isMixed || host.isEdited === isEdited) && host.version >= version;
        if (isDone) continue;
        host.isEdited = isMixed && isEdited;
        host.version = Math.max(host.version, version);
        await this.#restart(host, false);
      }
      // Members compare their stores only after a change.
      if (world.plan.faults.includes("flip")) await this.#put(`${CANARY}-end`);
    };
    if (world.plan.differences !== undefined) this.#spawn(finish);
  }

  /** Sums of the amounts of different faults differ. */
  get #amount(): number {
    return 1000 ** (this.#count - 1);
  }

  #begin(): boolean {
    const { machineState, world, now, calm } = this.#scene;
    const { members, upgrade, differences } = world.plan;
    // Members can't compare versions that they have converted at different entries.
    const canCompare = members > 1 && upgrade !== "alone";
    const isAllowed =
      differences === undefined
        ? canCompare && machineState.strayedAt > now
        : this.#count < differences;
    if (!isAllowed) return false;
    this.#count++;
    machineState.strayedAt = Math.min(machineState.strayedAt, now);
    calm.disturb();
    return true;
  }

  async #put(key: string, value: string = CANARY_VALUE): Promise<void> {
    const { world, truth } = this.#scene;
    while (!truth.keys.has(key)) {
      const program = this.#dice.pick(world.hosts).program;
      const put = (): unknown => program?.handle?.kv.put(key, value).catch(() => {});
      if (program?.isClosing === false) program.after(0, put);
      await world.clock.sleep(1000);
    }
  }

  /** The work counts as pending from its first line on, as `heal` waits for all but itself. */
  #spawn(work: () => Promise<void>): void {
    this.#pending++;
    this.#scene.judge.spawn(work().then(() => this.#pending--));
  }

  #members(): readonly Host[] {
    return this.#scene.world.hosts.filter(({ node }) => node > 0);
  }
}
