/** Reads and judges the file to which all workers append. Its order is that of real time. */

import assert from "node:assert/strict";
import { appendFileSync, closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";

/** Which code a worker has at its start. */
export interface Release {
  readonly version: 1 | 2;
  /** The time limit of writes, and the TTL of locks. Default: those of Holdfast. */
  readonly patienceMs: number | undefined;
}

export interface Note {
  /**
   * `ending` is written before a worker closes or is killed. Only a member has `hosts` and
   * `applied`. `lost` is about a worker's own lock, and `blocks` begins a job that outlasts a TTL.
   */
  readonly kind:
    | ("started" | "ready" | "ending" | "closed" | "logged" | "warned" | "failed")
    | ("hosts" | "applied" | "acknowledged" | "rejected" | "unknown")
    | ("entered" | "left" | "lost" | "ran" | "blocks" | "unblocked");
  readonly pid: number;
  readonly values: readonly (string | number)[];
}

const KILLED = "killed";

export class Journal {
  readonly #file: string;
  readonly #notes: Note[] = [];
  #readBytes = 0;

  constructor(dir: string) {
    this.#file = join(dir, "journal");
    appendFileSync(this.#file, "");
  }

  get notes(): readonly Note[] {
    const file = openSync(this.#file, "r");
    const buffer = Buffer.alloc(fstatSync(file).size - this.#readBytes);
    const bytes = buffer.subarray(0, readSync(file, buffer, { position: this.#readBytes }));
    closeSync(file);
    const end = bytes.lastIndexOf("\n") + 1;
    for (const line of bytes.toString("utf8", 0, end).split("\n").slice(0, -1)) {
      // A kill can cut a write short, and the next note then continues its line.
      this.#notes.push(JSON.parse(line.slice(line.lastIndexOf('{"kind'))));
    }
    this.#readBytes += end;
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

  add({ kind, pid, values }: Note): void {
    appendFileSync(this.#file, `${JSON.stringify({ kind, pid, values })}\n`);
  }

  noteKill(pid: number): void {
    this.add({ kind: "ending", pid, values: [KILLED] });
  }

  kill(pid: number): void {
    this.noteKill(pid);
    process.kill(pid, "SIGKILL");
  }

  /** `ids` is the final state, or one that was read after the first `count` notes. */
  checkWrites(ids: readonly string[], count?: number): void {
    const applied = new Set(ids);
    assert.equal(applied.size, ids.length, "A write was applied twice");
    for (const { kind, values } of this.notes.slice(0, count)) {
      if (kind !== "acknowledged") continue;
      assert.equal(ids[Number(values[1]) - 1], values[0], "An acknowledged write is lost");
    }
    for (const { values } of this.of("rejected")) {
      assert.ok(!applied.has(String(values[0])), `A write was applied after ${values[1]}`);
    }
  }

  /** For the workers of one directory. */
  check(): void {
    this.checkCalls();
    this.#checkMembers();
  }

  checkCalls(): void {
    assert.deepEqual(this.of("failed"), []);
    this.#checkHolders();
    this.#checkRuns();
  }

  #checkRuns(): void {
    const ended = new Set<number>();
    let last: Note | undefined;
    let isLastBlocked = false;
    for (const note of this.notes) {
      if (note.kind === "ending") ended.add(note.pid);
      // A run whose end isn't recorded yet is repeated if its worker blocks beyond the TTL.
      if (note.kind === "blocks" && note.pid === last?.pid) isLastBlocked = true;
      if (note.kind !== "ran") continue;
      const stepMs = last === undefined ? 1000 : Number(note.values[0]) - Number(last.values[0]);
      const wasCutOff = stepMs === 0 && (isLastBlocked || ended.has(Number(last?.pid)));
      assert.ok(
        stepMs === 1000 || wasCutOff,
        `Missed or repeated: ${JSON.stringify([last, note])}`,
      );
      [last, isLastBlocked] = [note, false];
    }
  }

  /** A member follows another only once that is ending, and the earlier one never returns. */
  #checkMembers(): void {
    const [ended, replaced] = [new Set<number>(), new Set<number>()];
    let host: number | undefined;
    for (const { kind, pid } of this.notes) {
      if (kind === "ending") ended.add(pid);
      if (kind !== "applied" || pid === host) continue;
      const isFree = host === undefined || ended.has(host);
      assert.ok(isFree && !replaced.has(pid), `Two members have run at once: ${host} and ${pid}`);
      replaced.add(host ?? 0);
      host = pid;
    }
  }

  /** A holder follows another only once that has left, was killed, or blocks beyond its TTL. */
  #checkHolders(): void {
    const killed = new Set<number>();
    let [holder, token]: [number | undefined, number] = [undefined, 0];
    for (const { kind, pid, values } of this.notes) {
      if (kind === "ending" && values[0] === KILLED) killed.add(pid);
      if ((kind === "left" || kind === "blocks") && pid === holder) holder = undefined;
      if (kind !== "entered") continue;
      const isFree = holder === undefined || killed.has(holder);
      assert.ok(isFree, `Two workers have held the lock: ${holder} and ${pid}`);
      assert.ok(Number(values[0]) > token, `The fencing token of ${pid} isn't above ${token}`);
      [holder, token] = [pid, Number(values[0])];
    }
  }
}
