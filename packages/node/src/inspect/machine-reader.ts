/** Answers `holdfast state`, and lists the commands and queries for `holdfast do` and `ask`. */

import { CallError, malformed, type OperatorRequest } from "@holdfast/library";
import type { MemberCalls, MemberMachine } from "@holdfast/member";
import { numberOf } from "@holdfast/replica";
import { nextTurn } from "../system/timers.ts";
import { jsonChunks } from "./json-chunks.ts";
import { partAt } from "./state-path.ts";

export interface StateChunk {
  readonly text: string;
  /** Commands have run since the first chunk was read. */
  readonly hasChanged: boolean;
  /** Set during a dispute: the member whose state this is. Others have another one. */
  readonly disputedBy?: number;
}

/** `input` is `required` if the function declares a second parameter without a default. */
export type MachineNames = Readonly<
  Record<"commands" | "queries", readonly { name: string; hasValidator: boolean; input: string }[]>
>;

interface ReadMember {
  readonly calls: MemberCalls;
  readonly machine: MemberMachine;
}

/**
 * A reader that takes nothing for this long is dropped. Its iterator over a `Map` keeps every table
 * that the map has had since, so under writes it would hold more and more memory.
 */
const IDLE_MS_MAX = 120_000;
const IDLE = "The output wasn't read for two minutes: write it to a file, or name a smaller part";
const REPLACED = "The member has replaced its state meanwhile: try again";
const NO_MACHINE = "This member runs no state machine: for its keys, use holdfast get --prefix ''";

/** The names in the version that runs now. Rejects with `CallError` or `NotDone`. */
export function readNames(member: ReadMember, request: OperatorRequest): Promise<MachineNames> {
  return read(member, request, member.machine.agreement.quarantine.state, () => {
    const { commands, queries, inputs } = member.machine.application.current.version;
    const listed = (calls: typeof commands) =>
      [...calls]
        .sort(([one], [other]) => (one < other ? -1 : 1))
        .map(([name, call]) => ({
          name,
          hasValidator: inputs.has(name),
          input: call.length < 2 ? "optional" : "required",
        }));
    return { commands: listed(commands), queries: listed(queries) };
  });
}

/** Reads each chunk only when the last one has been taken. Throws `CallError` or `NotDone`. */
export async function* readState(
  member: ReadMember,
  request: OperatorRequest,
): AsyncGenerator<StateChunk, void> {
  const { machine, calls } = member;
  const steps = Array.isArray(request["path"]) ? request["path"] : malformed();
  // To end a dispute, an operator has to see the states.
  const isDisputed = machine.agreement.disputes.has("state");
  const barrier = isDisputed ? calls.barrier : machine.agreement.quarantine.state;
  const origin = isDisputed && { disputedBy: numberOf(calls.replica.status().id) };
  const { chunks, first, changes, state } = await read(member, request, barrier, () => {
    const { state } = machine.application;
    const chunks = jsonChunks(partAt(state, steps), request["isIndented"] === true);
    return { chunks, first: chunks.next(), changes: machine.changes, state: new WeakRef(state) };
  });
  let [next, hasChanged, isDropped] = [first, false, false];
  const drop = (): void => {
    isDropped = true;
    chunks.return("");
  };
  while (next.done !== true) {
    const timer = calls.clock.setTimer(IDLE_MS_MAX, drop);
    try {
      yield { text: next.value, hasChanged, ...origin };
    } finally {
      timer.cancel();
    }
    await nextTurn();
    if (isDropped) throw new CallError("CALL_REFUSED", IDLE);
    barrier.check();
    if (machine.application.state !== state.deref()) throw new CallError("CALL_REFUSED", REPLACED);
    hasChanged = machine.changes !== changes;
    next = calls.peek(() => chunks.next());
  }
  yield { text: next.value, hasChanged, ...origin };
}

/** A linearizable read, like that of a query. */
async function read<T>(
  { calls, machine }: ReadMember,
  { timeoutMs }: OperatorRequest,
  barrier: MemberCalls["barrier"],
  look: () => T,
): Promise<T> {
  if (machine.application.version === 0) throw new CallError("CALL_REFUSED", NO_MACHINE);
  const limit = typeof timeoutMs === "number" && timeoutMs > 0 ? { timeoutMs } : {};
  return await calls.behind(barrier).read(look, limit);
}
