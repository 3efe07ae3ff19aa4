/**
 * The sessions in a snapshot: they come first, then the bytes of the state machine (sessions-5).
 * Layout: docs/internals/disk-format.md, "Snapshots".
 */

import type { Index } from "@holdfast/raft";
import { assert, EMPTY } from "@holdfast/raft";
import { UNRECORDED_FORMAT } from "../basics/formats.ts";
import type { Position } from "../basics/machine.ts";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { SerialMap } from "../pending/serial-map.ts";
import { SLICE_BYTES } from "../store/snapshots/image.ts";
import type { Kept, Session } from "./session.ts";

/** The replicated state that a replica keeps beside the state machine. */
export interface SavedPart {
  /** In the order of the map. */
  readonly sessions: ReadonlyMap<Index, Session>;
  readonly termStarts: readonly Position[];
  /** The cluster format at the last entry of the snapshot. */
  readonly format: number;
}

const LENGTH_BYTES = 4;

/** Encodes the part, with its length. */
export function encodePart({ sessions, termStarts, format }: SavedPart): Uint8Array {
  const body = new ByteWriter(1 << 10);
  body.count(termStarts.length);
  for (const { index, term } of termStarts) {
    body.count(index);
    body.count(term);
  }
  body.count(sessions.size);
  for (const [id, session] of sessions) writeSession(body, id, session);
  // Until a format is recorded, members of the previous release must be able to read the part.
  if (format > UNRECORDED_FORMAT) body.count(format);
  const whole = new ByteWriter(LENGTH_BYTES + body.length);
  whole.u32(body.length);
  whole.raw(body.view());
  return whole.take();
}

/** Reads the part from the start of a snapshot. Returns it with the rest of the chunks. */
export async function readPart(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ readonly part: SavedPart; readonly rest: AsyncGenerator<Uint8Array> }> {
  const front = new Front(chunks);
  const length = new ByteReader(await front.take(LENGTH_BYTES)).u32();
  const reader = new ByteReader(await front.take(length));
  const termStarts = reader.list(() => ({ index: reader.count(), term: reader.count() }));
  const sessions = new Map(reader.list(() => readSession(reader)));
  const format = reader.isDone ? UNRECORDED_FORMAT : reader.count();
  if (!reader.isDone) {
    // If the file is damaged, reading it to the end throws the error that says so.
    for await (const _chunk of front.rest());
    assert(false, "sessions: invalid part of a snapshot");
  }
  return { part: { sessions, termStarts, format }, rest: front.rest() };
}

/** `part`, then the bytes of the state machine. */
export async function* withPart<T>(
  part: Uint8Array,
  chunks: Iterable<T> | AsyncIterable<T>,
): AsyncGenerator<T | Uint8Array> {
  yield part;
  yield* chunks;
}

function writeSession(writer: ByteWriter, id: Index, session: Session): void {
  const { client, nth, ttlMs, usedAt, floor, answers } = session;
  for (const field of [id, client, nth, ttlMs, usedAt, floor, answers.size]) writer.count(field);
  for (const [seq, { index, term, result }] of answers) {
    writer.count(seq - floor);
    writer.count(index);
    writer.count(term);
    // 0 means no result.
    writer.count(result === undefined ? 0 : result.length + 1);
    if (result !== undefined) writer.raw(result);
  }
}

function readSession(reader: ByteReader): [Index, Session] {
  const [id, client, nth] = [reader.count(), reader.count(), reader.count()];
  const [ttlMs, usedAt, floor] = [reader.count(), reader.count(), reader.count()];
  const answers = new SerialMap(
    reader.list((): [number, Kept] => {
      const seq = floor + reader.count();
      const [index, term, length] = [reader.count(), reader.count(), reader.count()];
      return [seq, { index, term, result: length === 0 ? undefined : reader.raw(length - 1) }];
    }),
  );
  let resultBytes = 0;
  for (const { result } of answers.values()) resultBytes += result?.length ?? 0;
  return [id, { client, nth, ttlMs, usedAt, floor, answers, resultBytes }];
}

/** Reads the first bytes of a stream at once, and then the rest. */
class Front {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** What has arrived and wasn't taken yet. */
  #left: Uint8Array = EMPTY;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Fewer bytes if there are no more. */
  async take(bytes: number): Promise<Uint8Array> {
    const taken = new ByteWriter(Math.min(bytes, SLICE_BYTES));
    while (taken.length < bytes) {
      if (this.#left.length === 0) {
        const { done, value } = await this.#chunks.next();
        if (done === true) break;
        this.#left = value;
      }
      const part = this.#left.subarray(0, bytes - taken.length);
      this.#left = this.#left.subarray(part.length);
      taken.raw(part);
    }
    return taken.take();
  }

  async *rest(): AsyncGenerator<Uint8Array> {
    try {
      if (this.#left.length > 0) yield this.#left;
      yield* { [Symbol.asyncIterator]: () => this.#chunks };
    } finally {
      // Closes the file if nobody reads it to the end.
      await this.#chunks.return?.();
    }
  }
}
