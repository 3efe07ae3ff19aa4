/** Writes to the target of an import, in order, and each revision in one transaction if it fits. */

import { randomUUID } from "node:crypto";
import { IMPORT_WRITE, type KeyValue, type Operation, RANGE, TXN } from "@holdfast/server";
import { CliError } from "../program/cli-error.ts";
import { type Endpoint, Refusal } from "./endpoint.ts";
import { type Change, pagesOf, sizeOf } from "./source.ts";

/**
 * Exists while an import is incomplete. Each transaction replaces its value, and depends on the one
 * before. So a transaction that was given up and sent again can't be applied after later ones.
 */
export const MARK = "holdfast/import-in-progress";
const MARK_KEY = Buffer.from(MARK);

/** A server takes 128 operations, of which the inner transactions get what the outer one leaves. */
const INNER_OPERATIONS = 64;
/** The default of the largest command. */
const BYTES_MAX = 8 << 20;
/** A server takes messages of this size, however low its limit for requests is. */
const CHUNK_BYTES = 256 << 10;
/** Revisions share a transaction up to this size. */
const SHARED = { operations: 1000, bytes: 512 << 10 };
const TOO_MUCH = /too many operations|too large|larger than max/;

type Revision = readonly Change[];
type Txn = Extract<Operation, { readonly kind: "txn" }>;
type TxnReply = NonNullable<ReturnType<(typeof TXN)[2]["decode"]>>;

/** Whether it is in the queue of a lock or an election, where the order of creation counts. */
export function isQueued({ key, lease }: KeyValue): boolean {
  if (lease === 0n) return false;
  const text = Buffer.from(key).toString("latin1");
  return text.endsWith(`/${lease.toString(16)}`) || text.endsWith(`/${lease}`);
}

export class Target {
  /** Revisions that have needed several transactions. */
  splitRevisions = 0;
  readonly #endpoint: Endpoint;
  readonly #id = randomUUID();
  #written = 0;
  /** Of the last transaction. */
  #revision: number | undefined;
  /** The revisions between two transactions, exclusive. Leases that end use some, too. */
  readonly #gaps: { readonly after: number; readonly before: number }[] = [];

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Takes over from any other import. */
  async begin(): Promise<void> {
    const [before] = (await this.#endpoint.call(RANGE, { kind: "range", key: MARK_KEY })).kvs;
    await this.#transact([], before?.modRevision ?? 0);
  }

  /** Rejects with `CliError`. */
  async write(revisions: readonly Revision[]): Promise<void> {
    for (const batch of batchesOf(revisions)) await this.#writeAll(batch);
  }

  /** Rejects if a key has a value that this import hasn't written. */
  async checkAlone(): Promise<void> {
    // Ends the last gap, and fails if another import has taken over.
    await this.#transact([]);
    const gaps = this.#gaps;
    if (gaps[0] === undefined) return;
    const minModRevision = gaps[0].after + 1;
    for await (const page of pagesOf(this.#endpoint, { minModRevision, keysOnly: true })) {
      const foreign = page.find(({ modRevision: at }) =>
        gaps.some(({ after, before }) => after < at && at < before),
      );
      if (foreign === undefined) continue;
      const key = JSON.stringify(Buffer.from(foreign.key).toString());
      throw new CliError(`Another client has written ${key} in the target: stop its clients`);
    }
  }

  async end(): Promise<void> {
    const success = [{ kind: "delete-range", key: MARK_KEY }] as const;
    await this.#endpoint.call(TXN, { kind: "txn", compare: [this.#isUnchanged], success });
  }

  get #value(): Buffer {
    return Buffer.from(`${this.#id} ${this.#written}`);
  }

  get #isUnchanged() {
    return { key: MARK_KEY, target: "value", result: "equal", operand: this.#value } as const;
  }

  async #writeAll(revisions: readonly Revision[]): Promise<void> {
    const [first = []] = revisions;
    if (await this.#tryWhole(revisions.flat())) return;
    if (revisions.length === 1) {
      this.splitRevisions++;
      await this.#writeParts(first);
    } else for (const half of halvesOf(revisions)) await this.#writeAll(half);
  }

  async #writeParts(changes: Revision): Promise<void> {
    for (const half of halvesOf(changes)) {
      if (!(await this.#tryWhole(half))) await this.#writeParts(half);
    }
  }

  /** False if it is too much for one transaction, and can be split. */
  async #tryWhole(changes: Revision): Promise<boolean> {
    const canSplit = changes.length > 1;
    if (canSplit && sizeOf(changes) > BYTES_MAX) return false;
    try {
      await this.#transact(operationsFor(changes));
      return true;
    } catch (error) {
      if (canSplit && isRefused(error, TOO_MUCH)) return false;
      throw error;
    }
  }

  /** The first one depends on the revision of whatever mark there was. */
  async #transact(operations: readonly Operation[], markRevision?: number): Promise<void> {
    const key = MARK_KEY;
    const condition =
      markRevision === undefined
        ? this.#isUnchanged
        : ({ key, target: "mod", result: "equal", operand: markRevision } as const);
    const value = Buffer.from(`${this.#id} ${this.#written + 1}`);
    const { header, succeeded, responses } = await this.#send({
      kind: "txn",
      compare: [condition],
      success: [{ kind: "put", key, value }, ...operations],
      failure: [{ kind: "range", key }],
    });
    const found = responses[0]?.kind === "range" ? responses[0].kvs[0] : undefined;
    if (!succeeded && !(found !== undefined && value.equals(found.value))) {
      throw new CliError(`Another import has begun, or the key ${MARK} was changed`);
    }
    this.#written++;
    const before = (succeeded ? header?.revision : found?.modRevision) ?? 0;
    const after = this.#revision ?? before;
    if (before > after + 1) this.#gaps.push({ after, before });
    this.#revision = before;
  }

  /** What is too much for etcd's method goes in chunks, which only Holdfast takes. */
  async #send(txn: Txn): Promise<TxnReply> {
    try {
      return await this.#endpoint.call(TXN, txn);
    } catch (refusal) {
      if (!isRefused(refusal, TOO_MUCH)) throw refusal;
      return await this.#sendChunks(TXN[1].encode(txn)).catch((error: unknown) => {
        throw isRefused(error, /unknown method/) ? refusal : error;
      });
    }
  }

  #sendChunks(encoded: Uint8Array): Promise<TxnReply> {
    return this.#endpoint.attempt(async (client) => {
      const stream = client.open(IMPORT_WRITE);
      for (let at = 0; at < encoded.length; at += CHUNK_BYTES) {
        stream.send({ bytes: encoded.subarray(at, at + CHUNK_BYTES) });
      }
      stream.end();
      let reply: TxnReply | undefined;
      for await (const one of stream) reply = one;
      if (reply === undefined) throw new CliError("The target has ended a write without an answer");
      return reply;
    });
  }
}

function isRefused(error: unknown, reason: RegExp): boolean {
  return error instanceof Refusal && reason.test(error.message);
}

/** Joins revisions, to keep up with a busy source. Keys of a queue are created one by one. */
function* batchesOf(revisions: readonly Revision[]): Generator<Revision[], void> {
  let batch: Revision[] = [];
  let [operations, bytes] = [0, 0];
  for (const revision of revisions) {
    const size = sizeOf(revision);
    const fits = operations + revision.length <= SHARED.operations && bytes + size <= SHARED.bytes;
    if (batch.length > 0 && (!fits || revision.some(isQueued))) {
      yield batch;
      [batch, operations, bytes] = [[], 0, 0];
    }
    batch.push(revision);
    operations += revision.length;
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** The last change of each key: a transaction may have only one. */
function operationsFor(changes: Revision): readonly Operation[] {
  const last = new Map(changes.map((one) => [Buffer.from(one.key).toString("latin1"), one]));
  last.delete(MARK);
  const all = Array.from(
    last.values(),
    ({ key, value, lease, version }): Operation =>
      version === 0 ? { kind: "delete-range", key } : { kind: "put", key, value, lease },
  );
  if (all.length <= INNER_OPERATIONS) return all;
  return Array.from({ length: Math.ceil(all.length / INNER_OPERATIONS) }, (_, nth) => ({
    kind: "txn",
    success: all.slice(nth * INNER_OPERATIONS, (nth + 1) * INNER_OPERATIONS),
  }));
}

function halvesOf<T>(items: readonly T[]): (readonly T[])[] {
  return [items.slice(0, items.length >> 1), items.slice(items.length >> 1)];
}
