/**
 * Replaces the state or the store of this member with that of another one (application-12). The
 * copy is as of one entry, and follows it through the log in chunks. Its receiver keeps the entries
 * in between, and applies them to the copy.
 */

import { StoreMachine } from "@holdfast/kv";
import type { Index, NodeId } from "@holdfast/raft";
import { EMPTY } from "@holdfast/raft/internal";
import { type Clock, combineMachines, type Machine, type Moment } from "@holdfast/replica";
import { listed } from "@holdfast/replica/internal";
import { textOf } from "../machine/answer-bytes.ts";
import { ApplicationMachine } from "../machine/application-machine.ts";
import type { Observe } from "../machine/machine-events.ts";
import { ALL, type ChunkEntry, type CopyEntry, type Part } from "./ledger-entries.ts";

/** Keeps a copy that is about to be replaced. Resolves with where, in words for people. */
export type SetAside = (name: string, chunks: AsyncIterable<Uint8Array>) => Promise<string>;

export interface CopiesOptions {
  readonly application: ApplicationMachine;
  readonly store: StoreMachine;
  readonly hashSeed: number;
  readonly clock: Clock;
  readonly observe: Observe;
  readonly setAside: SetAside | undefined;
  /** From this entry on, this member has the copy. */
  readonly taken: (part: Part, index: Index) => void;
}

/** The machines in which a copy catches up. */
export interface Shadow {
  readonly application: ApplicationMachine;
  readonly store: StoreMachine;
  /** Whether the lease of the next command was held. */
  isHeld: boolean;
}

type Step = (shadow: Shadow) => unknown;

interface Transfer extends CopyEntry {
  readonly at: Moment;
  /** Undefined if this member is the source. */
  readonly chunks: Uint8Array[] | undefined;
  readonly steps: Step[];
  stepBytes: number;
}

/** A transfer without a chunk for this long has lost its source. */
export const SILENCE_MS = 10_000;
const STEP_BYTES_MAX = 128 << 20;
const STEP_OVERHEAD_BYTES = 200;
const TURN_MS = 5;

export class Copies {
  /** Set once this member takes part; before that it only replays its log. */
  member:
    | {
        readonly id: NodeId;
        readonly liveAfter: Index;
        /** Writes the chunks of the copy at this entry into the log. Never rejects. */
        readonly send: (copy: Index, chunks: AsyncIterable<Uint8Array>) => Promise<void>;
      }
    | undefined;
  /** The last copy that this member has taken, or has given to all. */
  taken: Index = 0;
  readonly #options: CopiesOptions;
  #transfer: Transfer | undefined;
  #heardAt = 0;
  #turnEndsAt = 0;

  constructor(options: CopiesOptions) {
    this.#options = options;
  }

  /** Whether a copy is on its way to this member, or from it to all. */
  get isBusy(): boolean {
    if (this.#transfer === undefined) return false;
    if (this.#options.clock.now() - this.#heardAt > SILENCE_MS) this.drop();
    return this.#transfer !== undefined;
  }

  drop(): void {
    this.#transfer = undefined;
  }

  /** An entry of this size has been applied to this part. `step` does the same to the copy. */
  note(part: Part, bytes: number, step: Step): void {
    const transfer = this.#transfer;
    if (transfer?.part !== part || transfer.chunks === undefined) return;
    transfer.steps.push(step);
    transfer.stepBytes += bytes + STEP_OVERHEAD_BYTES;
    if (transfer.stepBytes > STEP_BYTES_MAX) this.#failed(transfer, "commands came faster than it");
  }

  /** On the source, no entry may be applied until the promise resolves. */
  begin(entry: CopyEntry, at: Moment): Promise<void> | undefined {
    const { member } = this;
    const isSource = entry.source === member?.id && at.index > member.liveAfter;
    if (entry.target === ALL || entry.target === member?.id) {
      this.#transfer = { ...entry, at, chunks: isSource ? undefined : [], steps: [], stepBytes: 0 };
      this.#heardAt = this.#options.clock.now();
    }
    return isSource
      ? this.#capture(entry.part, (chunks) => member.send(at.index, chunks))
      : undefined;
  }

  /** No entry may be applied until the promise resolves. */
  chunk({ copy, nth, bytes }: ChunkEntry, { index }: Moment): Promise<void> | undefined {
    const transfer = this.#transfer;
    if (transfer?.at.index !== copy) return undefined;
    const { chunks } = transfer;
    this.#heardAt = this.#options.clock.now();
    if (chunks !== undefined && nth !== chunks.length) this.#failed(transfer, "a chunk is missing");
    else if (bytes !== undefined) chunks?.push(bytes);
    else return this.#end(transfer, index);
    return undefined;
  }

  async #end(transfer: Transfer, index: Index): Promise<void> {
    const { part, at, chunks } = transfer;
    this.drop();
    try {
      if (chunks !== undefined) await this.#adopt(transfer, chunks, index);
      this.taken = at.index;
      this.#options.taken(part, index);
    } catch (error) {
      this.#failed(transfer, textOf(error));
    }
  }

  async #adopt(transfer: Transfer, chunks: readonly Uint8Array[], index: Index): Promise<void> {
    const { part, at, steps, source } = transfer;
    const { application, store, hashSeed, observe } = this.#options;
    const shadow: Shadow = {
      application: new ApplicationMachine(application.newest.declared, {
        isHeld: () => shadow.isHeld,
      }),
      store: new StoreMachine({ hashSeed, pause: () => this.#pause() }),
      isHeld: false,
    };
    await machineOf(shadow, part).restore(this.#inTurns(chunks), at);
    for await (const step of this.#inTurns(steps)) await step(shadow);
    const kept = await this.#setAside(part, index);
    if (part === "state") application.take(shadow.application);
    else await store.restore(this.#inTurns(shadow.store.snapshot(() => {})));
    const text = `has taken the ${part} of ${listed([source])}${kept}`;
    observe({ kind: "adopted", subject: String(index), text });
  }

  async #setAside(part: Part, index: Index): Promise<string> {
    const { application, store, setAside } = this.#options;
    if (setAside === undefined) return "";
    try {
      const own = (part === "state" ? application : store).snapshot(() => {});
      return `; its own is in ${await setAside(`${part}-${index}`, this.#inTurns(own))}`;
    } catch (error) {
      return `; its own could not be kept: ${textOf(error)}`;
    }
  }

  /** Reads as much as later entries could change, and leaves the rest to `send`. */
  async #capture(part: Part, send: (chunks: AsyncIterable<Uint8Array>) => unknown): Promise<void> {
    const read: Uint8Array[] = [];
    let isResumed = false;
    const resume = (): void => {
      isResumed = true;
    };
    try {
      const rest = this.#inTurns(machineOf(this.#options, part).snapshot(resume));
      while (!isResumed) {
        const { done, value } = await rest.next();
        if (done) break;
        read.push(value);
      }
      send(joined(read, rest));
    } catch (error) {
      const text = `can't give its ${part} to other members: ${textOf(error)}`;
      this.#options.observe({ kind: "adopt-failed", subject: part, text });
    }
  }

  #failed({ part, source }: Transfer, why: string): void {
    this.drop();
    const text = `could not take the ${part} of ${listed([source])}: ${why}`;
    this.#options.observe({ kind: "adopt-failed", subject: part, text });
  }

  /** Gives other work a turn now and then, so that heartbeats aren't late. */
  async *#inTurns<T>(items: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T, void> {
    for await (const item of items) {
      yield item;
      if (this.#options.clock.now() >= this.#turnEndsAt) await this.#pause();
    }
  }

  async #pause(): Promise<void> {
    const { clock } = this.#options;
    await new Promise<void>((resolve) => clock.soon(resolve));
    this.#turnEndsAt = clock.now() + TURN_MS;
  }
}

function machineOf(
  { application, store }: Pick<Shadow, "application" | "store">,
  part: Part,
): Pick<Machine<unknown>, "snapshot" | "restore"> {
  if (part === "store") return store;
  return combineMachines({ app: application, ledger: application.ledger(() => EMPTY) });
}

async function* joined(
  read: Uint8Array[],
  rest: AsyncGenerator<Uint8Array, void>,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* read;
    yield* rest;
  } finally {
    // Until then the store can't free what the snapshot needs.
    await rest.return();
  }
}
