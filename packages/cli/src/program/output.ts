/** Output of the commands: lines, tables, and colors and progress on terminals. */

import { oneLine, UNPRINTABLE } from "@holdfast/node";

export { oneLine };

const COLORS = { red: 31, green: 32, yellow: 33, blue: 34, magenta: 35, cyan: 36 } as const;

export type Color = keyof typeof COLORS;

/**
 * Follows NO_COLOR (https://no-color.org) and FORCE_COLOR. By default, only terminals get colors.
 */
export function wantsColor(
  env: Readonly<Record<string, string | undefined>>,
  stream: { readonly isTTY?: boolean },
): boolean {
  if ((env["NO_COLOR"] ?? "") !== "") return false;
  const forced = env["FORCE_COLOR"];
  if (forced !== undefined) return forced !== "0" && forced !== "false";
  return stream.isTTY === true;
}

export function paint(color: Color, text: string): string {
  return `\x1b[${COLORS[color]}m${text}\x1b[39m`;
}

/** Aligns columns to their widest cell, with two spaces in between. Each row is one line. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const all = [header, ...rows].map((row) => row.map(oneLine));
  const widths = header.map((_, column) =>
    all.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0),
  );
  const line = (row: readonly string[]): string =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join("  ")
      .trimEnd();
  return all.map(line).join("\n");
}

/** A size for people: `8.4 MB`. */
export function bytesText(bytes: number): string {
  const units = ["kB", "MB", "GB", "TB"];
  let size = bytes;
  let unit = "bytes";
  while (size >= 1000 && units.length > 0) {
    size /= 1000;
    unit = units.shift() ?? unit;
  }
  return `${unit === "bytes" ? size : size.toFixed(1)} ${unit}`;
}

/** A reader that has gone is noticed after at most this many lines. */
const LINES_PER_CHECK = 1000;

/** Maximum length of bytes shown as text. */
const SHOWN_BYTES = 200;

/**
 * Bytes as text on one line, escaped as by {@link cell}. Long ones are cut, with their length at
 * the end.
 */
export function printable(bytes: Uint8Array, bytesMax: number = SHOWN_BYTES): string {
  const isCut = bytes.length > bytesMax;
  const shown = bytes.subarray(0, bytesMax);
  const text = decodeUtf8(shown, isCut);
  const escaped =
    text === undefined
      ? cell(Buffer.from(shown).toString("latin1")).replaceAll(
          /[^ -~]/g,
          (byte) => `\\x${byte.charCodeAt(0).toString(16)}`,
        )
      : cell(text);
  return isCut ? `${escaped}... (${bytes.length} bytes)` : escaped;
}

/** Like {@link oneLine}, for data in a list: with backslashes doubled, it can be read back. */
export function cell(text: string): string {
  return oneLine(text.replaceAll("\\", "\\\\"));
}

/** Like {@link oneLine}, but keeps lines and tabs. */
export function harmless(text: string): string {
  return text.replaceAll(/[^\n\t]+/g, oneLine);
}

/** Like {@link harmless}, with the escapes of JSON, which thus stays valid and means the same. */
export function harmlessJson(text: string): string {
  const escaped = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replaceAll(UNPRINTABLE, (character) =>
    "\n\t".includes(character) ? character : character.split("").map(escaped).join(""),
  );
}

/** Undefined for bytes that aren't text. After a cut, the last character may be incomplete. */
export function decodeUtf8(bytes: Uint8Array, isCut = false): string | undefined {
  try {
    const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
    return decoder.decode(bytes, { stream: isCut });
  } catch {
    return undefined;
  }
}

/** What the last line of the terminal shows. */
let progress: string | undefined;

/** Shows a short line on a terminal, until the next one or other output. Undefined removes it. */
export function showProgress(text: string | undefined): void {
  if (!process.stderr.isTTY || text === progress) return;
  process.stderr.write(`\r\x1b[K${oneLine(text ?? "")}`);
  progress = text;
}

/** Passes the chunks on, and shows how many bytes they had so far. */
export async function* withProgress(
  verb: string,
  chunks: AsyncIterable<Uint8Array>,
  expectedBytes?: number,
): AsyncGenerator<Uint8Array> {
  const total = expectedBytes === undefined ? "" : ` of about ${bytesText(expectedBytes)}`;
  let bytes = 0;
  showProgress(verb);
  for await (const chunk of chunks) {
    bytes += chunk.length;
    showProgress(`${verb}: ${bytesText(bytes)}${total}`);
    yield chunk;
  }
}

/**
 * Escapes all controls except tabs and line breaks. Text from elsewhere that must stay on its line
 * goes through {@link table}, `lineOf` or {@link oneLine}.
 */
export function printLine(text: string): void {
  showProgress(undefined);
  process.stdout.write(`${harmlessJson(text)}\n`);
}

/** One line after a label, which may be painted. */
export function printLabeled(label: string, line: string): void {
  process.stdout.write(`${label} ${oneLine(line)}\n`);
}

/** Waits for a slow reader. Resolves with false if the reader has gone, as `head` does. */
export function write(data: string | Uint8Array): Promise<boolean> {
  return new Promise((resolve) => process.stdout.write(data, (error) => resolve(!error)));
}

/**
 * Prints a line for each item, like {@link printLine}. It waits for a slow reader, and stops if the
 * reader has gone. Resolves with the number of items that it has taken.
 */
export async function printLines<T>(
  items: AsyncIterable<T> | Iterable<T>,
  lineOf: (item: T) => string,
): Promise<number> {
  let count = 0;
  for await (const item of items) {
    count++;
    printLine(lineOf(item));
    // An empty write ends after all earlier ones.
    const mustWait = process.stdout.writableNeedDrain || count % LINES_PER_CHECK === 0;
    if (mustWait && !(await write(""))) break;
  }
  return count;
}

/** Escapes like {@link printLine}. */
export function printError(text: string): void {
  showProgress(undefined);
  process.stderr.write(`${harmlessJson(text)}\n`);
}
