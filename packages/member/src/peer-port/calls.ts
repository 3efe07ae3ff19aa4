/** The calls of operators and other members on the port for peers, and the access each needs. */

import { CallError, type OperatorRequest } from "@holdfast/library";
import type { NodeId } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import type { Restorer } from "../backups/restorer.ts";
import type { Discovery } from "../discovery/discovery.ts";
import type { PreferredLeader } from "../leadership/preferred-leader.ts";
import type { MemberChange } from "../membership/member-changes.ts";
import type { Membership } from "../membership/membership.ts";
import type { Meetings } from "../origin/meetings.ts";
import { valueNamesIn } from "../peers/other-copies.ts";
import type { MemberStore } from "../store/member-store.ts";

/** What only the host knows. A call whose answer it lacks is unknown. */
export interface HostAnswers {
  readonly status?: () => unknown;
  readonly roster?: (request: OperatorRequest) => unknown;
  /** For the live page and the command line. */
  readonly inspector?:
    | {
        look(after: string | undefined, isTrusted: boolean): Promise<unknown>;
        store(): Promise<unknown>;
        problems(): unknown;
        scheduleList(query: OperatorRequest): unknown;
        lockAges(prefix: string): unknown;
        machine(): unknown;
        state(request: OperatorRequest): unknown;
        names(request: OperatorRequest): unknown;
        keys(key: Uint8Array, rangeEnd: Uint8Array, hidesLocks: boolean): Promise<unknown>;
        history(key: Uint8Array): unknown;
      }
    | undefined;
}

interface CallContext extends HostAnswers {
  readonly replica: Replica<unknown>;
  readonly meetings: Meetings | undefined;
  readonly membership: Membership;
  /** A bare node has none. */
  readonly preferred: Pick<PreferredLeader, "answer" | "reports"> | undefined;
  /** A member with a list has none. */
  readonly discovery: Discovery | undefined;
  /** A member without the option `backup` has none. */
  readonly restorer: Restorer | undefined;
  /** A bare node has none. */
  readonly store: Pick<MemberStore, "local" | "renewals"> | undefined;
  /** The caller has a certificate, or is on this machine. */
  readonly isTrusted: boolean;
  /** Throws once the caller is no longer served, which the member may learn while it waits. */
  readonly check: (() => void) | undefined;
}

interface OperatorCall {
  /**
   * - `anyone`: also while auth is enabled.
   * - `root`: while auth is enabled, only members and users with the role root.
   * - `data`: like `root`, only for a trusted caller, and not while the state is quarantined.
   */
  readonly access: "anyone" | "root" | "data";
  /**
   * Only a leader can confirm the answer, so a member that has none sends the caller to another
   * member. All other calls go on: they are about this member, or say themselves what has changed.
   */
  readonly needsLeader?: true;
  /** Returns a value of the codec, or a stream of them. */
  answer(request: OperatorRequest, context: CallContext): unknown;
}

const CALLS: Readonly<Record<string, OperatorCall>> = {
  // The list of members is open in etcd's API, too.
  members: { access: "anyone", answer: (_, { membership }) => membership.list() },
  roster: { access: "anyone", answer: (request, { roster }) => (roster ?? unknown)(request) },
  // A replica that has yet to join has no credentials.
  who: {
    access: "anyone",
    answer: (request, { discovery }) => discovery?.who() ?? unknown(request),
  },
  // Another cluster has no credentials either.
  claim: { access: "anyone", answer: (request, { meetings }) => meetings?.claimFor(request) },
  writes: {
    access: "anyone",
    answer: (request, { meetings, replica }) => meetings?.hasWritesAfter(request, replica),
  },
  // The request has its own proof that a member has sent it, also while auth is disabled.
  "give-way": {
    access: "anyone",
    answer: (request, { meetings }) => meetings?.restored?.follow(request),
  },
  init: {
    access: "root",
    answer: (request, { discovery }) => discovery?.init() ?? unknown(request),
  },
  // Only an empty directory answers, and that has no auth.
  backups: { access: "root", answer: (request, { restorer }) => restorer?.offer(request) ?? null },
  status: { access: "root", answer: (request, { status }) => status?.() ?? unknown(request) },
  look: {
    access: "root",
    answer(request, { inspector, isTrusted }) {
      const after = typeof request["after"] === "string" ? request["after"] : undefined;
      return inspector?.look(after, isTrusted) ?? unknown(request);
    },
  },
  snapshot: { access: "data", needsLeader: true, answer: (_, { replica }) => replica.backup() },
  store: {
    access: "data",
    answer: (request, { inspector }) => inspector?.store() ?? unknown(request),
  },
  machine: {
    access: "data",
    answer: (request, { inspector }) => inspector?.machine() ?? unknown(request),
  },
  state: {
    access: "data",
    answer: (request, { inspector }) => inspector?.state(request) ?? unknown(request),
  },
  // A client may call the commands and queries, too.
  names: {
    access: "root",
    answer: (request, { inspector }) => inspector?.names(request) ?? unknown(request),
  },
  // These three don't need the stricter `data`, as any client may list locks and schedules.
  problems: {
    access: "root",
    answer: (request, { inspector }) => inspector?.problems() ?? unknown(request),
  },
  schedules: {
    access: "root",
    answer: (request, { inspector }) => inspector?.scheduleList(request) ?? unknown(request),
  },
  "lock-ages": {
    access: "root",
    answer: (request, { inspector }) =>
      inspector?.lockAges(String(request["prefix"])) ?? unknown(request),
  },
  // A client may list keys, too.
  keys: {
    access: "root",
    answer(request, { inspector }) {
      const { key, rangeEnd, hidesLocks } = request;
      const isRange = key instanceof Uint8Array && rangeEnd instanceof Uint8Array;
      return inspector && isRange
        ? inspector.keys(key, rangeEnd, hidesLocks === true)
        : unknown(request);
    },
  },
  // A client may read values, too. The caller knows their checksums, so a wrong one does no harm.
  values: {
    access: "root",
    answer(request, { store }) {
      const names = valueNamesIn(request["values"]);
      return store && names ? store.local.reads.valuesFor(names) : unknown(request);
    },
  },
  // A client may renew leases, too.
  renew: {
    access: "root",
    answer(request, { store }) {
      const { requests } = request;
      return store && Array.isArray(requests) ? store.renewals.answer(requests) : unknown(request);
    },
  },
  history: {
    access: "data",
    answer(request, { inspector }) {
      const { key } = request;
      return inspector && key instanceof Uint8Array ? inspector.history(key) : unknown(request);
    },
  },
  "plan-members": {
    access: "root",
    answer: ({ change }, { membership }) => membership.dryRun(change as never),
  },
  "change-members": {
    access: "root",
    async answer({ change }, { membership, check }) {
      await membership.change(change as MemberChange, { check });
      return membership.list();
    },
  },
  priority: {
    access: "root",
    async answer({ id, priority }, { membership, check }) {
      await membership.setPriority(id as NodeId, priority, check);
      return membership.list();
    },
  },
  candidacy: {
    access: "root",
    answer: (request, { preferred, discovery }) =>
      preferred ? { ...preferred.answer(request), ...discovery?.votes?.report } : unknown(request),
  },
  space: {
    access: "root",
    answer: (request, { preferred }) => preferred?.reports.answer(request) ?? unknown(request),
  },
  closing: {
    access: "root",
    answer: (request, { discovery }) =>
      discovery?.votes?.answerClosing(request) ?? unknown(request),
  },
  adopt: {
    access: "root",
    answer: ({ id }, { membership, check }) => membership.adopt(id as NodeId, undefined, check),
  },
  "adopt-file": {
    access: "root",
    answer: ({ id, file }, { membership, check }) =>
      membership.adopt(id as NodeId, String(file), check),
  },
};

const UNKNOWN: OperatorCall = { access: "root", answer: unknown };

/** The request comes from the network, and may be any value. */
export function operatorCall(request: OperatorRequest | undefined): OperatorCall {
  const name = request?.call;
  return (typeof name === "string" && Object.hasOwn(CALLS, name) && CALLS[name]) || UNKNOWN;
}

function unknown({ call }: OperatorRequest): never {
  throw new CallError("CALL_REFUSED", `Unknown request: ${call}`, { reason: "unknown-call" });
}
