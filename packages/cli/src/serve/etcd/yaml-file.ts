/** etcd's config file: YAML with the names of the flags, and two sections for TLS. */

import { escaped, shown } from "@holdfast/node";
import { UsageError } from "../../program/cli-error.ts";
import { readConfigText } from "../config-file.ts";
import type { Given } from "./etcd-settings.ts";
import { ETCD_SETTINGS, plainName } from "./setting-names.ts";

type Row = readonly [string, Given];

/** The sections, and how the flags for their keys begin. */
const SECTIONS = new Map([
  ["client-transport-security", ["", "client-cert-", "client-"]],
  ["peer-transport-security", ["peer-", "peer-cert-"]],
]);

/** By the names of the flags, also those that are unknown. Rejects with `CliError`. */
export async function readYamlFile(file: string): Promise<readonly Row[]> {
  const rows = entriesOf(await parse(file), `Config file ${file}`).flatMap(([key, value]) => {
    const prefixes = SECTIONS.get(key);
    if (prefixes === undefined)
      return [rowOf(plainName(key), value, `${shownKey(key)} in ${file}`)];
    return entriesOf(value ?? new Map(), `${key} in ${file}`).map(([inner, item]) => {
      const source = `${key}.${shownKey(inner)} in ${file}`;
      const names = prefixes.map(
        (prefix) => prefix + inner.replace(/^skip-client-san.*/, "skip-client-san-verification"),
      );
      const name = names.find(
        (one) => ETCD_SETTINGS.has(one) && /cert|key|tls|ca-|crl|san/.test(one),
      );
      if (name === undefined) throw new UsageError(`${source} is not a setting for TLS`);
      return rowOf(name, item, source);
    });
  });
  // In etcd 3.5, this setting has its default only as a flag.
  const noMode = rowOf("auto-compaction-mode", "", file);
  if (rows.some(([name]) => ETCD_SETTINGS.has(name))) return [noMode, ...rows];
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

/** As for etcd, the case of a key doesn't matter. */
function entriesOf(value: unknown, what: string): readonly (readonly [string, unknown])[] {
  if (!(value instanceof Map)) throw new UsageError(`${what} must have lines like "name: value"`);
  return Array.from(value, ([key, item]) => {
    const name = String(key);
    // YAML takes a no-break space for a part of the key, so the setting would be ignored.
    if (/[\s\p{C}]/u.test(name)) {
      throw new UsageError(
        `${what} has a space or an invisible character in the key ${shownKey(name)}`,
      );
    }
    return [name.toLowerCase().replaceAll("_", "-"), item];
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
    throw new UsageError(`${source} must be a value or a list of values`);
  }
  return [name, { text: items.join(","), source }];
}
