/** Checks one server after every step, and every packet that it sends. */

import {
  assert,
  type Before,
  checkShape,
  checkState,
  checkStep,
  InvariantError,
  isVoter,
  type NodeId,
  type Raft,
  type RaftEvent,
  remember,
} from "@holdfast/raft";
import { isMessage, type Packet, type Probe } from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { CheckFailed } from "../check-failed.ts";
import { type DurableLog, LACKS_SNAPSHOT } from "../checks/durable-log.ts";
import { FallbackLog } from "../checks/fallback-log.ts";
import { Stickiness } from "../checks/stickiness.ts";
import { type CrashTrigger, fireOne } from "../faults/crash-trigger.ts";
import type { Knobs } from "../plan/settings.ts";
import type { DiskChange } from "./disk-state.ts";
import type { Life } from "./life.ts";
import type { Watch } from "./watch.ts";

/** The parts of a server that are checked. */
export interface WatchedServer {
  readonly id: NodeId;
  readonly knobs: Knobs;
  readonly disk: SimDisk;
  readonly durable: DurableLog;
  readonly diskChanges: ReadonlySet<DiskChange>;
  readonly triggers: Set<CrashTrigger>;
  readonly hasOlderCopy: boolean;
  /** Its process takes part with this id. */
  hasId(id: NodeId): void;
  /** The server has started from its disk as it is. */
  acceptDisk(): void;
  /** The server has lost its data, and has started as a new node. */
  beginAnew(): void;
}

const REFUSES = "server: refuses a message from another server";

export class ServerWatch {
  readonly #server: WatchedServer;
  readonly #watch: Watch;
  /** What was durable at the last crash. The next process that reads the disk must find it. */
  #survivors: DurableLog | undefined;

  constructor(server: WatchedServer, watch: Watch) {
    this.#server = server;
    this.#watch = watch;
  }

  /** The process has ended. */
  ended(): void {
    this.#survivors ??= this.#server.durable;
  }

  happened(event: RaftEvent, life: Life): void {
    const { raft } = life;
    if (raft === undefined || !life.process.isAlive) return;
    this.#watch.guard(this.#server.id, () => {
      this.#watch.happened(raft, event);
      // Packets damaged on the way don't get here: the checksum of their frame stops them. So the
      // message is as another server sent it, and refusing it means that one of the two is wrong.
      if (event.kind === "refused-message") throw new CheckFailed(REFUSES, event.why);
    });
  }

  probe(life: Life): Probe {
    const watch = this.#watch;
    const { id } = this.#server;
    const stickiness = new Stickiness();
    const fallback = new FallbackLog();
    let before: Before | undefined;
    return {
      opened: (raft) => {
        life.raft = raft;
        this.#server.hasId(raft.config.id);
        watch.guard(id, () => {
          this.#recovered(raft);
          if (raft.applied > 0) watch.reached(id, raft.applied, life.machine);
          checkState(raft);
        });
      },
      stepping: () => {
        if (life.raft !== undefined) before = remember(life.raft);
      },
      stepped: (input) => {
        const { raft } = life;
        if (raft === undefined || before === undefined) return;
        if (input.kind === "founded") this.#server.hasId(raft.config.id);
        const earlier = before;
        watch.guard(id, () => {
          checkStep(earlier, raft);
          checkShape(raft);
          stickiness.stepped(input, raft, earlier.term);
          const { knobs, disk, durable } = this.#server;
          // A full disk gives up the older snapshot (space-2).
          const isExcused = (): boolean => watch.excuses("full-disk", disk.failures > 0);
          if (knobs.snapshotsKept !== 1 && life.process.isAlive) fallback.check(durable, isExcused);
        });
      },
      sending: (packet) => {
        if (life.process.isAlive) watch.guard(id, () => this.#sending(packet, life));
      },
      applied: (entry) => {
        const { raft, machine, given } = life;
        if (raft === undefined || !life.process.isAlive) return;
        watch.guard(id, () => {
          const command = given?.index === entry.index ? given.command : undefined;
          watch.applied(entry, raft.term);
          // A machine that keeps its state was given the earlier ones in another process.
          if (entry.index > life.machineHas) watch.given.applied(entry, command);
          watch.reached(id, entry.index, machine);
        });
      },
      restored: ({ index }) => watch.reached(id, index, life.machine),
      writing: (write) => fallback.writing(write),
      snapshotTaken: (index) => fallback.snapshotTaken(index),
    };
  }

  /**
   * Everything durable must have survived; a node that finds damage must become a new one
   * (fault:bit-rot, H9). The only exception is a snapshot that the plan damaged or made unreadable,
   * if the log has everything.
   */
  #recovered(raft: Raft): void {
    const { diskChanges, disk } = this.#server;
    assert(!diskChanges.has("copy"), "server: starts with the directory of another node");
    const isNew = raft.log.lastIndex === 0 && !isVoter(raft.log.members, raft.config.id);
    if (isNew && diskChanges.size > 0) {
      this.#survivors = undefined;
      this.#server.beginAnew();
      return;
    }
    const missing = this.#survivors?.missingIn(raft);
    // Its peers must reject it before it sends anything.
    if (missing !== undefined && this.#server.hasOlderCopy) return;
    const lacks = diskChanges.has("damage of snapshot") || diskChanges.has("loss of snapshot");
    const isExcused =
      missing === LACKS_SNAPSHOT &&
      this.#watch.excuses("damaged-snapshot", lacks || disk.failures > 0);
    if (missing !== undefined && !isExcused) throw new InvariantError(missing);
    this.#survivors = undefined;
    this.#server.acceptDisk();
  }

  #sending(packet: Packet, life: Life): void {
    const { triggers } = this.#server;
    if (triggers.size > 0) {
      // Crash right after the packet has left.
      this.#watch.soon(() => {
        if (life.process.isAlive) fireOne(triggers, { on: "send", message: packet.kind });
      });
    }
    if (isMessage(packet)) this.#watch.sent(packet, this.#server.durable);
  }
}
