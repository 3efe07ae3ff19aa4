/**
 * A healthy cluster gets a preferred member that is ill for a long time, while another member
 * writes. Leadership may move to it only rarely, and writes may stall only then.
 */

import type { Dice } from "@holdfast/sim";
import { write } from "../calls/machine-calls.ts";
import { TICK_MS } from "../checks/calm.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import type { Host } from "../world/world.ts";
import { HIGH, type Leaders } from "./leaders.ts";

/** How long each lasts, and the hand-overs to the member that it may cause. */
const AILMENTS = {
  "crashes in a loop": { forMs: 30_000, handOversMax: 0 },
  "is paused again and again": { forMs: 30_000, handOversMax: 0 },
  "has a slow disk": { forMs: 30_000, handOversMax: 0 },
  "has a full disk": { forMs: 30_000, handOversMax: 0 },
  "misses one member": { forMs: 30_000, handOversMax: 0 },
  // It waits 10, 10, 20 and 40 s, and the 80 s after that don't fit.
  "crashes when it leads": { forMs: 130_000, handOversMax: 4 },
  // It waits 10, 20 and 40 s.
  "never takes over": { forMs: 100_000, handOversMax: 3 },
} as const;
type Ailment = keyof typeof AILMENTS;

const HIGHEST = HIGH + 1;
const WRITE_GAP_MS = 1000;
const STALL_MS = 800;
/** A hand-over, the crash after it, an election of two rounds, and its winner's hand-over. */
const STALLS_PER_HAND_OVER = 7;
const TIMEOUT_NOW = 0x0b;

export class Ordeal {
  readonly #scene: Scene;
  readonly #leaders: Leaders;
  readonly #dice: Dice;
  #until = 0;

  constructor(scene: Scene, leaders: Leaders) {
    this.#scene = scene;
    this.#leaders = leaders;
    this.#dice = scene.world.dice.fork("ordeal");
  }

  async play(): Promise<void> {
    const { world, judge, calm } = this.#scene;
    const leaders = this.#leaders;
    const { leader } = leaders;
    const followers = world.hosts.filter(({ node, program }) => node > 0 && program !== leader);
    const [victim, third] = this.#dice.shuffled(followers);
    if (leader === undefined || victim?.program === undefined || third === undefined) return;
    const ailment = this.#dice.pick(Object.keys(AILMENTS) as Ailment[]);
    const { forMs, handOversMax } = AILMENTS[ailment];
    await leaders.set(leader, leader.node, HIGH);
    await leaders.set(victim.program, victim.node, HIGHEST);
    victim.priority = HIGHEST;
    const [before, elections] = [leaders.handOvers.length, calm.elections];
    judge.say(victim.program, ailment);
    this.#until = this.#scene.now + forMs;
    calm.faults++;
    const [stalls] = await Promise.all([this.#write(leader), this.#suffer(ailment, victim, third)]);
    calm.faults--;
    const count = leaders.handOvers.slice(before).filter((to) => to === victim.node).length;
    const isStill = count <= handOversMax && (count > 0 || calm.elections === elections);
    const moves = (): string => `${count} hand-overs to ${victim.name}, which ${ailment}`;
    judge.expect("priority: leadership doesn't flap", isStill, undefined, moves);
    const isServed = stalls <= count * STALLS_PER_HAND_OVER;
    judge.expect("priority: costs no availability", isServed, leader, () => {
      return `${stalls} writes have stalled, with ${moves()}`;
    });
  }

  get #lasts(): boolean {
    return this.#scene.now < this.#until;
  }

  /** Resolves with the number of writes that took long. */
  async #write(program: Program): Promise<number> {
    const scene = this.#scene;
    const writes: Promise<boolean>[] = [];
    while (this.#lasts) {
      const from = scene.now;
      writes.push(write(scene, program).then(() => scene.now - from > STALL_MS));
      await scene.world.clock.sleep(WRITE_GAP_MS);
    }
    return (await Promise.all(writes)).filter(Boolean).length;
  }

  async #suffer(ailment: Ailment, host: Host, third: Host): Promise<void> {
    const { network, clock } = this.#scene.world;
    const dice = this.#dice;
    const lasting = async (fault: { lift(): void } | undefined): Promise<void> => {
      await clock.sleep(this.#until - this.#scene.now);
      fault?.lift();
    };
    switch (ailment) {
      case "crashes in a loop":
        return await this.#repeat(dice.between(2000, 7000), () => this.#crash(host, 500));
      case "is paused again and again":
        return await this.#repeat(dice.between(2000, 7000), () => this.#pause(host));
      case "has a slow disk":
        return await lasting(host.disk?.faults.slow(dice.between(450, 1500)));
      case "has a full disk":
        return await lasting(host.disk?.faults.fill(0));
      case "misses one member":
        return await lasting(network.cut([{ from: host.node, to: third.node }]));
      case "crashes when it leads":
        return await this.#repeat(4 * TICK_MS, async () => {
          if (this.#leaders.leader !== host.program) return;
          await clock.sleep(4 * TICK_MS);
          await this.#crash(host, 3000);
        });
      case "never takes over":
        network.filter = (_from, to, _lane, packet) =>
          to !== host.node || packet[0] !== TIMEOUT_NOW;
        await lasting(undefined);
        network.filter = undefined;
    }
  }

  async #repeat(gapMs: number, fault: () => Promise<void>): Promise<void> {
    while (this.#lasts) {
      await fault();
      await this.#scene.world.clock.sleep(gapMs);
    }
  }

  async #crash(host: Host, forMs: number): Promise<void> {
    const { world } = this.#scene;
    world.kill(host, "all");
    await world.clock.sleep(forMs);
    world.start(host);
    while (host.program?.handle === undefined) await world.clock.sleep(TICK_MS);
  }

  async #pause({ program }: Host): Promise<void> {
    if (program === undefined) return;
    this.#scene.calm.disturb(program);
    program.process.pause();
    await this.#scene.world.clock.sleep(this.#dice.between(800, 2000));
    program.process.resume();
  }
}
