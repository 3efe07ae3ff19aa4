/**
 * A library that exports what Holdfast returns. Its declaration file must spell out these types
 * with nothing but the package's entry points.
 */

import {
  type Client,
  type ClusterWorker,
  type Member,
  type NodeStatus,
  machine,
  NotDone,
  nextVersion,
  share,
} from "holdfast";
import type { HoldfastNode } from "holdfast/replica";

export const ofMember = (member: Member) => [member.events(), member.status()] as const;
export const ofClient = (client: Client) => [client.events(), client.status()] as const;
export const ofNode = (node: HoldfastNode<unknown>) => [node.events(), node.status()] as const;
export const conditionsOf = (member: Member) => member.status().conditions?.[0];
export const caught = (error: unknown) => error instanceof NotDone && { error, why: error.reason };

export async function ofWorker() {
  const worker = await share({ dir: "data" });
  for await (const event of worker.events()) return { worker, event, host: worker.status().host };
}

export const named: Promise<ClusterWorker> = share({ dir: "data" });
export const ofNamed = (worker: ClusterWorker) => [worker.status().host, worker.metrics()] as const;

export const byCode: Record<NonNullable<NodeStatus["conditions"]>[number]["code"], number> = {};
export const mock = (status: NodeStatus): Pick<Member, "status"> => ({ status: () => status });

export const seats = machine({
  state: () => new Set<string>(),
  commands: {
    hold: (_held, seat: string, at) => at.schedule(seat, { afterMs: 1, command: "free", input: seat }),
    free: (held: Set<string>, seat: string) => held.delete(seat),
  },
});
export const stamped = nextVersion(seats, { commands: { stamp: (_held, _none, at) => at.date } });
