/** Reads and judges the file to which all workers append. Its order is that of real time. */

import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Which code a worker has at its start. */
export interface Release {
  readonly version: 1 | 2;
  /** The time limit of writes, and the TTL of locks. Default: those of Holdfast. */
  readonly patienceMs: number | undefined;
}

export interface Note {
  /** `ending` is written before a worker closes or is killed. Only a member has `applied`. */
  readonly kind:
    | ("ready" | "ending" | "closed" | "warned" | "failed")
    | ("applied" | "acknowledged" | "entered" | "left" | "ran");
  readonly pid: number;
  readonly values: readonly (string | number)[];
}

export class Journal {
  readonly #file: string;
  readonly #notes: Note[] = [];
  #readBytes = 0;

  constructor(dir: string) {
    this.#file = join(dir, "journal");
    appendFileSync(this.#file, "");
  }

  get notes(): readonly Note[] {
    const bytes = readFileSync(this.#file);
    const end = bytes.lastIndexOf("\n") + 1;
    for (const line of bytes.toString("utf8", this.#readBytes, end).split("\n").slice(0, -1)) {
      // A kill can cut a write short, and the next note then continues its line.
      this.#notes.push(JSON.parse(line.slice(line.lastIndexOf('{"kind'))));
    }
    this.#readBytes = end;
    return this.#notes;
  }

  /** The workers that are ready, oldest first. */
  get workers(): readonly number[] {
    const ended = new Set(this.pidsOf("ending"));
    return this.pidsOf("ready").filter((pid) => !ended.has(pid));
  }

  of(kind: Note["kind"], from = 0): readonly Note[] {
    return this.notes.slice(from).filter((note) => note.kind === kind);
  }

  pidsOf(kind: Note["kind"], from = 0): readonly number[] {
    return [...new Set(this.of(kind, from).map(({ pid }) => pid))];
  }

  kill(pid: number): void {
    appendFileSync(this.#file, `${JSON.stringify({ kind: "ending", pid, values: [] })}\n`);
    process.kill(pid, "SIGKILL");
  }

  /** `ids` is the final state. */
  checkWrites(ids: readonly string[]): void {
    assert.equal(new Set(ids).size, ids.length, "A write was applied twice");
    for (const { values } of this.of("acknowledged")) {
      assert.equal(ids[Number(values[1]) - 1], values[0], "An acknowledged write is lost");
    }
  }

  check(): void {
    assert.deepEqual(this.of("failed"), []);
    this.#checkAlone("applied", "Two members have run at once");
    this.#checkAlone("entered", "Two workers have held the lock");
    const ended = new Set<number>();
    let last: Note | undefined;
    for (const note of this.notes) {
      if (note.kind === "ending") ended.add(note.pid);
      if (note.kind !== "ran") continue;
      const stepMs = last === undefined ? 1000 : Number(note.values[0]) - Number(last.values[0]);
      const wasCutOff = stepMs === 0 && ended.has(Number(last?.pid));
      assert.ok(
        stepMs === 1000 || wasCutOff,
        `Missed or repeated: ${JSON.stringify([last, note])}`,
      );
      last = note;
    }
  }

  /** A worker follows another only once that has left or is ending, and then it never returns. */
  #checkAlone(kind: "applied" | "entered", problem: string): void {
    const [ended, replaced] = [new Set<number>(), new Set<number>()];
    let owner: number | undefined;
    for (const { kind: seen, pid } of this.notes) {
      if (seen === "ending") ended.add(pid);
      if (seen === "left" && kind === "entered" && pid === owner) owner = undefined;
      if (seen !== kind || pid === owner) continue;
      const isFree = owner === undefined || ended.has(owner);
      assert.ok(isFree && !replaced.has(pid), `${problem}: ${owner} and ${pid}`);
      replaced.add(owner ?? 0);
      owner = pid;
    }
  }
}
