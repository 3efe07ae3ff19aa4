/** Calls the till without awaiting each call, and checks what the members make of the calls. */

import { NotDone, Unknown } from "@holdfast/library";
import { errorOf, PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import { programOf, type ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { type Till, tillIn } from "./till.ts";

/** A payment stays valid for this long, which is enough for all members to apply it. */
export const VALID_MS = 90_000;
const BURST_MAX = 40;

export class Customers {
  readonly #cluster: ScriptedCluster;
  /** Whether each call has run, unless its caller has learned nothing. */
  readonly #outcomes = new Map<number, boolean>();
  #ids = 0;

  constructor(cluster: ScriptedCluster) {
    this.#cluster = cluster;
  }

  /** Resolves with the version that has run the call; undefined if it has failed. */
  pay(program: Program): Promise<number | undefined> {
    const until = program.platform.date() + VALID_MS;
    return this.#call((id) => tillIn(program).with(PATIENT).do.pay({ id, until }));
  }

  /** Resolves like `pay`. */
  tip(program: Program, timeoutMs: number): Promise<number | undefined> {
    return this.#call((id) => tillIn(program).with({ timeoutMs }).do.tip(id));
  }

  /** The hosts pay while the work goes on. Payments come about `gapMs` apart. */
  async payDuring(work: Promise<unknown>, hosts: readonly Host[], gapMs: number): Promise<void> {
    const { dice, clock, judge } = this.#cluster;
    const fail = (error: unknown): void => judge.threw(error);
    const calls: Promise<unknown>[] = [];
    let isWorking = true;
    const ended = work.catch(fail).finally(() => {
      isWorking = false;
    });
    while (isWorking && calls.length < BURST_MAX) {
      calls.push(this.pay(programOf(dice.pick(hosts))).catch(fail));
      await clock.sleep(dice.between(0, 2 * gapMs));
    }
    await Promise.all([ended, ...calls]);
  }

  /** Each member must serve a state that has been through these versions, and no others. */
  async check(versions: readonly number[]): Promise<void> {
    const cluster = this.#cluster;
    for (const host of cluster.members) {
      let till: Till | undefined;
      const error = await errorOf(async () => {
        till = await tillIn(programOf(host)).with(PATIENT).ask.all();
      });
      cluster.expect("rollout: each member serves", till !== undefined, `${host.name}: ${error}`);
      cluster.equal("rollout: only a version that all members have runs", till?.versions, versions);
      const timesOf = (id: number) => till?.calls.filter((one) => one === id).length;
      const wrong = [...this.#outcomes].filter(([id, hasRun]) => timesOf(id) !== Number(hasRun));
      cluster.equal("rollout: a call runs once, or fails", wrong, []);
    }
  }

  async #call(call: (id: number) => Promise<number>): Promise<number | undefined> {
    const id = ++this.#ids;
    try {
      const version = await call(id);
      this.#outcomes.set(id, true);
      return version;
    } catch (error) {
      if (error instanceof NotDone) this.#outcomes.set(id, false);
      else if (!(error instanceof Unknown)) throw error;
      return undefined;
    }
  }
}
