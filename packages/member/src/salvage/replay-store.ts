/**
 * Applies the log to a store that lacks some versions, for a new cluster (recovery-10).
 *
 * The code of the application's machine isn't at hand, so the new cluster still has to apply the
 * commands for it. They stay in the log, and those for the store become no-ops. The only thing that
 * the machine asks the store is whether a lease is held, and the entries get that answer built in.
 */

import { decodeCall, encodeCall, type Holder } from "@holdfast/cluster/internal";
import type { Command, StoreMachine } from "@holdfast/kv";
import { decodeCommand, type IncompleteStore, OWNER, streamOf } from "@holdfast/kv/internal";
import type { Entry, Index } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft/internal";
import {
  applySkip,
  decodeServiceCommand,
  joinCommand,
  Sessions,
  splitCommand,
} from "@holdfast/replica/internal";
import { decodeEntry } from "../consistency/ledger-entries.ts";
import { unmarked } from "../state/format-mark.ts";
import type { SavedMember } from "./saved-member.ts";

/** No key has this as the revision of its creation. */
const NO_TOKEN = -1;

export interface Replayed {
  /** In place of the original ones. */
  readonly entries: readonly Entry[];
  /** The entries that may have had another effect in the old cluster. */
  readonly doubtful: readonly Index[];
}

export async function replayStore(
  store: IncompleteStore,
  saved: Pick<SavedMember, "meta" | "sessions">,
  entries: AsyncIterable<Entry>,
): Promise<Replayed> {
  const { machine } = store;
  // A command that is in the log twice is applied once. What is left needs no sessions any more.
  const sessions = new Sessions<undefined>(undefined);
  await sessions.restore(streamOf([saved.sessions]), saved.meta.index);
  const replayed = { entries: [] as Entry[], doubtful: [] as Index[] };
  for await (const entry of entries) {
    const { index, term, time } = entry;
    const command = sessions.take(entry);
    if (command === undefined) {
      applySkip(machine, entry);
      if (time >= machine.deadline) await machine.expire(entry);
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
  return replayed;
}

/** The request to the store in this entry, whether or not it was applied. */
export function requestIn({ kind, data }: Entry): Command | undefined {
  const service = kind === "service" ? decodeServiceCommand(data) : undefined;
  const command = kind === "command" ? data : service && "command" in service && service.command;
  const [name, bytes] = splitCommand(unmarked(command || EMPTY));
  return name === "store" ? decodeCommand(bytes) : undefined;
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
