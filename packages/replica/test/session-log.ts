/** A log that is applied to sessions and to a machine that counts its commands. */

import type { Entry } from "@holdfast/raft";
import type { ResultCodec } from "@holdfast/replica";
import { type Answer, Sessions } from "../src/sessions/sessions.ts";
import { encodeServiceCommand, type ServiceCommand } from "../src/wire/service-command.ts";
import { bytes, text } from "./journal.ts";

export const TEXTS: ResultCodec<string> = { encode: bytes, decode: text };
export const TTL_MS = 1000;

/** What an entry does: a service command, or a plain one as text. */
export type Content = ServiceCommand | string;

export class SessionLog {
  readonly entries: Entry[] = [];
  readonly sessions: Sessions<string>;
  /** The commands that the machine was given. */
  given: string[] = [];
  /** The answers to commands of sessions, in order. */
  readonly answers: string[] = [];
  /** The log time of the next entry. */
  time = 0;
  term = 1;

  readonly #results: ResultCodec<string> | "none";
  #clients = 0;

  constructor(results: ResultCodec<string> | "none" = TEXTS) {
    this.#results = results;
    this.sessions = new Sessions(results === "none" ? undefined : results);
    this.sessions.watcher = {
      opened: (session) => this.answers.push(`opened ${session}`),
      answered: ({ session, seq }, answer) =>
        this.answers.push(`${session}.${seq} ${answerText(answer)}`),
    };
  }

  /** Appends and applies an entry. Returns the answer to it, or the last one before. */
  add(content: Content): string {
    const entry = {
      index: this.entries.length + 1,
      term: this.term,
      time: this.time,
      ...(typeof content === "string"
        ? { kind: "command" as const, data: bytes(content) }
        : { kind: "service" as const, data: encodeServiceCommand(content) }),
    };
    this.entries.push(entry);
    this.apply(entry);
    return this.answers.at(-1) ?? "";
  }

  /** Opens a session for a new client. Returns its id. */
  open(): number {
    this.add({ kind: "open", client: ++this.#clients, nth: 1, ttlMs: TTL_MS });
    return this.entries.length;
  }

  apply(entry: Entry): void {
    const command = this.sessions.take(entry);
    if (command === undefined) return;
    this.given.push(text(command));
    this.sessions.applied(`${text(command)} is ${this.given.length}`);
  }

  /** Another replica that has the state of this one from a snapshot. */
  async restored(): Promise<SessionLog> {
    const other = new SessionLog(this.#results);
    const index = this.entries.length;
    const saved = this.sessions.save(index);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      // Small pieces first, as the reader must join them.
      for (const byte of saved.subarray(0, 1000)) yield Uint8Array.of(byte);
      yield saved.subarray(1000);
      yield bytes("the machine");
    }
    let rest = "";
    for await (const chunk of await other.sessions.restore(chunks(), index)) rest += text(chunk);
    if (rest !== "the machine") throw new Error(`The machine got ${rest}`);
    other.entries.push(...this.entries);
    other.given = [...this.given];
    Object.assign(other, { time: this.time, term: this.term });
    return other;
  }
}

function answerText(answer: Answer<string>): string {
  if (answer.kind === "applied") return `${answer.result} at ${answer.index}^${answer.term}`;
  if (answer.kind === "result-lost") return `lost at ${answer.index}^${answer.term}`;
  return answer.kind;
}
