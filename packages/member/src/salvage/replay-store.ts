/**
 * Applies the log to a store that lacks some versions, for a new cluster (recovery-10).
 *
 * The code of the application's machine isn't at hand, so the new cluster still has to apply the
 * commands for it. They stay in the log, and those for the store become no-ops. The only thing that
 * the machine asks the store is whether a lease is held, and the entries get that answer built in.
 *
 * The `skip` entry of an earlier restore becomes a no-op too, as the store must not skip twice. It
 * has also raised `at.index`, so the ledger in the snapshot gets that change if no entry precedes
 * it. Otherwise the commands after it get another `at.index` than they had, and count as doubtful.
 */

import type { Command, StoreMachine } from "@holdfast/kv";
import { decodeCommand, type IncompleteStore, OWNER, streamOf } from "@holdfast/kv";
import { decodeCall, decodeChunks, encodeCall, encodeChunks, type Holder } from "@holdfast/library";
import type { Entry, Index } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft";
import type { Moment } from "@holdfast/replica";
import {
  applySkip,
  decodeServiceCommand,
  joinCommand,
  type SavedState,
  Sessions,
  splitCommand,
} from "@holdfast/replica";
import { decodeEntry } from "../consistency/ledger-entries.ts";
import { unmarked } from "../state/format-mark.ts";
import type { SavedMember } from "./saved-member.ts";

/** No key has this as the revision of its creation. */
const NO_TOKEN = -1;
/** The first version of the ledger's snapshot that has an offset for `at.index`. */
const OFFSET_VERSION = 2;

interface Skip {
  readonly index: Index;
  readonly raise: (counter: number) => number;
}

/** The first fields of the ledger in a snapshot. `offset` is what `at.index` is above the index. */
type SavedLedger = [agreed: unknown, timers: unknown, offset?: number];

export interface Replayed {
  /** In place of the original ones. */
  readonly entries: readonly Entry[];
  /** In place of those in the snapshot. */
  readonly states: readonly SavedState[];
  /** The entries that may have had another effect in the old cluster. */
  readonly doubtful: readonly Index[];
}

export async function replayStore(
  store: IncompleteStore,
  saved: Pick<SavedMember, "meta" | "sessions" | "states">,
  entries: AsyncIterable<Entry>,
): Promise<Replayed> {
  const { machine } = store;
  // A command that is in the log twice is applied once. What is left needs no sessions any more.
  const sessions = new Sessions<undefined>(undefined);
  await sessions.restore(streamOf([saved.sessions]), saved.meta.index);
  const replayed = { entries: [] as Entry[], states: saved.states, doubtful: [] as Index[] };
  const skips: Skip[] = [];
  const skip = (raise: Skip["raise"], at: Moment, unconfirmed: number): void => {
    skips.push({ index: at.index, raise });
    machine.skip(raise, at, unconfirmed);
  };
  for await (const entry of entries) {
    const { index, term, time } = entry;
    const { format } = sessions;
    const command = sessions.take(entry);
    const beginsFormat = sessions.format > format;
    if (beginsFormat) await machine.beginFormat(sessions.format, format);
    if (command === undefined) {
      applySkip({ skip }, entry);
      if (time >= machine.deadline) await machine.expire(entry);
    }
    if (beginsFormat) {
      // The entry may have changed the store, so the new cluster must apply it at the same place.
      replayed.entries.push({ ...entry, data: entry.data.slice() });
      continue;
    }
    const data = command && (await carryOut(store, command, entry, replayed.doubtful));
    replayed.entries.push({
      index,
      term,
      time,
      kind: data ? "command" : "noop",
      // A view would keep its neighbors in memory, too.
      data: data?.slice() ?? EMPTY,
    });
  }
  return await withSkips(replayed, saved.meta.index, skips);
}

/** The request to the store in this entry, whether or not it was applied. */
export function requestIn({ kind, data }: Entry): Command | undefined {
  const service = kind === "service" ? decodeServiceCommand(data) : undefined;
  const command = kind === "command" ? data : service && "command" in service && service.command;
  const [name, bytes] = splitCommand(unmarked(command || EMPTY));
  return name === "store" ? decodeCommand(bytes) : undefined;
}

/** Makes up for what these `skip` entries did to `at.index`. The snapshot ends at `base`. */
async function withSkips(
  replayed: Replayed,
  base: Index,
  skips: readonly Skip[],
): Promise<Replayed> {
  const [first, second] = skips;
  const states = first?.index === base + 1 ? await raised(replayed.states, first) : undefined;
  const missed = states === undefined ? first : second;
  const shifted = replayed.entries
    .filter(({ index }) => missed !== undefined && index > missed.index)
    .flatMap(({ index, data }) => (splitCommand(unmarked(data))[0] === "app" ? index : []));
  const doubtful = [...new Set([...replayed.doubtful, ...shifted])].sort((a, b) => a - b);
  return { entries: replayed.entries, states: states ?? replayed.states, doubtful };
}

/** The states with the ledger as it is after the `skip` entry. Undefined without a ledger. */
async function raised(
  states: readonly SavedState[],
  { index, raise }: Skip,
): Promise<readonly SavedState[] | undefined> {
  const ledger = states.find(({ name }) => name === "ledger");
  if (ledger === undefined) return undefined;
  const saved = (await decodeChunks(streamOf(ledger.chunks))) as SavedLedger;
  saved[2] = raise(index + (saved[2] ?? 0)) - index;
  const changed = { ...ledger, version: OFFSET_VERSION, chunks: [...encodeChunks(saved)] };
  return states.map((state) => (state === ledger ? changed : state));
}

/** Returns what is left of the command for the new cluster. */
async function carryOut(
  store: IncompleteStore,
  command: Uint8Array,
  at: Entry,
  doubtful: Index[],
): Promise<Uint8Array | undefined> {
  const { machine } = store;
  const [name, bytes] = splitCommand(unmarked(command));
  if (name === "store") {
    const request = decodeCommand(bytes);
    if (request !== undefined && store.isDoubtful(request)) doubtful.push(at.index);
    await machine.apply(bytes, at);
    return undefined;
  }
  if (name === "ledger") {
    const entry = decodeEntry(bytes);
    if (entry.kind === "skip") skipTo(machine, entry.revision);
    // The old members' hashes don't fit this store, and their copy of it would replace it.
    if (entry.kind === "copy") doubtful.push(at.index);
    return entry.kind === "release" ? command : undefined;
  }
  const call = name === "app" ? decodeCall(bytes) : undefined;
  if (call?.holder === undefined) return command;
  const holder = decided(machine, call.holder);
  if (holder !== undefined && store.lacksRows) doubtful.push(at.index);
  return joinCommand(name, encodeCall({ ...call, holder }));
}

/** No holder if the lease is held now, and otherwise one that never holds it. */
function decided({ store }: StoreMachine, { key, token }: Holder): Holder | undefined {
  const found = store.range({ key, keysOnly: true }, OWNER);
  const isHeld = "kvs" in found && found.kvs[0]?.createRevision === token;
  return isHeld ? undefined : { key, token: NO_TOKEN };
}

function skipTo(machine: StoreMachine, revision: number): void {
  if (machine.store.revision < revision) machine.skip(() => revision);
}
