/**
 * Text of settings as people write it, and as editors, shells and container tools pass it on: with
 * byte order marks, carriage returns, quotes and spaces around it.
 */

import { existsSync } from "node:fs";
import { escaped, trimmed } from "@holdfast/member";

export { escaped, trimmed };

/** Formats a value for a message: quoted and escaped if it has spaces or invisible characters. */
export function shown(text: string): string {
  if (/^[^\s\p{C}]+$/u.test(text)) return text;
  return escaped(JSON.stringify(text));
}

/** Splits a list at commas and line ends. A trailing comma is ignored; other empty items stay. */
export function itemsIn(text: string): readonly string[] {
  const items = trimmed(text)
    .split(/\s*,\s*|\s*\n\s*/)
    .map(trimmed);
  return items.length > 1 && items.at(-1) === "" ? items.slice(0, -1) : items;
}

/**
 * Finds the remains of line ends that were not understood: a carriage return inside a value, or
 * the next line of a file of variables. `node --env-file` drops carriage returns, and so joins such
 * lines. The result continues a sentence that starts with the name of the setting. It doesn't
 * show the value, as the lines that follow may hold secrets.
 */
export function lineEndFlaw(text: string): string | undefined {
  const remedy = "save the file that sets it with LF or CRLF line ends";
  const hasReturn = itemsIn(text).some((item) => item.includes("\r"));
  const joined = /(?:HOLDFAST|ETCD)_[A-Z_]+(?==)/.exec(text)?.[0];
  // Earlier releases made directories with such names, and a member must not leave its data behind.
  if ((!hasReturn && joined === undefined) || existsSync(pathIn(text))) return undefined;
  if (hasReturn) return `has a stray carriage return (\\r): remove it, or ${remedy}`;
  return `runs on into the line of ${joined}, as after a stray carriage return: ${remedy}`;
}

/**
 * Trims a path, unless the untrimmed one exists: earlier releases took paths as they came, and a
 * member must not leave its data behind.
 */
export function pathIn(text: string): string {
  const path = trimmed(text);
  return path === text || existsSync(text) ? text : path;
}

/**
 * The text of a file in UTF-8, or in UTF-16 as Windows PowerShell writes it. Invalid bytes become
 * U+FFFD, or with `fatal` throw `TypeError`.
 */
export function textIn(bytes: Uint8Array, options?: { readonly fatal: boolean }): string {
  const [first, second] = bytes;
  const isBig = (first === 0xfe && second === 0xff) || first === 0;
  const isLittle = (first === 0xff && second === 0xfe) || second === 0;
  if (isBig) return new TextDecoder("utf-16be", options).decode(bytes);
  return new TextDecoder(isLittle ? "utf-16le" : "utf-8", options).decode(bytes);
}
