/**
 * The store in simulated clusters: clients use it through any node, and all answers are compared
 * with a model.
 *
 * Why the answers are then linearizable: the log orders all writes, and each answer is what the
 * model gives at its place in the log. A read belongs after the last entry that its node had
 * applied. That order agrees with time: an operation that begins after another one was answered
 * never has a lower place. A write with an unknown outcome needs no search, since the log shows
 * whether it took effect. So checking a history takes linear time.
 */

import type { Store } from "@holdfast/kv";
import { encodeCommand, withCaller } from "@holdfast/kv";
import type { Answer, Application, Operation, Plan, Run, Workload } from "@holdfast/sim";
import { Dice } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import type { RunUsage } from "../run-usage.ts";
import { drawRange, type Request, RequestDraw } from "./draw-request.ts";
import { checkExpiries, type Renewal } from "./expiries.ts";
import { drawCache, ObservedCache } from "./observed-cache.ts";
import { ObservedPacks } from "./observed-packs.ts";
import { ObservedStore } from "./observed-store.ts";
import { PackRot } from "./pack-rot.ts";
import { judge, type ReadAnswer, Replay, show } from "./replay.ts";
import { type WatchedCluster, Watcher } from "./watcher.ts";

const WATCHERS = 4;

/** For one run of the plan. Adds the marks that it reaches to `marks`. */
export function storeApplication(plan: Plan, marks: Set<string>, usage: RunUsage): Application {
  const stores: ObservedStore[] = [];
  const hasUsers = new Random(plan.seed).fork("users").chance(1, 4);
  const mark = (name: string): void => void marks.add(name);
  const cachePlan = drawCache(plan.seed);
  const dice = new Dice(new Random(plan.seed).fork("reads"));
  const packs = new ObservedPacks(plan.seed, mark, cachePlan !== undefined);
  const rot = new PackRot(plan.seed, mark, cachePlan !== undefined, usage);
  let replay: Replay | undefined;
  const replayOf = ({ scheduler }: Run): Replay => {
    replay ??= new Replay(() => scheduler.now, hasUsers);
    return replay;
  };
  return {
    machine(node, run) {
      const other = (node % plan.nodes) + 1;
      const otherStore = (): Store | undefined =>
        other !== node && run.isUp(other) ? stores[other - 1]?.store : undefined;
      const world = { run, replay: replayOf(run), otherStore, mark };
      const cache = cachePlan && new ObservedCache(cachePlan, world, dice);
      const store = new ObservedStore(node, run, replayOf(run), packs, cache);
      stores[node - 1] = store;
      return store;
    },
    diskOf(node, run, disk) {
      const rotten = rot.diskOf(node, run, disk, () => stores[node - 1]?.index ?? 0);
      return stores[node - 1]?.cache?.diskOf(rotten) ?? rotten;
    },
    workload: (run) =>
      new StoreWorkload(plan, {
        run,
        replay: replayOf(run),
        stores,
        mark,
      }),
  };
}

class StoreWorkload implements Workload {
  readonly #plan: Plan;
  readonly #cluster: WatchedCluster;
  readonly #requests: RequestDraw;
  readonly #watchers: readonly Watcher[];
  readonly #renewals: Renewal[] = [];

  constructor(plan: Plan, cluster: WatchedCluster) {
    const random = new Random(plan.seed).fork("watchers");
    this.#plan = plan;
    this.#cluster = cluster;
    this.#requests = new RequestDraw(cluster.replay, plan.load, drawCache(plan.seed) !== undefined);
    this.#watchers = Array.from({ length: WATCHERS }, (_, nth) => {
      const own = random.fork(nth);
      return new Watcher(cluster, drawRange(own), own);
    });
  }

  next(random: Random): Operation {
    const { replay, run } = this.#cluster;
    const request = this.#requests.next(random);
    const isWithoutEntry = random.below(1000) < (this.#plan.load.readIndex ?? 0);
    // A read that gets an entry is a transaction that changes nothing.
    const command =
      request.kind === "range" ? ({ kind: "txn", success: [request] } as const) : request;
    const caller = replay.hasUsers ? this.#requests.caller(random) : undefined;
    const encoded = encodeCommand(command);
    const bytes = caller === undefined ? encoded : withCaller(encoded, caller);
    replay.sending({ command, caller }, bytes);
    const sentMs = run.scheduler.now;
    const floor = replay.seenRevision;
    return {
      command: bytes,
      ...(request.kind === "range" &&
        isWithoutEntry && { look: (machine) => (machine as ObservedStore).read(request) }),
      ended: (answer) => judge(run, () => this.#ended(request, answer, sentMs, floor)),
      describe: (answer) => show(answer?.kind === "ok" ? answer.result : request),
    };
  }

  #ended(request: Request, answer: Answer, sentMs: number, floor: number): void {
    if (answer.kind !== "ok") return;
    const { run, replay } = this.#cluster;
    const { index, result } = answer;
    if (index === 0 && request.kind === "range") {
      replay.read(run, request, result as ReadAnswer, floor);
      return;
    }
    const response = replay.answered(index, result);
    if (response?.kind !== "lease-grant" && response?.kind !== "lease-keep-alive") return;
    const { id, ttl } = response;
    if (ttl > 0) this.#renewals.push({ id, index, sentMs, ttlMs: 1000 * ttl });
  }

  /** Watches must report everything, and leases must end, also if no client does anything. */
  pending(): string | undefined {
    const { leases } = this.#cluster.replay.model;
    if (leases.size > 0) return `lease ${[...leases.keys()][0]} has not ended`;
    const nth = this.#watchers.findIndex((watcher) => !watcher.isComplete);
    return nth < 0 ? undefined : `watcher ${nth} has not seen everything`;
  }

  check(): void {
    const { replay, stores, mark } = this.#cluster;
    checkExpiries(this.#plan, replay.expiries, this.#renewals);
    for (const { lease, at } of replay.expiries) {
      if (lease.since.term !== at.term) mark("store: a lease ends after a leader change");
      if (lease.isRenewed) mark("store: a lease that was kept alive ends later");
    }
    for (const store of stores) store.checkHistory();
  }
}
