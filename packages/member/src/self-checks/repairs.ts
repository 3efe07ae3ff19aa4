/** Makes all members take the state or store of one, and sends this one's (application-12). */

import {
  type JoinedSignal,
  NotDone,
  noTimeout,
  pause,
  readAnswer,
  textOf,
  Unknown,
} from "@holdfast/library";
import { type Index, NO_NODE, type NodeId } from "@holdfast/raft";
import { backoffMs, listed } from "@holdfast/replica";
import { ledgerAwaits } from "../calls/awaited-members.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { Halt } from "../consistency/difference.ts";
import { ALL, type CopyEntry, type LedgerEntry, PARTS } from "../consistency/ledger-entries.ts";
import { machineOf } from "../consistency/shadows.ts";
import type { MemberMachine } from "../state/member-machine.ts";

/** At most 6 MiB a second go through the log. */
const CHUNK_BYTES = 32 << 10;
const CHUNK_MS = 5;
/** The time between two copies that this member asks for by itself doubles. */
const PAUSE_MS = 10_000;
const PAUSE_MS_MAX = 600_000;
const WRITE_MS = 5000;
const LOOK_MS = 50;

export class Repairs {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #stopped: JoinedSignal;
  #self: NodeId = 0;
  #askAt = Number.NEGATIVE_INFINITY;
  #tries = 0;

  constructor(calls: MemberCalls, machine: MemberMachine, stopped: JoinedSignal) {
    this.#calls = calls;
    this.#machine = machine;
    this.#stopped = stopped;
  }

  start(id: NodeId): void {
    const { copies, digests } = this.#machine.agreement;
    this.#self = id;
    copies.member = { id, liveAfter: digests.liveAfter, send: (at, all) => this.#send(at, all) };
  }

  /** Asks for a copy that needs no operator. Returns when to look again. */
  look(now: number): number {
    if (this.#machine.agreement.copies.isBusy) return now + PAUSE_MS;
    const copy = this.#due;
    if (copy === undefined) return Number.POSITIVE_INFINITY;
    if (now < this.#askAt) return this.#askAt;
    this.#askAt = now + backoffMs(this.#calls.clock, PAUSE_MS / 2, PAUSE_MS_MAX, ++this.#tries);
    this.#write(copy).catch(() => {});
    return this.#askAt;
  }

  /**
   * Makes all members take the state of `source`, and its store if that differs. Resolves when this
   * member has it. Rejects with `NotDone` or `Unknown`.
   */
  async adopt(source: NodeId, check?: () => void): Promise<void> {
    await this.#catchUp(check);
    const { digests, verdicts, disputes } = this.#machine.agreement;
    const hasStore =
      disputes.has("store") || verdicts.halts.has("store") || digests.areStoresUnlike;
    if (hasStore && this.#machine.isStoreTooLargeToCopy) {
      const remedy = "start each member that has the wrong one with an empty directory";
      throw new NotDone("too-large", `The store is too large for a copy in memory: ${remedy}`);
    }
    for (const part of hasStore ? PARTS : (["state"] as const)) {
      const index = await this.#begin({ kind: "copy", part, source, target: ALL });
      const remedy = "see that it runs, and read its log";
      await this.#arrival(index, `The ${part} of ${listed([source])} has not arrived: ${remedy}`);
    }
  }

  /** Like `adopt`, for a state or a store that this member has set aside. */
  async adoptFile(file: string, check?: () => void): Promise<void> {
    await this.#catchUp(check);
    const { application, agreement } = this.#machine;
    const { agreed } = application;
    const { files } = agreement.kept;
    if (files === undefined) throw new NotDone("bad-file", "this member keeps no files");
    const loading = files.load(file, this.#calls.moment, this.#machine.date());
    const { part, name, shadow } = await loading.catch((cause) => {
      throw new NotDone("bad-file", `${file}: ${textOf(cause)}`, { cause });
    });
    const copy = { kind: "copy", part, source: NO_NODE, target: ALL, file: name } as const;
    const index = await this.#begin(copy);
    if (application.agreed !== agreed) {
      throw new NotDone("old-members", "The cluster was being upgraded meanwhile: try again");
    }
    // Revisions are fencing tokens, and must not go back.
    shadow.store.skip((revision) => Math.max(revision + 1, agreement.freshRevision));
    await this.#send(index, agreement.shadows.inTurns(machineOf(shadow, part).snapshot(() => {})));
    await this.#arrival(index, `The file ${name} has not arrived: read the log of its member`);
  }

  get #due(): CopyEntry | undefined {
    const halt = this.#machine.agreement.verdicts.halts.get("state");
    const copy = { kind: "copy", part: "state" } as const;
    const offer = this.#offerWith(halt);
    if (offer !== undefined)
      return { ...copy, source: this.#self, target: ALL, isSaved: offer === "saved" };
    const source = halt?.others[this.#tries % halt.others.length];
    if (halt?.evidence !== "newcomer" || source === undefined) return undefined;
    return { ...copy, source, target: this.#self, isFirst: true };
  }

  /** Why this member should make all others take its state, without a call of an operator. */
  #offerWith(halt: Halt | undefined): Halt["offer"] {
    const { application, agreement } = this.#machine;
    if (application.agreed === undefined) return undefined;
    if (halt?.offer === "accepted") return halt.offer;
    if (agreement.disputes.has("state")) return undefined;
    if (halt !== undefined) return halt.offer;
    // Otherwise a member that joins later would compute the past with the new code.
    const isAgreed = application.savedVersion === application.agreed.version;
    return agreement.saved.isTaken && isAgreed ? "saved" : undefined;
  }

  async #catchUp(check: (() => void) | undefined): Promise<void> {
    await this.#calls.read(() => {}, { timeoutMs: WRITE_MS });
    check?.();
    if (this.#machine.application.agreed === undefined) {
      throw new NotDone("old-members", ledgerAwaits(this.#calls.replica));
    }
  }

  async #begin(entry: CopyEntry): Promise<Index> {
    const fresh = entry.part === "store" && { revision: this.#machine.agreement.freshRevision };
    return readAnswer(await this.#write({ ...entry, ...fresh })) as Index;
  }

  async #arrival(index: Index, failure: string): Promise<void> {
    const { copies } = this.#machine.agreement;
    while (copies.isBusy && !this.#stopped.aborted)
      await pause(this.#calls.clock, LOOK_MS, this.#stopped);
    // The last chunk may still be being applied.
    await this.#calls.read(() => {}, noTimeout(this.#stopped));
    if (copies.taken !== index) throw new Unknown(failure);
  }

  async #send(copy: Index, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let nth = 0;
    try {
      for await (const chunk of chunks) {
        for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
          const bytes = chunk.subarray(at, at + CHUNK_BYTES);
          await this.#write({ kind: "chunk", copy, nth: nth++, bytes });
          await pause(this.#calls.clock, (CHUNK_MS * bytes.length) / CHUNK_BYTES, this.#stopped);
        }
      }
      await this.#write({ kind: "chunk", copy, nth, bytes: undefined });
    } catch (error) {
      // A member that closes while it sends its saved state does that again after its next start.
      if (this.#stopped.aborted) return;
      const text = `could not send its copy to other members: ${textOf(error)}`;
      this.#machine.observe({ kind: "adopt-failed", subject: "send", text });
    }
  }

  async #write(entry: LedgerEntry): Promise<Uint8Array> {
    const limits = { timeoutMs: WRITE_MS, signal: this.#stopped };
    const marked = entry.kind === "copy" ? { ...entry, expires: true } : entry;
    return (await this.#calls.propose(this.#machine.ledgerEntry(marked), limits)) as Uint8Array;
  }
}
