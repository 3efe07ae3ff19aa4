/** `holdfast get`, `put`, `del` and `watch`: the keys of the store, as `cluster.kv` sees them. */

import { buffer } from "node:stream/consumers";
import type { Keys, KvChange, KvItem } from "@holdfast/node";
import { shown, TTL_MAX_MS } from "@holdfast/node";
import { EXIT_NOT_FOUND, UsageError } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import { type Flag, type Settings, wholeNumber } from "../program/flags.ts";
import { jsonOf } from "../program/json.ts";
import {
  decodeUtf8,
  harmless,
  printable,
  printError,
  printLine,
  write,
} from "../program/output.ts";
import { CLIENT_FLAGS, withClient } from "../remote/client.ts";

const PREFIX_FLAG: Flag = { name: "prefix", help: "All keys that begin with KEY" };
const ANY_COUNT = { fallback: 0, min: 1, max: Number.MAX_SAFE_INTEGER };
const CHUNK_LENGTH = 64 << 10;

export const get: Command = {
  call: "holdfast get",
  summary: "Print the value of a key, or keys with their values; exit code 3 if the key is missing",
  operands: ["[KEY]"],
  flags: [
    PREFIX_FLAG,
    { name: "limit", value: "NUMBER", help: "With --prefix: only the first keys" },
    { name: "after", value: "KEY", help: "With --prefix: only the keys after this one" },
    ...CLIENT_FLAGS,
  ],
  examples: [
    "holdfast get greeting",
    "holdfast get --prefix users/ --json",
    "holdfast get --prefix",
  ],
  async run(settings, [key]) {
    const keys = keysIn(this, settings, key);
    const limit = wholeNumber(settings, "limit", ANY_COUNT);
    if (typeof keys === "string") return await getOne(settings, keys);
    const items = await withClient(settings, ({ kv }, limits) =>
      kv.list(keys, { limit, after: settings.get("after"), ...limits }),
    );
    await printItems(items, settings.has("json"));
    return 0;
  },
};

export const put: Command = {
  call: "holdfast put",
  summary: "Set a key to a value, or to the bytes on standard input",
  operands: ["KEY", "[VALUE]"],
  flags: [{ name: "ttl-ms", value: "MS", help: "Delete the key after this time" }, ...CLIENT_FLAGS],
  examples: ["holdfast put greeting hello", "holdfast put logo < logo.png"],
  async run(settings, [key = "", text]) {
    if (key === "") throw new UsageError("KEY is empty");
    const ttlMs = wholeNumber(settings, "ttl-ms", { ...ANY_COUNT, max: TTL_MAX_MS });
    if (text === undefined && process.stdin.isTTY) {
      throw new UsageError("VALUE is missing: give it after the key, or on standard input");
    }
    const value = text ?? (await buffer(process.stdin));
    const revision = await withClient(settings, ({ kv }, limits) =>
      kv.put(key, value, { ...limits, ...(ttlMs > 0 && { ttlMs }) }),
    );
    if (settings.has("json")) printLine(jsonOf({ revision }));
    return 0;
  },
};

export const del: Command = {
  call: "holdfast del",
  summary: "Delete a key or all with a prefix, and print how many there were",
  operands: ["[KEY]"],
  flags: [PREFIX_FLAG, { name: "all", help: "All keys, instead of KEY" }, ...CLIENT_FLAGS],
  examples: ["holdfast del greeting", "holdfast del --prefix sessions/"],
  async run(settings, [key]) {
    const isAll = settings.has("all");
    if (isAll && key !== undefined) throw new UsageError("Give either KEY or --all, not both");
    // As from a variable that isn't set.
    if (!isAll && !key && settings.has("prefix")) {
      throw new UsageError("The prefix is empty: to delete all keys, use --all");
    }
    const keys = isAll ? { prefix: "" } : keysIn(this, settings, key);
    const deleted = await withClient(settings, ({ kv }, limits) => kv.delete(keys, limits));
    printLine(settings.has("json") ? jsonOf({ deleted }) : String(deleted));
    return 0;
  },
};

export const watch: Command = {
  call: "holdfast watch",
  summary: "Print each change of a key, or of all with a prefix, until Ctrl-C",
  operands: ["[KEY]"],
  flags: [
    PREFIX_FLAG,
    { name: "revision", value: "NUMBER", help: "Begin with this revision (default: the next one)" },
    ...CLIENT_FLAGS,
  ],
  examples: ["holdfast watch greeting", "holdfast watch --prefix users/ --json"],
  async run(settings, [key]) {
    const keys = keysIn(this, settings, key);
    const revision = wholeNumber(settings, "revision", ANY_COUNT);
    const lineOf = settings.has("json") ? changeJson : changeText;
    await withClient(settings, async ({ kv }, limits) => {
      const changes = kv.watch(keys, { revision });
      // A watch would wait in silence for a cluster that has no leader.
      await kv.list(keys, { limit: 1, ...limits });
      for await (const change of changes) if (!(await write(`${lineOf(change)}\n`))) return;
    });
    return 0;
  },
};

function keysIn({ call }: Command, settings: Settings, key: string | undefined): Keys {
  if (settings.has("prefix")) return { prefix: key ?? "" };
  if (key === undefined) throw new UsageError(`KEY is missing; see ${call} --help`);
  if (key === "") throw new UsageError("KEY is empty");
  return key;
}

async function getOne(settings: Settings, key: string): Promise<number> {
  const item = await withClient(settings, ({ kv }, limits) => kv.get(key, limits));
  if (settings.has("json")) printLine(jsonOf(item && fieldsOf(item)));
  else if (item === undefined) printError(`holdfast get: There is no key ${shown(key)}`);
  // Files and pipes get the bytes as they are.
  else await write(process.stdout.isTTY ? forTerminal(item.bytes) : item.bytes);
  return item === undefined ? EXIT_NOT_FOUND : 0;
}

/** Prints in chunks, because the text of all items may be several times as large as they are. */
async function printItems(items: readonly KvItem[], isJson: boolean): Promise<void> {
  let text = isJson ? "[" : "";
  for (const [nth, item] of items.entries()) {
    text += isJson ? `${nth > 0 ? "," : ""}${jsonOf(fieldsOf(item))}` : `${columnsOf(item)}\n`;
    if (text.length < CHUNK_LENGTH) continue;
    if (!(await write(text))) return;
    text = "";
  }
  await write(isJson ? `${text}]\n` : text);
}

function forTerminal(bytes: Uint8Array): string {
  const text = harmless(decodeUtf8(bytes) ?? printable(bytes, bytes.length));
  return text.endsWith("\n") ? text : `${text}\n`;
}

function columnsOf({ keyBytes, bytes }: KvItem): string {
  return [keyBytes, bytes].map((one) => printable(one, one.length)).join("\t");
}

function fieldsOf({ keyBytes, bytes, revision, createRevision }: KvItem): object {
  return { ...fieldOf("key", keyBytes), ...fieldOf("value", bytes), revision, createRevision };
}

/** What isn't UTF-8 is in `keyBase64` or `valueBase64`. */
function fieldOf(name: string, content: Uint8Array): object {
  const text = decodeUtf8(content);
  return text === undefined ? { [`${name}Base64`]: content } : { [name]: text };
}

function changeText({ keyBytes, revision, item }: KvChange): string {
  if (item !== undefined) return `${revision}\tput\t${columnsOf(item)}`;
  return `${revision}\tdel\t${printable(keyBytes, keyBytes.length)}`;
}

function changeJson({ keyBytes, revision, item }: KvChange): string {
  if (item !== undefined) return jsonOf({ type: "put", ...fieldsOf(item) });
  return jsonOf({ type: "del", ...fieldOf("key", keyBytes), revision });
}
