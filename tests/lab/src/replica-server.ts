/**
 * The production code as a server of the course: `openReplica` on a simulated disk and the course's
 * network.
 */

import { type NodeId, narrate, type Raft } from "@holdfast/raft";
import { type Founding, type Machine, openReplica, type Replica } from "@holdfast/replica";
import { Random, SimDisk } from "@holdfast/virtual";
import type {
  Consumer,
  CourseServer,
  CourseStore,
  Launch,
  ServerFactory,
} from "./course-server.ts";
import { packetFacts } from "./packet-facts.ts";
import type { Subject } from "./play.ts";
import { courseConfig, SEGMENT_BYTES, SNAPSHOT_CHUNK_BYTES, SYNC_MS_MAX } from "./timing.ts";

/** Servers of different runs never meet, so all clusters may have the same ids. */
function foundedBy(servers: readonly NodeId[]): Founding {
  return { clusterId: 6824, founders: servers.map((id) => ({ id, storeId: id, address: "" })) };
}

/** A disk that loses unsynced data in a power loss. */
class PowerStore implements CourseStore {
  readonly disk: SimDisk;

  constructor(disk: SimDisk) {
    this.disk = disk;
  }

  cut(): CourseStore {
    return new PowerStore(this.disk.crash({ keep: "none" }));
  }
}

const factory: ServerFactory = {
  newStore(_id, seed, clock) {
    const random = new Random(seed);
    return new PowerStore(
      new SimDisk({
        random: () => random.fraction(),
        clock,
        syncMs: () => random.fraction() * SYNC_MS_MAX,
      }),
    );
  },

  async launch(launch: Launch): Promise<CourseServer> {
    const { id, servers, store, port, clock, random, print, onFailure, consumer } = launch;
    if (!(store instanceof PowerStore)) throw new TypeError("Not a disk of these servers");
    const life: Life = { replica: undefined, onFailure };
    let raft: Raft | undefined;
    const draws = new Random(random);
    life.replica = await openReplica({
      config: courseConfig(id, servers),
      founding: foundedBy(servers),
      disk: store.disk,
      network: port,
      clock,
      machine: courseMachine(consumer, life),
      random: () => draws.word(),
      segmentBytes: SEGMENT_BYTES,
      preallocate: false,
      snapshotChunkBytes: SNAPSHOT_CHUNK_BYTES,
      snapshotEveryEntries: 0,
      snapshotEveryBytes: 0,
      // The course checks the size of the log, and never damages a snapshot.
      snapshotsKept: 1,
      observe: (event) => print(narrate(event)),
      onFailure,
      // The course asks for the term all the time, which is all that it needs of the status.
      probe: {
        opened: (opened) => {
          raft = opened;
        },
      },
    });
    if (raft === undefined) throw new TypeError("The replica has no core");
    return courseServer(life.replica, raft, onFailure);
  },
};

/** The production code. */
export const replicas: Subject = { factory, facts: packetFacts };

interface Life {
  replica: Replica<void> | undefined;
  readonly onFailure: (error: Error) => void;
}

/**
 * `apply` returns when the harness has read the entry, like the course's unbuffered channel.
 * Snapshots from a peer are always accepted. The course lets the service decide, but it would
 * accept every newer one, and the replica never offers an older one.
 */
function courseMachine(consumer: Consumer, life: Life): Machine<void> {
  return {
    apply(command, { index }): void {
      const snapshot = consumer.command(index, command);
      if (snapshot === undefined || life.replica === undefined) return;
      // Called during the delivery, as by the course's service, so the result can't be awaited
      // here.
      life.replica.compact(index, [snapshot]).catch(life.onFailure);
    },
    // Never called, because the service takes its own snapshots.
    snapshot: () => [],
    async restore(chunks, { index }): Promise<void> {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      consumer.snapshot(index, Buffer.concat(parts));
    },
  };
}

function courseServer(
  replica: Replica<void>,
  raft: Raft,
  onFailure: (error: Error) => void,
): CourseServer {
  return {
    start(command) {
      const result = replica.append(command);
      if (!result.ok) return { index: -1, term: raft.term, isLeader: false };
      return { index: result.first, term: result.term, isLeader: true };
    },
    state: () => ({ term: raft.term, isLeader: raft.role.kind === "leader" }),
    logBytes: () => replica.status().walBytes,
    kill() {
      replica.close({ graceMs: 0 }).catch(onFailure);
    },
  };
}
