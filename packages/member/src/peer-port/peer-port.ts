/** What a node offers on its port for peers: to operators, and to clients if it runs a member. */

import { CallError, type Line, type OperatorRequest } from "@holdfast/library";
import { NO_NODE } from "@holdfast/raft";
import type { Clock, Replica } from "@holdfast/replica";
import type { Administration } from "../administration.ts";
import { addressFlaw, isHidden } from "../basics/address.ts";
import type { Member } from "../create-member.ts";
import type { Certificate } from "../peers/client-guard.ts";
import { type HostAnswers, operatorCall } from "./calls.ts";
import type { ClientHost } from "./client-host.ts";
import { ClientService } from "./client-service.ts";

export interface PeerPortParts {
  readonly clock: Clock;
  readonly administration: Administration;
  readonly replica: Replica<unknown>;
  /** A bare node has none, and sends clients to other nodes. */
  readonly member?: Member | undefined;
  /** Of a bare node. A member has its own. */
  readonly meetings?: Member["meetings"];
  readonly answers?: HostAnswers;
}

/** What the host knows about the other end of a connection. */
export interface Remote {
  readonly isOnThisMachine: boolean;
  /** Undefined if the caller has shown neither the secret nor a certificate. */
  readonly certificate?: Certificate | undefined;
}

const UNTRUSTED =
  "Without a secret or TLS, a member gives its data only to programs on its machine: run the command there";

export class PeerPort implements ClientHost {
  readonly cluster: Member | undefined;
  readonly #administration: Administration;
  readonly #replica: Replica<unknown>;
  readonly #answers: HostAnswers | undefined;
  readonly #meetings: Member["meetings"];
  readonly #clients: ClientService;

  constructor({ replica, member, administration, answers, clock, meetings }: PeerPortParts) {
    this.#meetings = member?.meetings ?? meetings;
    this.#replica = replica;
    this.#answers = answers;
    this.cluster = member;
    this.#administration = administration;
    this.#clients = new ClientService(this, clock);
  }

  /** See `ClientService.serve`. */
  serve(line: Line, { isOnThisMachine, certificate }: Remote): ReturnType<ClientService["serve"]> {
    const isTrusted = isOnThisMachine || certificate !== undefined;
    const whyRefused = this.#administration.guard.guardOf(certificate);
    return this.#clients.serve(line, isTrusted, (request) =>
      operatorCall(request).access === "anyone" ? undefined : whyRefused(request),
    );
  }

  close(): void {
    this.#clients.close();
  }

  /** Clients and operators that are connected. */
  get size(): number {
    return this.#clients.size;
  }

  get clusterId(): number {
    return this.#replica.status().clusterId;
  }

  get originId(): number | undefined {
    return this.#replica.origin?.clusterId;
  }

  get members(): readonly string[] {
    const addresses = this.#replica.members.nodes.map(({ address }) => address);
    return addresses.filter((address) => !isHidden(address));
  }

  get isLed(): boolean {
    return this.#replica.status().leader !== NO_NODE;
  }

  get isFull(): boolean {
    const { isDiskFull, role } = this.#replica.coreStatus();
    return isDiskFull && role !== "leader";
  }

  get progress(): ClientHost["progress"] {
    const { role, applied } = this.#replica.coreStatus();
    return role === "leader" ? undefined : { applied, leaderCommit: this.#replica.leaderCommit };
  }

  get isRemoved(): boolean {
    return this.#replica.standing.isRemoved;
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
    const call = operatorCall(request);
    // Members name whom they call: another one may have taken the address.
    const to = request?.["to"];
    if (to !== undefined && to !== this.#replica.status().id) {
      throw new CallError("CALL_REFUSED", "Another member answers at that address");
    }
    if (call.access === "data") {
      // Over plain TCP, everybody who reaches the port could read all data.
      const why = isTrusted ? this.#whyNoData(request.call) : UNTRUSTED;
      if (why !== undefined) throw new CallError("CALL_REFUSED", why);
    }
    const { membership, preferred } = this.#administration;
    const context = {
      replica: this.#replica,
      meetings: this.#meetings,
      membership,
      isTrusted,
      check,
    };
    const { discovery, restorer } = this.cluster ?? {};
    const parts = { preferred, discovery, restorer, store: this.cluster?.store };
    return await call.answer(request, { ...parts, ...context, ...this.#answers });
  }

  /** If no other member would answer either, the operator may look at what this one has. */
  #whyNoData(call: unknown): string | undefined {
    const { state, store } = this.cluster?.store.quarantine ?? {};
    return state?.isFinal === true && call !== "snapshot" ? store?.why : state?.why;
  }
}
