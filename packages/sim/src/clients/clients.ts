/** Simulated clients: each sends one operation after the other. */

import type { Entry, Index, NodeId } from "@holdfast/raft";
import type { Random } from "@holdfast/virtual";
import { CheckFailed, thrownText } from "../check-failed.ts";
import type { Load } from "../plan/settings.ts";
import { type Behavior, drawBehavior, drawPauseMs } from "./behavior.ts";
import type { Answer, Cluster, Look } from "./cluster.ts";
import { patiently, Requests } from "./requests.ts";

/** One request of a client. */
export interface Operation {
  readonly command: Uint8Array;
  /** Given if the client reads the state instead of proposing `command` (thesis §6.4). */
  readonly look?: Look;
  /** Called once, with the answer that the client got. */
  ended(answer: Answer): void;
  /** As `put(k3, 17) -> ?`; with the result once there is an answer. */
  describe(answer?: Answer): string;
}

/** Generates operations, and checks their answers. */
export interface Workload {
  /** The next operation of this client. Must use no randomness except `random`. May throw. */
  next(random: Random, client: number): Operation;
  /**
   * What must still happen without any new command, such as the end of a lease. A run goes on until
   * this is undefined.
   */
  pending?(): string | undefined;
  /** Called after a run without failures. Throws if the answers are wrong. */
  check(): void;
}

/** Called with each operation and its answer. */
export interface ClientEvents {
  called(operation: number, client: number, node: NodeId, text: string): void;
  returned(operation: number, outcome: Answer["kind"], text: string): void;
}

/** The run that the clients belong to. */
export interface ClientHost extends Cluster {
  readonly plan: { readonly load: Load };
  readonly random: Random;
  /** Ends the run with this failure. */
  fail(error: CheckFailed): void;
}

interface Client {
  readonly name: number;
  readonly behavior: Behavior;
  readonly random: Random;
  /** Only for drawing commands, so that the workload doesn't affect anything else. */
  readonly commands: Random;
}

/** Pause before the next try if all nodes are down. */
const RETRY_MS = 8;

export class Clients {
  /** Operations so far, by outcome. */
  readonly operations: Record<Answer["kind"], number> = { ok: 0, failed: 0, unknown: 0 };
  readonly #host: ClientHost;
  readonly #workload: Workload;
  readonly #events: ClientEvents | undefined;
  readonly #random: Random;
  readonly #requests = new Requests();
  readonly #last: Client;
  #asked = 0;
  #waiting = 0;
  #isStopping = false;
  #stopped: (() => void) | undefined;

  constructor(host: ClientHost, workload: Workload, events?: ClientEvents) {
    this.#host = host;
    this.#workload = workload;
    this.#events = events;
    this.#random = host.random.fork("load");
    this.#last = this.#client(host.plan.load.clients + 1, "last client");
  }

  start(): void {
    const { clients } = this.#host.plan.load;
    for (let name = 1; name <= clients; name++)
      void this.#work(this.#client(name, `client ${name}`));
  }

  /** Stops sending. Resolves when no operation is pending: each ends by its timeout. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return new Promise((resolve) => {
      this.#stopped = resolve;
      this.#noteEnd();
    });
  }

  /** Proposes one more operation on `node`, from a separate client. Reads get an entry, too. */
  askOnce(node: NodeId, timeoutMs: number): Promise<Answer> {
    return this.#ask(this.#last, node, timeoutMs, true);
  }

  /** What the workload still waits for. */
  pending(): string | undefined {
    return this.#workload.pending?.();
  }

  /** Compares all answers with the log. Throws `CheckFailed`. */
  check(committed: ReadonlyMap<Index, Entry>): void {
    this.#requests.check(committed);
    this.#workload.check();
  }

  #client(name: number, stream: string): Client {
    const random = this.#random.fork(stream);
    return { name, behavior: drawBehavior(random), random, commands: random.fork("commands") };
  }

  async #work(client: Client): Promise<void> {
    const { load } = this.#host.plan;
    const { behavior, random } = client;
    for (;;) {
      await sleep(this.#host, drawPauseMs(random, behavior.isBursty, load.thinkMs));
      if (this.#isStopping) return;
      const node = this.#pickNode(client);
      if (node === 0) {
        await sleep(this.#host, RETRY_MS);
        continue;
      }
      this.#waiting++;
      await this.#ask(client, node, load.timeoutMs);
      this.#waiting--;
      this.#noteEnd();
    }
  }

  /** 0 if all are down. Always draws two values. */
  #pickNode({ random, behavior }: Client): NodeId {
    const cluster = this.#host;
    const wantsLeader = random.below(1000) < behavior.leaderBias;
    const first = random.below(cluster.nodes);
    const leader = wantsLeader ? cluster.leader() : 0;
    if (leader !== 0 && cluster.isUp(leader)) return leader;
    for (let i = 0; i < cluster.nodes; i++) {
      const node = ((first + i) % cluster.nodes) + 1;
      if (cluster.isUp(node)) return node;
    }
    return 0;
  }

  async #ask(
    { name, commands }: Client,
    node: NodeId,
    timeoutMs: number,
    needsEntry = false,
  ): Promise<Answer> {
    let operation: Operation;
    try {
      operation = this.#workload.next(commands, name);
    } catch (error) {
      this.#host.fail(new CheckFailed("workload: threw", thrownText(error)));
      return { kind: "unknown" };
    }
    const id = this.#asked++;
    this.#events?.called(id, name, node, operation.describe());
    const { command, look } = operation;
    const answer = await (look === undefined || needsEntry
      ? this.#requests.send(this.#host, node, command, timeoutMs)
      : patiently(this.#host, timeoutMs, this.#host.read(node, look, timeoutMs)));
    this.operations[answer.kind]++;
    operation.ended(answer);
    this.#events?.returned(id, answer.kind, operation.describe(answer));
    return answer;
  }

  #noteEnd(): void {
    if (this.#waiting === 0) this.#stopped?.();
  }
}

function sleep({ scheduler }: Cluster, ms: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(ms, resolve));
}
