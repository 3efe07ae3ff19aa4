/**
 * Answers the holders of leases as soon as their renewals are committed, however many slow commands
 * the machine has to apply first (overload-7). Only the leader can do that, because only it appends
 * entries outside of sessions, and the commands before a renewal might end that renewal's session.
 *
 * On a thin link, large entries can delay the commit for longer than a lease lasts. The leader then
 * answers without it, and promises only the time that is left if its entries get lost (links-6).
 */

import type { Caller, Command, RangeRequest, Store } from "@holdfast/kv";
import { decodeCaller, decodeCommand, OWNER } from "@holdfast/kv";
import type { RangeAnswer } from "@holdfast/library";
import type { Entry, Index } from "@holdfast/raft";
import type { Moment } from "@holdfast/replica";
import { decodeServiceCommand, splitCommand } from "@holdfast/replica";
import { stopIfBug } from "../../basics/guard.ts";
import type { MemberCalls } from "../../calls/member-calls.ts";
import { decodeEntry } from "../../consistency/ledger-entries.ts";
import { unmarked } from "../../state/format-mark.ts";
import type { MemberMachine } from "../../state/member-machine.ts";

/** A renewal with its entry, or the read with which a holder checks that it still has its key. */
export type HolderRequest =
  | { readonly command: Command; readonly caller: Caller | undefined; readonly entry: Uint8Array }
  | { readonly range: RangeRequest };

type ComingCommand = Parameters<Store["leases"]["forecast"]>[0][number];

const POLL_MS = 10;
const COMMIT_MS_MAX = 3000;

/**
 * Each forecast reads the whole backlog. So requests that arrive while others are being committed
 * are collected, and share the next commit and its forecast.
 */
export class EarlyAnswers {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #collected: (HolderRequest | undefined)[] = [];
  #lastRound: Promise<readonly unknown[]> = Promise.resolve([]);

  constructor(calls: MemberCalls, machine: MemberMachine) {
    this.#calls = calls;
    this.#machine = machine;
  }

  /** Resolves with the answer to each request, or undefined where that isn't certain yet. */
  async to(requests: readonly (HolderRequest | undefined)[]): Promise<readonly unknown[]> {
    if (requests.length === 0) return [];
    const from = this.#collected.length;
    this.#collected.push(...requests);
    if (from === 0) this.#lastRound = this.#lastRound.then(() => this.#round());
    return (await this.#lastRound).slice(from, from + requests.length);
  }

  async #round(): Promise<readonly unknown[]> {
    try {
      return await answerEarly(this.#calls, this.#machine, this.#collected.splice(0));
    } catch (error) {
      stopIfBug(this.#calls.replica, error);
      return [];
    }
  }
}

async function answerEarly(
  calls: MemberCalls,
  machine: MemberMachine,
  requests: readonly (HolderRequest | undefined)[],
): Promise<readonly unknown[]> {
  const { backlog } = calls.replica;
  const at = backlog.append(requests.flatMap((one) => (one && "entry" in one ? [one.entry] : [])));
  if (at === undefined || !(await isConfirmed(calls, at))) return [];
  const entries = backlog.including(at);
  const coming = entries && storeCommandsIn(entries, backlog.commit);
  if (coming === undefined || !calls.barrier.isOpen) return [];
  const { store } = machine.store;
  const forecast = store.leases.forecast(coming);
  const read = (range: RangeRequest): RangeAnswer | undefined => {
    const found = range.revision ? undefined : rangeIn(store, range);
    const kv = found?.kvs[0];
    return kv && forecast.keeps(kv, at.time) ? found : undefined;
  };
  return requests.map(
    (one) =>
      one && ("range" in one ? read(one.range) : forecast.responseTo({ timeMs: at.time, ...one })),
  );
}

/**
 * Waits until a majority has followed this leader since it appended the entry. Then its log has all
 * that was acknowledged before the reads began. The commit proves that, and so do heartbeats.
 */
async function isConfirmed({ replica, clock }: MemberCalls, at: Moment): Promise<boolean> {
  const { backlog } = replica;
  const deadline = clock.now() + COMMIT_MS_MAX;
  let [hasAsked, isLeading] = [false, false];
  while (!isLeading && backlog.awaits(at) && clock.now() < deadline) {
    if (!hasAsked && backlog.isStalled) {
      hasAsked = true;
      backlog.confirmLeadership(() => {
        isLeading = true;
      });
    }
    await replica.pause(POLL_MS, undefined);
  }
  return isLeading || backlog.commit >= at.index;
}

/** Reads keys without their values. Undefined if the store refuses. */
export function rangeIn(store: Store, range: RangeRequest): RangeAnswer | undefined {
  const found = store.range(range, OWNER);
  if ("error" in found) return undefined;
  return { kvs: found.kvs, count: found.count, more: found.more, revision: store.revision };
}

/** Undefined if one of the entries belongs to a repair, which may replace the whole store. */
function storeCommandsIn(
  entries: readonly Entry[],
  commit: Index,
): readonly ComingCommand[] | undefined {
  const coming: ComingCommand[] = [];
  for (const entry of entries) {
    const combined = commandIn(entry);
    if (combined === undefined) continue;
    const [part, bytes] = splitCommand(unmarked(combined));
    if (part === "ledger" && decodeEntry(bytes).kind === "chunk") return undefined;
    const command = part === "store" ? decodeCommand(bytes) : undefined;
    if (command === undefined) continue;
    const isCertain = entry.kind === "command";
    const mayBeLost = entry.index > commit;
    coming.push({ command, caller: decodeCaller(bytes), timeMs: entry.time, isCertain, mayBeLost });
  }
  return coming;
}

function commandIn({ kind, data }: Entry): Uint8Array | undefined {
  if (kind === "command") return data;
  const service = kind === "service" ? decodeServiceCommand(data) : undefined;
  return service?.kind === "apply" ? service.command : undefined;
}
