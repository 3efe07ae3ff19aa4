/** etcd's config file: YAML with the names of the flags, and two sections for TLS. */

import { escaped, shown } from "@holdfast/node";
import { UsageError } from "../../program/cli-error.ts";
import { refusalOf } from "../../program/refusals.ts";
import { readConfigText } from "../config-file.ts";
import type { Given } from "./etcd-settings.ts";
import { ETCD_SETTINGS, plainName } from "./setting-names.ts";

type Row = readonly [string, Given];

/** The sections, and how the flags for their keys begin. */
const SECTIONS = new Map([
  ["client-transport-security", ["", "client-cert-", "client-"]],
  ["peer-transport-security", ["peer-", "peer-cert-"]],
]);

/**
 * The settings by the names of their flags, also those that are unknown. A key that can't be read
 * has a row with a `refusal`. Rejects with `CliError` if the file as a whole is wrong.
 */
export async function readYamlFile(file: string): Promise<readonly Row[]> {
  const rows = rowsIn(await parse(file), `Config file ${file}`, (key, value) => {
    const prefixes = SECTIONS.get(key);
    if (prefixes === undefined) {
      return [rowOf(plainName(key), value, `${shownKey(key)} in ${file}`)];
    }
    return rowsIn(value ?? new Map(), `${key} in ${file}`, (inner, item) => {
      const source = `${key}.${shownKey(inner)} in ${file}`;
      const names = prefixes.map(
        (prefix) => prefix + inner.replace(/^skip-client-san.*/, "skip-client-san-verification"),
      );
      const name = names.find(
        (one) => ETCD_SETTINGS.has(one) && /cert|key|tls|ca-|crl|san/.test(one),
      );
      if (name !== undefined) return [rowOf(name, item, source)];
      return [refusedRow("", source, "is not a setting for TLS: correct its name, or remove it")];
    });
  });
  // In etcd 3.5, this setting has its default only as a flag.
  const noMode = rowOf("auto-compaction-mode", "", file);
  if (rows.some(([name]) => ETCD_SETTINGS.has(name))) return [noMode, ...rows];
  const refused = rows.flatMap(([, { refusal }]) => refusal ?? []);
  if (refused.length > 0) throw refusalOf(refused);
  throw new UsageError(`Config file ${file} has no setting of etcd, such as "name: db1"`);
}

async function parse(file: string): Promise<unknown> {
  const text = readConfigText(file);
  // The library doesn't end a line there, so a comment would swallow the next setting.
  if (/\r(?!\n)/.test(text)) {
    const remedy = "save it with LF or CRLF line ends";
    throw new UsageError(`Config file ${file} has a stray carriage return: ${remedy}`);
  }
  const yaml = await import("yaml");
  try {
    // Values stay text, so that a name like 007 or 1e3 isn't changed.
    const options = { schema: "failsafe", merge: true, mapAsMap: true, logLevel: "error" } as const;
    return yaml.parse(text, { customTags: ["null"], ...options });
  } catch (cause) {
    // The message quotes the file after its first line, and in that line after a colon.
    const [first = ""] = (cause as Error).message.split(/:?\n/);
    const why = first.replace(/(?<=\S): .*?(?= at line \d+, column \d+$|$)/, "");
    throw new UsageError(`Config file ${file} is not YAML: ${escaped(why)}`, { cause });
  }
}

/** Calls `read` for each key of the file or of a section. As for etcd, its case doesn't matter. */
function rowsIn(
  value: unknown,
  what: string,
  read: (key: string, item: unknown) => readonly Row[],
): readonly Row[] {
  if (!(value instanceof Map)) return [refusedRow("", what, 'must have lines like "name: value"')];
  return [...value].flatMap(([key, item]) => {
    const name = String(key);
    // YAML takes a no-break space for a part of the key, so the setting would be ignored.
    if (!/[\s\p{C}]/u.test(name)) return read(name.toLowerCase().replaceAll("_", "-"), item);
    const problem = `has a space or an invisible character in the key ${shownKey(name)}`;
    return [refusedRow("", what, problem)];
  });
}

/** Shows a key up to its first odd character. What follows may be a value, and so a secret. */
function shownKey(key: string): string {
  const start = /^[\s\p{C}]*[\w.-]*/u.exec(key)?.[0] ?? "";
  return shown(start === key ? key : `${start}...`);
}

function rowOf(name: string, value: unknown, source: string): Row {
  const items: unknown[] = Array.isArray(value) ? value : [value ?? ""];
  const isText = items.every((item) => typeof item === "string");
  if (!isText && ETCD_SETTINGS.get(name)?.kind === "honored") {
    return refusedRow(name, source, "must be a value or a list of values");
  }
  return [name, { text: items.join(","), source }];
}

/** `name` is empty if the mistake belongs to no setting. */
function refusedRow(name: string, source: string, problem: string): Row {
  return [name, { text: "", source, refusal: new UsageError(`${source} ${problem}`) }];
}
