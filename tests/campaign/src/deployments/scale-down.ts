/**
 * A deployment with discovery is scaled down by one learner. Before the leader has forgotten that
 * learner, all other members restart with a changed command (application-20).
 */

import type { ClusterHandle } from "@holdfast/library";
import { type Machine, machine } from "@holdfast/library";
import { troubleIn } from "@holdfast/member";
import { SimDisk } from "@holdfast/virtual";
import type { Departure } from "./plan.ts";
import type { Deployment, Stage } from "./stage.ts";

type Till = { euros: number };
type Commands = { readonly sell: (state: Till) => number };

const SERVES = "scale-down: the members serve with all that was answered";
const WAITS = "scale-down: they wait for a learner that may have answered more, and name it";
/** The members have saved their states by then. */
const IDLE_MS = 3000;
/** It has the record of answers, and is not synced while a member runs. */
const APPLIED = "applied.dat";

export class ScaleDown {
  readonly #stage: Stage;
  readonly #own: Deployment;
  #price = 10;
  #euros = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#own = stage.deployments[1];
    this.#own.podOptions = {
      ...stage.discoveryIn(this.#own),
      programOf: () => {
        const options = { declared: this.#tillOf(), observe: () => {} };
        return { options, knobs: {}, probe: {}, onMachine: () => {}, run: () => {} };
      },
    };
  }

  async begin(): Promise<void> {
    this.#stage.judge.uses("discovery");
    this.#stage.judge.uses("changed code");
    this.#stage.complete(this.#own);
    await this.#untilReady();
  }

  async play(departure: Departure): Promise<void> {
    const [stage, own] = [this.#stage, this.#own];
    const learner = own.numbers.length;
    const others = own.numbers.slice(0, -1);
    await this.#sell(learner);
    await stage.clock.sleep(IDLE_MS);
    if (departure === "ahead") await this.#sellUnseenBy(others, learner);
    for (const number of own.numbers) stage.stop(own, number);
    this.#price += 2;
    stage.complete(own, learner);
    if (departure === "ahead") {
      await stage.clock.sleep(stage.plan.replaceAfterMs + 20_000);
      const remedy = `start member ${learner} again`;
      await stage.until(WAITS, 0, own, () => this.#troubles.every((one) => one?.includes(remedy)));
    } else {
      await this.#untilReady();
      await this.#sell(stage.dice.pick(others));
    }
    stage.complete(own);
    await this.#untilReady();
    await this.#sell(learner);
  }

  /** The others have the sale in their logs, but lose power before any other file shows it. */
  async #sellUnseenBy(others: readonly number[], learner: number): Promise<void> {
    const [stage, own] = [this.#stage, this.#own];
    const before = others.map((number) => [number, own.disks.get(number)?.copy()] as const);
    await this.#sell(learner);
    for (const number of others) stage.stop(own, number);
    for (const [number, earlier] of before) {
      const disk = new SimDisk({ random: () => 0 }).withFilesOf(own.disks.get(number) as SimDisk);
      const source = await new SimDisk({ random: () => 0 })
        .withFilesOf(earlier as SimDisk)
        .open(APPLIED);
      const file = await disk.create(APPLIED);
      file.write(0, await source.read(0, source.size));
      await file.close();
      own.disks.set(number, disk.copy({ clock: stage.clock }));
    }
    await stage.clock.sleep(IDLE_MS);
  }

  #tillOf(): Machine<Till, Commands, object> {
    const price = this.#price;
    return machine({
      state: () => ({ euros: 0 }),
      commands: {
        sell(state) {
          state.euros += price;
          return state.euros;
        },
      },
    });
  }

  async #sell(number: number): Promise<void> {
    const handle = this.#own.pods.get(number)?.parts?.handle;
    const euros = await (handle as ClusterHandle<Till, Commands, object>).do.sell();
    this.#euros += this.#price;
    const detail = (): string => `has ${euros}, not ${this.#euros}`;
    this.#stage.judge.expect(SERVES, euros === this.#euros, undefined, detail);
  }

  /** As in `status()`. */
  get #troubles(): readonly (string | undefined)[] {
    return Array.from(this.#own.pods.values(), ({ parts }) =>
      parts ? troubleIn(parts.member.health.conditions()) : "is not open",
    );
  }

  #untilReady(): Promise<void> {
    const isReady = (): boolean => this.#troubles.every((one) => one === undefined);
    return this.#stage.until(SERVES, this.#stage.settleMs, this.#own, isReady);
  }
}
