/** The state machine of the playground: a string, to which each command appends a letter. */

import type { Entry } from "@holdfast/raft";
import type { Machine } from "@holdfast/replica";
import { decodeServiceCommand } from "@holdfast/replica";
import type { Cell } from "./history.ts";

export class Letters implements Machine<undefined> {
  text = "";

  apply(command: Uint8Array): undefined {
    this.text += String.fromCharCode(...command);
  }

  snapshot(): Iterable<Uint8Array> {
    return [bytesOf(this.text)];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.text = "";
    for await (const chunk of chunks) this.apply(chunk);
  }
}

export function bytesOf(letters: string): Uint8Array {
  return Uint8Array.from(letters, (letter) => letter.charCodeAt(0));
}

export function cellOf(entry: Entry): Cell {
  return { term: entry.term, letter: String.fromCharCode(...commandIn(entry)) };
}

/** A write that a follower has forwarded is inside a service command. */
function commandIn({ kind, data }: Entry): Iterable<number> {
  if (kind === "command") return data;
  const service = kind === "service" ? decodeServiceCommand(data) : undefined;
  return service?.kind === "apply" ? service.command : [];
}
