/**
 * Text of settings as people write it, and as editors, shells and container tools pass it on: with
 * byte order marks, carriage returns, quotes and spaces around it.
 */

import { existsSync } from "node:fs";

/** Spaces of all kinds, the byte order mark, and other characters without a width. */
const AROUND = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|“([^“”]*)”|‘([^‘’]*)’)$/;

/** Removes the spaces, invisible characters and matching quotes around a value. */
export function trimmed(text: string): string {
  const bare = text.replace(AROUND, "");
  const inner = QUOTED.exec(bare)?.findLast((group) => group !== undefined);
  return inner === undefined ? bare : trimmed(inner);
}

/** Formats a value for a message: quoted and escaped if it has spaces or invisible characters. */
export function shown(text: string): string {
  if (/^[^\s\p{C}]+$/u.test(text)) return text;
  return escaped(JSON.stringify(text));
}

/** Escapes the characters that are invisible or look like a plain space. */
export function escaped(text: string): string {
  const codeOf = (char: string): string => (char.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
  return text.replace(/(?! )[\s\p{C}]/gu, (char) => `\\u${codeOf(char)}`);
}

/** Splits a list at commas and line ends. A trailing comma is ignored; other empty items stay. */
export function itemsIn(text: string): readonly string[] {
  const items = trimmed(text)
    .split(/\s*,\s*|\s*\n\s*/)
    .map(trimmed);
  return items.length > 1 && items.at(-1) === "" ? items.slice(0, -1) : items;
}

/**
 * Trims a path, unless the untrimmed one exists: earlier releases took paths as they came, and a
 * member must not leave its data behind.
 */
export function pathIn(text: string): string {
  const path = trimmed(text);
  return path === text || existsSync(text) ? text : path;
}

/** The text of a file in UTF-8, or in UTF-16 as Windows PowerShell writes it. */
export function textIn(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const isBig = (first === 0xfe && second === 0xff) || first === 0;
  const isLittle = (first === 0xff && second === 0xfe) || second === 0;
  if (isBig) return new TextDecoder("utf-16be").decode(bytes);
  return new TextDecoder(isLittle ? "utf-16le" : "utf-8").decode(bytes);
}
