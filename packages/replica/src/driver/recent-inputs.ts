/** The last inputs of the core, in short form, for the report of a broken invariant. */

import type { Input, Message } from "@holdfast/raft";

/** What is kept of an input that has a payload. */
interface Summary {
  readonly kind: Message["kind"] | "propose";
  /** The peer that it comes from; 0 for a proposal. */
  readonly peer: number;
  readonly term: number;
  /** Identifies the input among others of its kind: an index, a sequence number or a count. */
  readonly value: number;
}

type Kept = Summary | Exclude<Input, { kind: "received" | "propose" }>;

const KEPT = 50;

/** A ring buffer. It doesn't keep the payloads in memory. */
export class RecentInputs {
  readonly #ring: { readonly at: number; readonly kept: Kept }[] = [];
  #next = 0;

  note(input: Input, at: number): void {
    let kept: Kept;
    if (input.kind === "received") {
      const { message } = input;
      const value = "seq" in message ? message.seq : numberIn(message);
      kept = { kind: message.kind, peer: message.from, term: message.term, value };
    } else if (input.kind === "propose") {
      kept = { kind: "propose", peer: 0, term: 0, value: input.commands.length };
    } else kept = input;
    this.#ring[this.#next] = { at, kept };
    this.#next = (this.#next + 1) % KEPT;
  }

  /** Oldest first, one line each. */
  lines(): readonly string[] {
    const ordered = [...this.#ring.slice(this.#next), ...this.#ring.slice(0, this.#next)];
    return ordered.map(({ at, kept }) => `${at.toFixed(3)} ${kept.kind} ${detailsOf(kept)}`);
  }
}

function detailsOf(kept: Kept): string | number {
  if ("value" in kept) {
    const { peer, term, value } = kept;
    return `${peer === 0 ? "" : `peer ${peer} `}${term === 0 ? "" : `term ${term} `}${value}`;
  }
  if (kept.kind === "read") return kept.id;
  if (kept.kind === "persisted") return kept.seq;
  if (kept.kind === "snapshot-unreadable") return `peer ${kept.to} ${kept.index}`;
  if (kept.kind === "unreachable") return `peer ${kept.peer} ${kept.isDown === true ? 1 : 0}`;
  return "index" in kept ? kept.index : 0;
}

function numberIn(message: Exclude<Message, { seq: number }>): number {
  return "electionTerm" in message ? message.electionTerm : message.lastIndex;
}
