/** Checks the option `backup`, and reads it from flags and variables. */

import { isAbsolute, relative, resolve, sep } from "node:path";
import type { BackupOptions } from "@holdfast/member";
import { pathIn, shown, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import { checkObject, need } from "./check-options.ts";
import { directoryIn } from "./written-options.ts";

/** A setting as text, if it is given, and what its user calls it. */
export type BackupSetting = readonly [source: string, text: string | undefined];

const NUMBERS = ["everyMs", "keep"] as const;
const NUMBER_RULE = "must be a whole number, 1 or more";
const SWITCH_RULE = "must be true or false";
const PATH_RULE = "must be a path, not a URL (copy backups to object storage with rclone)";

/** Returns the option with an absolute path. Throws `NodeConfigError`. */
export function checkBackup(backup: BackupOptions, dataDir: string): BackupOptions {
  checkObject(backup, ["dir", "restore", ...NUMBERS], "backup");
  const isPath = typeof backup.dir === "string" && /^[^\0]+$/.test(trimmed(backup.dir));
  need(isPath, "backup.dir", "must name a directory", backup.dir);
  const dir = resolve(directoryIn("backup.dir", backup.dir));
  need(!/^\w{2,}:\/\//.test(trimmed(backup.dir)), "backup.dir", PATH_RULE, backup.dir);
  for (const name of NUMBERS) {
    const value = backup[name];
    need(value === undefined || isCount(value), `backup.${name}`, NUMBER_RULE, value);
  }
  const { restore = false } = backup;
  need(typeof restore === "boolean", "backup.restore", SWITCH_RULE, restore);
  // A data directory that is invalid gets its own error.
  const isApart = typeof dataDir !== "string" || dataDir === "" || isOutside(dir, dataDir);
  need(isApart, "backup.dir", "must be outside the data directory", backup.dir);
  return { ...backup, dir };
}

/** Compares the paths as they are written, without following links. */
export function isOutside(dir: string, dataDir: string): boolean {
  const way = relative(dataDir, dir);
  return isAbsolute(way) || way.split(sep)[0] === "..";
}

/** Undefined if no setting is given. Throws `NodeConfigError` with the source of a wrong one. */
export function backupIn(
  settings: Readonly<Record<keyof BackupOptions, BackupSetting>>,
): BackupOptions | undefined {
  const [dirSource, dir] = settings.dir;
  const numbers: { everyMs?: number; keep?: number } = {};
  for (const name of NUMBERS) {
    const [source, text] = settings[name];
    if (text === undefined) continue;
    if (dir === undefined) throw new NodeConfigError(source, `has no effect without ${dirSource}`);
    const number = /^\d+$/.test(trimmed(text)) ? Number(trimmed(text)) : 0;
    if (!isCount(number)) throw new NodeConfigError(source, `${NUMBER_RULE}, got ${shown(text)}`);
    numbers[name] = number;
  }
  const restore = isOn(settings.restore);
  if (dir === undefined && restore) {
    throw new NodeConfigError(settings.restore[0], `has no effect without ${dirSource}`);
  }
  if (dir === undefined) return undefined;
  // A template that has left it empty must not turn backups off in silence.
  if (trimmed(dir) === "") throw new NodeConfigError(dirSource, "is empty: fill it in or unset it");
  return { dir: pathIn(dirSource, dir), ...numbers, ...(restore && { restore }) };
}

function isOn([source, text = "false"]: BackupSetting): boolean {
  if (/^(true|1)$/i.test(trimmed(text))) return true;
  if (/^(false|0)$/i.test(trimmed(text))) return false;
  throw new NodeConfigError(source, `${SWITCH_RULE}, got ${shown(text)}`);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 1;
}
