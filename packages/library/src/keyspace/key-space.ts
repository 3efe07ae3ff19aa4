/** The writes of `kv` and maps, and what their users in one process share. */

import type {
  Command,
  CommandResponse,
  Operation,
  OperationResponse,
  TxnRequest,
  TxnResponse,
} from "@holdfast/kv";
import { readFrom } from "../errors.ts";
import type { Platform } from "../platform.ts";
import type { StorePort } from "../store-port.ts";
import { type CallOptions, Deadline } from "../waiting/deadline.ts";
import { latch } from "../waiting/signals.ts";
import { Turns } from "../waiting/turns.ts";
import { ReadMemory } from "./read-memory.ts";
import { answerOf } from "./store-answer.ts";
import { TtlLeases } from "./ttl-leases.ts";

/** A transaction of a program. Its conditions are about single keys. */
export interface Write {
  readonly txn: TxnRequest;
  /** The leases that its puts name. */
  readonly leases?: readonly { outlast(write: Promise<unknown>): void }[];
  /** The TTL of each put that has `TTL_LEASE`, in the order of the puts. */
  readonly ttlsMs?: readonly number[];
  /** Set if all its puts have this value. */
  readonly sharedValue?: Uint8Array | undefined;
}

export type Written = TxnResponse & { readonly revision: number };

/** The memory of a condition or an operation, without its bytes. */
const PART_BYTES = 256;
const NONE = [] as const;

const spaces = new WeakMap<StorePort, KeySpace>();

/** All users of a port share one, and so share their leases. */
export function keySpaceOf(platform: Platform): KeySpace {
  const space = spaces.get(platform.store) ?? new KeySpace(platform);
  spaces.set(platform.store, space);
  return space;
}

/** The number of keys that an operation of a write has deleted. */
export function deletedBy(response: OperationResponse | TxnResponse): number {
  if ("responses" in response) {
    return response.responses.reduce((sum, one) => sum + deletedBy(one), 0);
  }
  return response.kind === "delete-range" ? response.deleted : 0;
}

export class KeySpace {
  readonly markLeases: TtlLeases;
  /** The turns that the maps and watches of a process take. */
  readonly turns: Turns;
  readonly memory: ReadMemory;
  readonly #platform: Platform;
  #pending = 0;
  /** Set while the handle closes. */
  #onEnd: ((isDone: boolean) => void) | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.turns = new Turns(platform.clock);
    this.memory = new ReadMemory(platform.listBytesMax);
    this.markLeases = new TtlLeases(platform);
  }

  /** The limits for all requests of a call that begins now. */
  limits(options: CallOptions): CallOptions {
    return new Deadline(this.#platform.clock, options, this.#platform.store.timeoutMs);
  }

  /**
   * Carries out a write with one command, as if there were no keys of locks and jobs (keys-1).
   * Rejects with `Refused`, `NotDone` or `Unknown`.
   */
  write(write: Write, limits: CallOptions): Promise<Written> {
    const { store, callMemory, commands } = this.#platform;
    const bytes = write.sharedValue ? PART_BYTES + write.sharedValue.length : bytesIn(write.txn);
    callMemory?.take(bytes);
    const command = commandOf(write);
    const send = (): Promise<CommandResponse> => store.execute(command, limits);
    const answer = commands === undefined ? send() : commands.after(limits, send);
    const end = (outcome: unknown): void => {
      callMemory?.release(bytes);
      this.#pending--;
      this.#onEnd?.(!(outcome instanceof Error));
    };
    this.#pending++;
    answer.then(end, end);
    const { leases = NONE } = write;
    // A release doesn't queue behind writes, so it could otherwise overtake this one.
    for (const lease of leases) lease.outlast(answer);
    return readFrom(answer, writtenIn);
  }

  /**
   * Resolves when the pending writes have ended, and calls `onSuccess` for each that succeeds.
   * Returns undefined if there are none.
   */
  drained(onSuccess: () => void): Promise<void> | undefined {
    if (this.#pending === 0) return undefined;
    const { opened, open } = latch();
    this.#onEnd = (isDone) => {
      if (isDone) onSuccess();
      if (this.#pending === 0) open();
    };
    return opened;
  }
}

/** A lone put needs no transaction, which each member would decode and carry out. */
function commandOf({ txn, ttlsMs = NONE, sharedValue }: Write): Command {
  const { compare = NONE, success = NONE, failure = NONE } = txn;
  const only =
    success.length === 1 && compare.length + failure.length === 0 ? success[0] : undefined;
  if (only?.kind === "put" && ttlsMs.length === 0) {
    const { key, value, lease } = only;
    return { kind: "put", key, value, lease, isOfProgram: true };
  }
  const ttls = ttlsMs.length === 0 ? undefined : ttlsMs.map(Math.ceil);
  return { kind: "txn", compare, success, failure, ttlsMs: ttls, sharedValue, isOfProgram: true };
}

function writtenIn(response: CommandResponse): Written {
  if (response.kind === "put")
    return { succeeded: true, responses: [response], revision: response.revision };
  return answerOf("txn", response);
}

/** The size of the keys and values, with what each part takes as an object. */
function bytesIn({ compare = NONE, success = NONE, failure = NONE }: TxnRequest): number {
  let bytes = 0;
  for (const { key, operand } of compare)
    bytes += PART_BYTES + key.length + (operand instanceof Uint8Array ? operand.length : 0);
  for (const one of success) bytes += operationBytes(one);
  for (const one of failure) bytes += operationBytes(one);
  return bytes;
}

function operationBytes(operation: Operation): number {
  if (operation.kind === "txn") return bytesIn(operation);
  if (operation.kind === "empty") return 0;
  const valueBytes = operation.kind === "put" ? (operation.value?.length ?? 0) : 0;
  return PART_BYTES + operation.key.length + valueBytes;
}
