/**
 * An operator restores a backup (fault:restore) or recovers from a lost majority (fault:recover),
 * with the code of the commands, and grows the new cluster as docs/guide/recovery.md says.
 */

import { isMajority } from "@holdfast/raft";
import type { Network } from "@holdfast/replica";
import {
  type ClusterState,
  foundCluster,
  newestFirst,
  readableState,
  type Stored,
  streamImage,
} from "@holdfast/replica";
import { Dice } from "@holdfast/sim";
import { Random, SimDisk } from "@holdfast/virtual";
import type { Kept } from "../checks/heritage.ts";
import type { Disaster } from "../plan.ts";
import type { Scene, Sequel } from "../scene.ts";
import { changeMembers, leadersOf, wantedVoters } from "../world/members.ts";
import { DATE_MS } from "../world/program.ts";
import type { Host } from "../world/world.ts";
import { ANY_CLUSTER, Backups } from "./backups.ts";
import { salvagedFrom } from "./damaged-packs.ts";
import { committedIn, isCommitted, type Survivor, survivorsOf } from "./survivors.ts";

/** What a new cluster is written from. */
interface Source {
  readonly first: number;
  readonly disk: SimDisk;
  readonly snapshot: Stored | undefined;
  readonly entries: ClusterState["entries"];
  readonly unconfirmed?: number;
  readonly kept: Kept;
  /** The same state, put together from damaged copies of the directories. */
  readonly salvaged?: ClusterState | undefined;
}

export class Operator {
  readonly #random: Random;
  readonly #dice: Dice;
  readonly #backups = new Backups();
  /** The directories of the last cluster. Also those that were given up may turn up again. */
  #old: readonly Survivor[] = [];

  constructor(seed: string) {
    this.#random = new Random(seed).fork("operator");
    this.#dice = new Dice(this.#random.fork("dice"));
  }

  /** Starts the processes of an era, and prepares for the disaster that will end it. */
  begin(scene: Scene, disaster: Disaster | undefined): void {
    const { world, judge } = scene;
    const picked =
      this.#old.length > 0 && this.#dice.chance(60) ? this.#dice.pick(this.#old) : undefined;
    // No majority: that would be the old cluster again, which an empty member can't tell apart.
    const isWhole = picked && isMajority(picked.members, (id) => id === picked.nodeId);
    const old = isWhole === true ? undefined : picked;
    for (const host of world.hosts) {
      const isNew = world.origin !== undefined && ![0, world.origin.first].includes(host.node);
      if (isNew)
        judge.spawn(this.#add(scene, host, old?.number === host.node ? old.disk : undefined));
      else world.start(host);
    }
    if (disaster !== "restore" || (this.#backups.newest && this.#dice.chance(50))) return;
    judge.spawn(this.#backups.take(scene, this.#dice));
  }

  /** Ends the era. Undefined if nothing could be saved: then the disaster doesn't happen. */
  async strike(scene: Scene, disaster: Disaster): Promise<Sequel | undefined> {
    const { world, judge, faults } = scene;
    const source = disaster === "restore" ? await this.#restore(scene) : await this.#recover(scene);
    if (source === undefined) return undefined;
    const { first, snapshot, entries, unconfirmed = 0, kept } = source;
    world.end();
    faults.set(disaster, 1);
    judge.uses("restore");
    judge.say(undefined, `fault: ${disaster} on member${first}, which keeps entry ${kept.index}`);
    const disk = new SimDisk({ random: () => this.#random.fraction() });
    const chunks = snapshot && streamImage(source.disk, snapshot.name, ANY_CLUSTER);
    const state = {
      snapshot: snapshot && chunks && { meta: snapshot.meta, chunks },
      entries,
      unconfirmed,
      ...source.salvaged,
      floor: Math.floor(DATE_MS + scene.now) * 1000,
    };
    await foundCluster(disk, first, state, () => this.#random.word());
    const era = (world.origin?.era ?? 0) + 1;
    // The command has said that it is done, so that must survive a loss of power.
    return {
      era,
      hosts: world.hosts,
      first,
      disk: disk.crash({ keep: "none" }),
      diskPlan: world.diskPlan,
      last: scene,
      kept,
    };
  }

  async #restore({ world, judge, backups }: Scene): Promise<Source | undefined> {
    const backup = backups?.newest ?? this.#backups.newest;
    if (backup === undefined) return undefined;
    if (++backup.restores > 1) judge.situations.add("a backup is restored twice");
    this.#old = await survivorsOf(world.hosts, this.#dice);
    const { disk, stored: snapshot, truth } = backup;
    const check = "restore: exactly the state of the backup";
    const kept = { truth, index: snapshot.meta.index, check } as const;
    return { first: this.#dice.between(1, world.plan.members), disk, snapshot, entries: [], kept };
  }

  /** If those that are left are a majority, as in a cluster of one, it uses `--before`. */
  async #recover(scene: Scene): Promise<Source | undefined> {
    const { world, judge, truth } = scene;
    const dice = this.#dice;
    const all = await survivorsOf(world.hosts, dice);
    const most = Math.max(1, Math.floor(all.length / 2));
    const survivors = dice.some(all, dice.chance(80) ? most : 1);
    const [best, ...others] = newestFirst(survivors);
    if (best === undefined) return undefined;
    const isLeft = (id: number): boolean => survivors.some(({ nodeId }) => nodeId === id);
    const before = isMajority(best.members, isLeft)
      ? best.state.last.index - dice.between(0, 10)
      : Number.POSITIVE_INFINITY;
    const { snapshot, entries, unconfirmed, last } = readableState(best.examined, before);
    if (last.index === 0 || (Number.isFinite(before) && last.index < before - 1)) return undefined;
    const index = Math.min(committedIn(survivors, truth), before - 1);
    if (index < truth.index) judge.situations.add("a recovery loses committed entries");
    if (last.index > index)
      judge.situations.add("a recovery keeps entries that no member had applied");
    this.#old = all;
    const kept = { truth, index, check: "recover: keeps what a survivor had" } as const;
    const detail = (): string => `ends with entry ${last.index}, not ${index}`;
    judge.expect(kept.check, last.index >= index, undefined, detail);
    const confirmed = last.index - unconfirmed;
    const wasCommitted =
      unconfirmed === entries.length ||
      isCommitted({ index: confirmed, term: entries.termAt(confirmed) ?? 0 }, best, all, truth);
    const taken = (): string => `takes entry ${confirmed} for committed`;
    judge.expect("kv.watch: a lost revision ends as compacted", wasCommitted, undefined, taken);
    const damage = { dice: new Dice(this.#random.fork(`damage ${scene.now}`)), before };
    const salvaged = snapshot?.table && (await salvagedFrom(scene, [best, ...others], damage));
    return { first: best.number, disk: best.disk, snapshot, entries, unconfirmed, kept, salvaged };
  }

  /** Sometimes the old member is started first, by mistake. */
  async #add(scene: Scene, host: Host, old: SimDisk | undefined): Promise<void> {
    const { world } = scene;
    await world.clock.sleep(this.#dice.between(0, 2000));
    for (const replica of leadersOf(world)) {
      const voters = new Set([...wantedVoters(replica.members), host.node]);
      changeMembers(world, replica, [...voters], []);
    }
    if (old !== undefined) await this.#runOld(scene, host, old);
    world.start(host);
  }

  async #runOld({ world, judge }: Scene, host: Host, disk: SimDisk): Promise<void> {
    let packets = 0;
    judge.say(undefined, `${host.name} starts with its old directory`);
    const end = world.startOld(host, disk, (network) => counting(network, () => packets++));
    const check = (): void => {
      const detail = (): string => `${host.name} has exchanged ${packets} packets`;
      judge.expect("members: an old one stays outside", packets === 0, undefined, detail);
    };
    for (let left = this.#dice.between(5, 30); left > 0; left--) {
      await world.clock.sleep(100);
      check();
    }
    end();
  }
}

/** Counts the packets that arrive, and those that leave on a connection. */
function counting(network: Network, count: () => void): Network {
  const start = network.start.bind(network);
  const send = network.send.bind(network);
  network.start = (receiver) => {
    const received = receiver.received.bind(receiver);
    receiver.received = (...packet) => {
      count();
      return received(...packet);
    };
    start(receiver);
  };
  network.send = (...packet) => {
    const isSent = send(...packet);
    if (isSent) count();
    return isSent;
  };
  return network;
}
