/** What a node offers to operators, and to clients if it has a declared machine. */

import { CallError, type OperatorRequest } from "@holdfast/cluster/internal";
import type {
  ClientHost,
  MemberChange,
  Membership,
  ServedCluster,
} from "@holdfast/member/internal";
import { NO_NODE } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import type { Roster } from "../member/roster.ts";
import { addressFlaw, isHidden } from "../network/address.ts";
import type { StatusSummary } from "../observing/status-summary.ts";

type HostReplica = Pick<Replica<unknown>, "backup" | "members" | "status">;

/** See `Inspector`. */
interface HostInspector {
  look(after: string | undefined, isTrusted: boolean): Promise<unknown>;
  store(): Promise<unknown>;
  history(key: Uint8Array): unknown;
}

const WITH_DATA: readonly string[] = ["snapshot", "store", "history"];
const UNTRUSTED =
  "Without TLS a node gives its data only to programs on its machine: run the command there";

export class NodeHost implements ClientHost {
  /** Until it is set, clients are sent to other members. */
  cluster: ServedCluster | undefined;
  /** For the live page. A bare node has none. */
  inspector: HostInspector | undefined;
  roster: Roster | undefined;
  readonly #replica: HostReplica;
  readonly #members: Membership;
  readonly #summary: () => StatusSummary;

  constructor(replica: HostReplica, members: Membership, summary: () => StatusSummary) {
    this.#replica = replica;
    this.#members = members;
    this.#summary = summary;
  }

  get clusterId(): number {
    return this.#replica.status().clusterId;
  }

  get members(): readonly string[] {
    const addresses = this.#replica.members.nodes.map(({ address }) => address);
    return addresses.filter((address) => !isHidden(address));
  }

  get isLed(): boolean {
    return this.#replica.status().leader !== NO_NODE;
  }

  get leader(): ClientHost["leader"] {
    const { id, leader } = this.#replica.status();
    if (leader === id) return true;
    const address = this.#replica.members.nodes.find((node) => node.id === leader)?.address;
    return address === undefined || isHidden(address) || addressFlaw(address) ? undefined : address;
  }

  async operate(
    request: OperatorRequest,
    isTrusted: boolean,
    check?: () => void,
  ): Promise<unknown> {
    const { call, after, key } = request;
    const { inspector } = this;
    // Without TLS, everybody who reaches the port could read all data.
    if (WITH_DATA.includes(call) && !isTrusted) throw new CallError("CALL_REFUSED", UNTRUSTED);
    const why = WITH_DATA.includes(call) ? this.cluster?.store.quarantine.state.why : undefined;
    if (why !== undefined) throw new CallError("CALL_REFUSED", why);
    if (call === "status") return this.#summary();
    if (call === "roster") return this.roster?.answer(request);
    if (call === "snapshot") return this.#replica.backup();
    if (call === "look" && inspector) {
      return await inspector.look(typeof after === "string" ? after : undefined, isTrusted);
    }
    if (call === "store" && inspector) return await inspector.store();
    if (call === "history" && inspector && key instanceof Uint8Array) return inspector.history(key);
    return await this.#answerAboutMembers(request, check);
  }

  async #answerAboutMembers(
    { call, change, id, file }: OperatorRequest,
    check?: () => void,
  ): Promise<unknown> {
    const members = this.#members;
    if (call === "members") return members.list();
    if (call === "adopt") return await members.adopt(id as number, undefined, check);
    if (call === "adopt-file") return await members.adopt(id as number, String(file), check);
    if (call === "plan-members") return members.plan(change as never);
    if (call !== "change-members")
      throw new CallError("CALL_REFUSED", `Unknown request: ${call}`, { reason: "unknown-call" });
    await members.change(change as MemberChange, { check });
    return members.list();
  }
}
