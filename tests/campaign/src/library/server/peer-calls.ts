/** Callers on the port for peers, and its rows in security.md. None of them changes anything. */

import { RANGE_REQUEST } from "@holdfast/kv";
import {
  CallError,
  CLIENT_PROTOCOL,
  callMember,
  decodePacket,
  encodePacket,
  type OperatorRequest,
} from "@holdfast/library";
import type { Check } from "../checks/checks.ts";
import { addressesOf } from "../world/member.ts";
import type { Caller, Running } from "../world/world.ts";
import { rankOf, rightsIn } from "./auth-history.ts";
import { bytesOf, type Rpcs } from "./rpcs.ts";

const OPEN = ["members", "roster"];
const DATA = ["store", "history", "snapshot"];
const OTHERS = ["status", "look", "plan-members", "change-members", "adopt", "adopt-file"];
/** There is no such member. */
const ARGUMENTS = { id: 99, change: { do: "remove", id: 99 }, file: "copy", key: bytesOf("x/") };
const RANGE = RANGE_REQUEST.encode({ kind: "range", key: ARGUMENTS.key });
const WAIT_MS = 3000;

/** Judges an answer by the states of auth from `rank` on. */
type Verdict = (row: Check, isServed: boolean, what: string, rank?: number) => void;

/** Makes `count` calls in the phase with faults. Its dice leave the other callers' draws alone. */
export async function callPeerPorts(rpcs: Rpcs, count: number): Promise<void> {
  const { scene, auth } = rpcs;
  const { world, judge } = scene;
  const dice = world.dice.fork("peers");
  const callers = [undefined, "alice", "bob", "root"].map((user) => world.newCaller(user));
  const calls: Promise<void>[] = [];
  const begin = (caller: Caller, { program, member }: Running): Promise<void> => {
    const { user } = caller;
    const address = addressesOf(world.plan.members)[program.node - 1] ?? "";
    // A member enforces a change of auth once it has applied it.
    const localRank = rankOf(member.store);
    const verdict: Verdict = (row, isServed, what, rank = localRank) => {
      // The next process may have answered, which may be further behind.
      if (!program.process.isAlive) return;
      const isFair = auth.since(rank).some((state) => {
        const isRoot = rightsIn(state, user === undefined ? {} : { user }).isRoot;
        const mayHave = isRoot && (user !== undefined || !DATA.includes(what));
        return isServed === (mayHave || OPEN.includes(what));
      });
      const detail = (): string => `${what} as ${user} is ${isServed ? "served" : "denied"}`;
      judge.expect(isServed ? row : "access: no one else is denied", isFair, program, detail);
    };
    if (dice.chance(40)) return connect(rpcs, caller, address, verdict);
    const request = { ...ARGUMENTS, call: dice.pick([...OPEN, ...DATA, ...OTHERS]) };
    return operate(caller, address, request, verdict);
  };
  while (scene.ageMs < world.plan.faultsMs) {
    await rpcs.sleep(dice.between(0, (2 * world.plan.faultsMs) / count));
    if (world.members.length > 0) calls.push(begin(dice.pick(callers), dice.pick(world.members)));
  }
  await Promise.all(calls);
}

async function operate(
  { dialer, program: { clock } }: Caller,
  address: string,
  request: OperatorRequest,
  verdict: Verdict,
): Promise<void> {
  const { call } = request;
  const row = OPEN.includes(call) ? "access: open methods" : "access: operators";
  try {
    await callMember(address, request, { dialer, clock, timeoutMs: WAIT_MS });
    verdict(row, true, call);
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    if (error.reason === "not-found") verdict(row, true, call);
    if (error.reason === "forbidden") verdict(row, false, call);
  }
}

/** Reads some time after the welcome. A read makes the member catch up, so it has no excuse. */
async function connect(
  { auth }: Rpcs,
  { dialer, program }: Caller,
  address: string,
  verdict: Verdict,
): Promise<void> {
  let rank = 0;
  const read = (): void => {
    rank = auth.now.rank;
    line.send(encodePacket(1, "range", RANGE));
  };
  const line = dialer.dial(address, {
    opened: () => line.send(encodePacket(0, "hello", CLIENT_PROTOCOL, CLIENT_PROTOCOL)),
    received(packet) {
      const [, word, why] = decodePacket(packet) ?? [];
      if (word === "welcome") {
        verdict("access: connect", true, "connect");
        program.after(program.dice.spread(1, WAIT_MS), read);
      } else if (word === "done") verdict("access: connect", true, "a read", rank);
      else if (/^Auth is enabled/.test(String(why))) verdict("access: connect", false, "connect");
    },
    arriving() {},
    closed() {},
  });
  await program.sleep(2 * WAIT_MS);
  line.close();
}
