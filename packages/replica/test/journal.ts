/**
 * A state machine that keeps every command, to show what was applied, in which order and how often.
 */

import type { Machine, Position, ResultCodec } from "@holdfast/replica";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

export class Journal implements Machine<number> {
  lines: string[] = [];
  /** Positions of the commands that were applied here, without those from a snapshot. */
  readonly given: Position[] = [];
  restores = 0;
  snapshots = 0;
  /** Called before each command is applied. May throw, or return a promise to wait for. */
  before: ((line: string) => void | Promise<void>) | undefined;

  readonly results: ResultCodec<number> = {
    encode: (result) => bytes(String(result)),
    decode: (data) => Number(text(data)),
  };

  /** Returns the number of commands, with this one. */
  apply(command: Uint8Array, at: Position): number | Promise<number> {
    const line = text(command);
    const wait = this.before?.(line);
    if (wait === undefined) return this.#add(line, at);
    return wait.then(() => this.#add(line, at));
  }

  *snapshot(): Iterable<Uint8Array> {
    this.snapshots++;
    for (const line of this.lines) yield bytes(`${line}\n`);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let all = "";
    for await (const chunk of chunks) all += text(chunk);
    this.lines = all.split("\n").slice(0, -1);
    this.restores++;
  }

  #add(line: string, { index, term }: Position): number {
    this.given.push({ index, term });
    return this.lines.push(line);
  }
}

export function bytes(line: string): Uint8Array {
  // A call of the encoder takes as long as hundreds of characters here.
  const ascii = new Uint8Array(line.length);
  for (let at = 0; at < line.length; at++) {
    const code = line.charCodeAt(at);
    if (code > 0x7f) return ENCODER.encode(line);
    ascii[at] = code;
  }
  return ascii;
}

export function text(data: Uint8Array): string {
  return DECODER.decode(data);
}
