/**
 * Text of settings as people write it, and as editors, shells and container tools pass it on: with
 * byte order marks, carriage returns, quotes and spaces around it.
 */

import { isUtf8 } from "node:buffer";
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { escaped, trimmed } from "@holdfast/member";
import { NodeConfigError } from "../errors.ts";
import { HAS_KEY, hasKey } from "./key-text.ts";

export { escaped, trimmed };

/** Such as a misplaced `HOLDFAST_SECRET=…` or `--secret …`. */
const NAMED_SECRET = /(secret["']?[=: ]+["']?)[\w+/=,-]+/gi;

/**
 * Formats a value for a message: quoted and escaped if it has spaces or invisible characters. A
 * private key is left out, and so is a secret that follows its name.
 */
export function shown(given: string): string {
  if (hasKey(given)) return "(a private key)";
  const text = given.replace(NAMED_SECRET, "$1...");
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
 * Finds what must be refused without being shown. That is a private key, or the remains of line
 * ends that were not understood: a carriage return inside a value, or the next line of a file of
 * variables, which may hold a secret. `node --env-file` drops carriage returns, and so joins such
 * lines. The result continues a sentence that starts with the name of the setting.
 */
export function hiddenFlaw(text: string): string | undefined {
  if (hasKey(text)) return HAS_KEY;
  const remedy = "save the file that sets it with LF or CRLF line ends";
  const hasReturn = itemsIn(text).some((item) => item.includes("\r"));
  const joined = /(?:HOLDFAST|ETCD)_[A-Z_]+(?==)/.exec(text)?.[0];
  if (hasReturn) return `has a stray carriage return (\\r): remove it, or ${remedy}`;
  if (joined === undefined) return undefined;
  return `runs on into the line of ${joined}, as after a stray carriage return: ${remedy}`;
}

/**
 * Trims the path in the setting `source`. Throws `NodeConfigError` if the untrimmed path exists,
 * because it is then unclear which one is meant, and a member must not leave its data behind. It
 * also throws for a private key.
 */
export function pathIn(source: string, text: string): string {
  if (hasKey(text)) throw new NodeConfigError(source, HAS_KEY);
  const path = trimmed(text);
  if (path === text || !existsSync(text)) return path;
  const problem = `stands for ${shown(path)}, but ${shown(text)} exists`;
  throw new NodeConfigError(source, `${problem}: rename that to ${shown(path)}, or move it away`);
}

/**
 * Throws `NodeConfigError` if `dir` has no data, but a directory beside it with the same trimmed
 * name has. A directory has data if it has `dataFile`. Earlier releases stored data under names
 * such as `data\r`, and a user who corrects only the setting must not get an empty cluster.
 */
export function checkUntrimmedNames(dir: string, dataFile: string): void {
  const path = resolve(dir);
  if (existsSync(join(path, dataFile))) return;
  const other = namesIn(dirname(path))
    .filter((name) => trimmed(name) === basename(path))
    .map((name) => join(dirname(path), name))
    .find((sibling) => existsSync(join(sibling, dataFile)));
  if (other === undefined) return;
  const move = existsSync(path) ? "move its files into" : "rename that to";
  const problem = `${shown(path)} has no data, but ${shown(other)} has`;
  throw new NodeConfigError("dir", `${problem}: ${move} ${shown(path)}, or move it away`);
}

/**
 * The text of a file in UTF-8, without its byte order mark. Throws `TypeError` for other bytes, and
 * for zeros, which would let UTF-16 pass. The message never quotes the content.
 */
export function textIn(bytes: Uint8Array): string {
  if (isUtf8(bytes) && !bytes.includes(0)) return new TextDecoder().decode(bytes);
  throw new TypeError("it is not text in UTF-8: save it with that encoding");
}

/** Lists a directory, or nothing if that fails: a parent may be missing, or closed to this user. */
function namesIn(dir: string): readonly string[] {
  try {
    return readdirSync(dir);
  } catch {
    return [];
  }
}
