/**
 * The process that makes the calls of the recipe `api`, while the other members crash one at a
 * time. A majority is always left, so every call has one right result.
 */

import type { ClusterHandle, StorePort } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import { PATIENT, type Setting } from "../checks/checker.ts";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";
import { programOf, ScriptedCluster } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import type { Commands, Queries, Shelf } from "./shelf.ts";

export type Handle = ClusterHandle<Shelf, Commands, Queries>;

/** The memory of each process for lists, maps and watches. */
export const LIST_BYTES_MAX = 4e6;

export class Caller {
  readonly cluster: ScriptedCluster;
  /** The calls and jobs that a tracer has seen to end. */
  readonly spans: string[] = [];
  readonly #host: Host;

  constructor(setting: Setting) {
    const tracePromise = (run: () => Promise<unknown>, message: object): unknown => {
      const { operation, name } = Object(message);
      return run().finally(() => this.spans.push(`${operation} ${name}`));
    };
    const tracingChannel = () => ({ hasSubscribers: true, tracePromise });
    const platform = { tracingChannel, listBytesMax: LIST_BYTES_MAX };
    this.cluster = new ScriptedCluster(setting, { platform });
    this.#host = this.cluster.dice.pick(this.cluster.world.hosts.slice(-2));
  }

  get program(): Program {
    return programOf(this.#host);
  }

  get handle(): Handle {
    return this.program.cluster as unknown as Handle;
  }

  get calls(): ReturnType<Handle["with"]> {
    return this.handle.with(PATIENT);
  }

  get store(): StorePort {
    const port = this.program.client ?? this.program.member?.parts?.port;
    assert(port !== undefined, "caller: isn't open");
    return port.store;
  }

  /** Does the work while other members crash, and then settles. */
  async amidCrashes(work: () => Promise<unknown>): Promise<readonly Member[]> {
    const { cluster } = this;
    const { dice, clock, plan } = cluster.world;
    let left = plan.members < 3 ? 0 : 2;
    const crash = async (): Promise<void> => {
      await clock.sleep(dice.spreadWhole(1, 40) * plan.latencyMs);
      if (left-- <= 0) return;
      const host = dice.pick(cluster.members.filter((one) => one !== this.#host));
      await cluster.injectFor(host, "crash", dice.spreadWhole(10, 2000));
      await cluster.settle();
      await crash();
    };
    const end = (): void => {
      left = 0;
    };
    await Promise.all([crash(), work().then(end)]);
    return await cluster.settle();
  }
}
