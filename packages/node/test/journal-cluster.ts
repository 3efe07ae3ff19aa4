/** Three real nodes with a replicated journal, connected by paths with faults. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId, RaftEvent } from "@holdfast/raft";
import type { Random } from "@holdfast/virtual";
import type { TimingOptions } from "holdfast/replica";
import { Paths } from "./paths.ts";
import { openPlain, type PlainNode, plainMachine } from "./plain-node.ts";

/** The result of a command is its line number, from 1. */
const journal = plainMachine({
  initial: (): string[] => [],
  apply: (lines: string[], line: string) => ({ state: lines, result: lines.push(line) }),
});
export type Journal = PlainNode<string, number, string[]>;

const TIMING = { electionTimeoutMs: 150, electionTimeoutMaxMs: 300, heartbeatMs: 40 };
const NO_LOG = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

export class JournalCluster implements AsyncDisposable {
  readonly ids: readonly NodeId[] = [1, 2, 3];
  readonly paths: Paths;
  /** Gets the events of all nodes. */
  observe: ((id: NodeId, event: RaftEvent) => void) | undefined;
  readonly #dir: string;
  readonly #timing: TimingOptions;
  readonly #nodes = new Map<NodeId, Journal>();

  private constructor(paths: Paths, dir: string, timing: TimingOptions) {
    this.paths = paths;
    this.#dir = dir;
    this.#timing = timing;
  }

  static async open(random: Random, timing: TimingOptions = TIMING): Promise<JournalCluster> {
    const paths = await Paths.open([1, 2, 3], random);
    const dir = await mkdtemp(join(tmpdir(), "holdfast-paths-"));
    const cluster = new JournalCluster(paths, dir, timing);
    await Promise.all(cluster.ids.map((id) => cluster.start(id)));
    return cluster;
  }

  node(id: NodeId): Journal {
    const node = this.#nodes.get(id);
    assert.ok(node !== undefined);
    return node;
  }

  async start(id: NodeId): Promise<void> {
    const node = await openPlain({
      id,
      dir: join(this.#dir, `${id}`),
      listen: "127.0.0.1:0",
      peers: { ...this.paths.peersOf(id), [id]: "127.0.0.1:0" },
      machine: journal,
      timing: this.#timing,
      log: NO_LOG,
      // The faulty paths read the lane in each handshake.
      secret: "none",
      observe: (event) => this.observe?.(id, event),
    });
    this.#nodes.set(id, node);
    this.paths.connectTo(id, node.status().address);
  }

  /** Returns the journal of each node, once all have the same length. */
  async journals(): Promise<readonly (readonly string[])[]> {
    for (;;) {
      const journals = this.ids.map((id) => this.node(id).peek((lines) => [...lines]));
      if (new Set(journals.map(({ length }) => length)).size === 1) return journals;
      await sleep(20);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#nodes.values(), (node) => node.close()));
    await this.paths.close();
    await rm(this.#dir, { recursive: true, force: true });
  }
}
