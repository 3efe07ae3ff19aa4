/** Members with priorities and with ports for peers, whose calls bypass the network. */

import assert from "node:assert/strict";
import { CallError, type OperatorRequest } from "@holdfast/library";
import { PeerPort } from "../src/peer-port/peer-port.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

export const IDS: number[] = [1, 2, 3];

type Started = Awaited<ReturnType<MemberScene["start"]>>;

export class Ranked {
  readonly stage: MemberScene;
  readonly running: Map<number, Started> = new Map();
  /** How long a call takes. */
  callMs = 1;
  /** When each member last answered a call. */
  readonly answeredAt: Map<number, number> = new Map();
  readonly #ports = new Map<number, PeerPort>();

  constructor(stage: MemberScene) {
    this.stage = stage;
  }

  get leader(): number | undefined {
    return [...this.running].find(([, one]) => one.replica.status().role === "leader")?.[0];
  }

  get term(): number {
    return Math.max(...Array.from(this.running.values(), ({ replica }) => replica.term));
  }

  at(id: number): { member: Started; peerPort: PeerPort; members: Started["port"]["membership"] } {
    const [member, peerPort] = [this.running.get(id), this.#ports.get(id)];
    assert(member !== undefined && peerPort !== undefined, `member ${id} doesn't run`);
    return { member, peerPort, members: member.port.membership };
  }

  async start(id: number): Promise<void> {
    this.stage.peers.set(id, { random: () => 1, hash: String, call: this.#call.bind(this) });
    const member = await this.stage.start(id);
    const port = new PeerPort({
      ...{ replica: member.replica, clock: this.stage.clock, administration: member.port },
      member: member.port,
      answers: { status: () => ({ trouble: member.replica.status().trouble }) },
    });
    this.running.set(id, member);
    this.#ports.set(id, port);
  }

  async crash(id: number): Promise<void> {
    this.running.get(id)?.port.preferred?.close();
    this.#ports.get(id)?.close();
    this.#ports.delete(id);
    this.running.delete(id);
    await this.stage.crash(id);
  }

  /** Resolves with the ms until this member leads. */
  async untilLeads(id: number, limitMs = 60_000): Promise<number> {
    const { clock } = this.stage;
    const from = clock.now();
    while (this.leader !== id) {
      assert(clock.now() - from < limitMs, `${this.leader} leads, and not ${id}`);
      await clock.sleep(10);
    }
    return clock.now() - from;
  }

  async #call(address: string, request: OperatorRequest): Promise<unknown> {
    await this.stage.clock.sleep(this.callMs);
    const id = Number(address);
    this.answeredAt.set(id, this.stage.clock.now());
    if (!this.#ports.has(id)) throw new CallError("NOT_REACHED", "refused", { reason: "unsent" });
    return await this.at(id).peerPort.operate(request, true);
  }
}

export function withPriorities(
  priorities: readonly number[],
  scene: (cluster: Ranked, stage: MemberScene) => Promise<void>,
): Promise<void> {
  return withMembers(async (stage) => {
    const cluster = new Ranked(stage);
    stage.options = { addresses: { 1: "1", 2: "2", 3: "3" } };
    for (const id of IDS) {
      stage.priorities.set(id, priorities[id - 1] ?? 1);
      await cluster.start(id);
    }
    await stage.clock.sleep(3000);
    await scene(cluster, stage);
  });
}
