/**
 * What the processes of an application have seen, in files that survive `kill -9`. All processes of
 * a machine have the same steady clock, so their records can be compared.
 */

import { closeSync, openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { AppendListInput, AppendListOutput } from "@holdfast/linearizability";

export type Record =
  | ({ readonly kind: "call"; readonly call: string; readonly input: AppendListInput } & At)
  | ({ readonly kind: "ok"; readonly call: string; readonly output: AppendListOutput } & At)
  | ({ readonly kind: "failed" | "unknown"; readonly call: string } & At)
  /** At this time or later, the signal of the lease had not fired. */
  | ({ readonly kind: "held"; readonly holder: string; readonly token: number } & At);

interface At {
  readonly atMs: number;
}

const ENDING = ".records";

export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Appends to the records next to the directory of a process. */
export class RecordFile {
  readonly #file: number;

  constructor(dir: string) {
    this.#file = openSync(`${dir}${ENDING}`, "a");
  }

  add(record: Record): void {
    writeSync(this.#file, `${JSON.stringify(record)}\n`);
  }

  close(): void {
    closeSync(this.#file);
  }
}

/** The records of all processes whose directories are in `home`, in the order of time. */
export function readRecords(home: string): readonly Record[] {
  const files = readdirSync(home).filter((name) => name.endsWith(ENDING));
  const lines = files.flatMap((name) => readFileSync(join(home, name), "utf8").split("\n"));
  const records = lines.filter((line) => line !== "").map((line) => JSON.parse(line) as Record);
  return records.sort((a, b) => a.atMs - b.atMs);
}
