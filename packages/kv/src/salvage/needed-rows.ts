/** Decides which of the rows that can be read from a damaged pack belong to the snapshot. */

import type { Row } from "../packs/pack-block.ts";
import { hasBit } from "../snapshot/read-frames.ts";
import type { Frame } from "../snapshot/snapshot-frame.ts";
import { exactRows, ROW_TAG, type ScannedRow, type Span } from "./scan-pack.ts";

/** A search in damaged bytes doesn't find longer rows. That keeps its time linear. */
const LEGIBLE_BYTES_MAX = 1024;

export type Finding =
  | ({ readonly kind: "needed" | "unneeded" } & ScannedRow)
  /** Needed rows may be missing here. `suspects` are unchecked, and good only as names. */
  | { readonly kind: "hole"; readonly suspects: readonly Row[] };

/** In the order of the pack. `lost` is the number of needed rows that the findings lack. */
export function findingsIn(
  spans: readonly Span[],
  bytes: Uint8Array,
  { pack, compactedRevision }: Frame & { readonly pack: NonNullable<Frame["pack"]> },
): { readonly findings: readonly Finding[]; readonly lost: number } {
  /** How many of the rows before each one are needed. */
  const before = new Int32Array(pack.rows + 1);
  for (let nth = 0; nth < pack.rows; nth++) {
    before[nth + 1] = (before[nth] ?? 0) + Number(hasBit(pack.needed, nth));
  }
  const unread = spans.reduce((left, { rows }) => left - (rows?.length ?? 0), pack.rows);
  const gaps = spans.filter(({ rows }) => rows === undefined).length;
  const findings: Finding[] = [];
  let [read, gapsPassed] = [0, 0];
  const judge = (scanned: ScannedRow): Finding => {
    // Between two gaps, any number of the unread rows may come before this one.
    const first = read + (gapsPassed === gaps ? unread : 0);
    const end = read + (gapsPassed > 0 ? unread : 0) + 1;
    const needed = (before[end] ?? 0) - (before[first] ?? 0);
    read++;
    if (needed === 0) return { kind: "unneeded", ...scanned };
    const isNeeded = needed === end - first || scanned.row.modRevision >= compactedRevision;
    return isNeeded ? { kind: "needed", ...scanned } : { kind: "hole", suspects: [scanned.row] };
  };
  for (const { start, end, rows } of spans) {
    if (rows === undefined) {
      gapsPassed++;
      findings.push({ kind: "hole", suspects: legibleRows(bytes.subarray(start, end)) });
    } else findings.push(...rows.map(judge));
  }
  const lost = (before[pack.rows] ?? 0) - findings.filter(({ kind }) => kind === "needed").length;
  return { findings: lost > 0 ? findings : findings.filter(({ kind }) => kind !== "hole"), lost };
}

/** What looks like rows in bytes that have no valid checksum. */
function legibleRows(bytes: Uint8Array): readonly Row[] {
  const found: Row[] = [];
  for (let at = bytes.indexOf(ROW_TAG); at >= 0; at = bytes.indexOf(ROW_TAG, at + 1)) {
    const [low = 0, high = 0] = [bytes[at + 1], bytes[at + 2]];
    const [start, length] = low < 128 ? [at + 2, low] : [at + 3, low - 128 + 128 * high];
    // A row begins with its key, which has the same tag.
    if (bytes[start] !== ROW_TAG || length > LEGIBLE_BYTES_MAX) continue;
    const [row] = exactRows(bytes.subarray(at, start + length)) ?? [];
    if (row === undefined || row.modRevision <= 0) continue;
    found.push(row);
    at = start + length - 1;
  }
  return found;
}
