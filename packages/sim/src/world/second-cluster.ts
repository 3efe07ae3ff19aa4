/**
 * A server that is alone in its list founds a second cluster on an empty disk (identity-10). The
 * checks of the first cluster don't apply to that one, so it has a client and checks of its own.
 */

import type { NodeId, Raft } from "@holdfast/raft";
import { receiversOf } from "@holdfast/raft";
import {
  type Clock,
  IDENTITY_NAME,
  JOINING_NAME,
  type Machine,
  type Network,
  openReplica,
  type Replica,
  type ReplicaOptions,
  sleep,
} from "@holdfast/replica";
import type { SimDisk } from "@holdfast/virtual";
import { CheckFailed } from "../check-failed.ts";
import { latin } from "../clients/requests.ts";
import type { DiskChange } from "./disk-state.ts";

/** The parts of the world that the checks use. */
export interface SecondClusterHost {
  /** The place of the server. */
  readonly id: NodeId;
  /** The state of the running node with this id in the first cluster. */
  raftOf(id: NodeId): Raft | undefined;
  fail(error: CheckFailed): void;
}

/** Its snapshots have all commands as they are, so that the files show which ones are kept. */
function commandList(): Machine<unknown> {
  let chunks: Uint8Array[] = [];
  return {
    apply: (command) => void chunks.push(command.slice()),
    snapshot: () => [...chunks],
    restore: async (saved) => {
      chunks = [];
      for await (const chunk of saved) chunks.push(chunk.slice());
    },
  };
}

/** The longest pause between two calls in the virtual network, in ms. */
const CALL_GAP_MS = 1000;
/** What the network of the second cluster says about that, with the margin of the real one. */
const CALLED_WITHIN_MS = 1500;
const SAMPLE_MS = 20;

export class SecondCluster {
  readonly #host: SecondClusterHost;
  /** The commands that it has acknowledged, and that must still be on the disk. */
  #acknowledged: string[] = [];
  #proposed = 0;
  /** A process on this directory has been running for as long as a caller may need. */
  #hasListened = false;

  constructor(host: SecondClusterHost) {
    this.#host = host;
  }

  /** Call it at each start. Whether that start runs the second cluster, or joins the first. */
  startsOn(disk: SimDisk, changes: ReadonlySet<DiskChange>): boolean {
    const hasLeft = disk.has(JOINING_NAME) || disk.has(`${IDENTITY_NAME}.lost`);
    const isDamaged = [...changes].some((change) => change !== "loss of all");
    if (isDamaged || !(hasLeft || disk.has(IDENTITY_NAME))) this.#acknowledged = [];
    if (!disk.has(IDENTITY_NAME)) this.#hasListened = false;
    return !hasLeft;
  }

  /** Runs one process of it. Rejects like `openReplica`. */
  async run(options: ReplicaOptions<unknown>): Promise<void> {
    const { observe: _observe, probe: _probe, ...others } = options;
    let caller: NodeId | undefined;
    const network = this.#watched(options, (from) => {
      caller ??= from;
    });
    const quiet = { snapshotEveryEntries: 0, snapshotEveryBytes: 0 };
    const replica = await openReplica({ ...others, ...quiet, network, machine: commandList() });
    if (!this.#hasListened) {
      this.#fail("cluster: a founder serves before others could call", "it has opened");
    }
    while (replica.status().state === "running") {
      await this.#write(replica, caller, options.config.electionTimeoutMaxMs);
      await sleep(options.clock, options.config.heartbeatMs);
    }
  }

  /** The server has started as a node of the first cluster. */
  checkKept(disk: SimDisk): void {
    const acknowledged = this.#acknowledged.splice(0);
    if (acknowledged.length === 0) return;
    const files = disk.names().filter((name) => name.endsWith(".lost"));
    const kept = files.map((name) => latin(disk.bytesOf(name))).join();
    const missing = acknowledged.find((command) => !kept.includes(command));
    if (missing === undefined) return;
    this.#fail("durable: a write of a second cluster is not kept", `${missing} is in no file`);
  }

  /** `caller` is a member of the first cluster that has reached this process. */
  async #write(replica: Replica<unknown>, caller: NodeId | undefined, timeoutMs: number) {
    const command = `<second cluster ${++this.#proposed}>`;
    const bytes = Uint8Array.from(command, (letter) => letter.charCodeAt(0));
    const answer = await replica.propose(bytes, { timeoutMs }).catch(() => undefined);
    if (answer === undefined) return;
    this.#acknowledged.push(command);
    if (caller === undefined) return;
    this.#fail("cluster: two clusters accept writes", `${command} after node ${caller} has called`);
  }

  /** Reports each hello from a member of the first cluster that counts this server as another. */
  #watched({ network, clock }: ReplicaOptions<unknown>, called: (from: NodeId) => void): Network {
    const start = network.start.bind(network);
    network.start = (receiver) => {
      const greeted = receiver.greeted.bind(receiver);
      receiver.greeted = (hello, isHeard) => {
        const { id } = receiver.senderOf(hello);
        if (this.#isMemberFor(this.#host.raftOf(id))) called(id);
        return greeted(hello, isHeard);
      };
      start(receiver);
      this.#sample(clock, 0);
    };
    return Object.assign(network, { calledWithinMs: CALLED_WITHIN_MS });
  }

  /** The timers of a process don't fire while it is paused, or after a crash. */
  #sample(clock: Clock, ranMs: number): void {
    if (ranMs >= CALL_GAP_MS) this.#hasListened = true;
    else clock.setTimer(SAMPLE_MS, () => this.#sample(clock, ranMs + SAMPLE_MS));
  }

  #isMemberFor(raft: Raft | undefined): boolean {
    if (raft === undefined || raft.removedAt > raft.log.membersIndex) return false;
    const { members } = raft.log;
    const isHere = members.nodes.some(({ address }) => address === String(this.#host.id));
    return isHere && receiversOf(members).includes(raft.config.id);
  }

  #fail(check: string, message: string): void {
    this.#host.fail(new CheckFailed(check, message, this.#host.id));
  }
}
