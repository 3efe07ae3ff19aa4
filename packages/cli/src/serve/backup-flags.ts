/** The flags of `holdfast serve` for backups. They also work among the settings of etcd. */

import type { BackupOptions, Env } from "@holdfast/node";
import { BACKUP_DEFAULTS, backupFromEnv, variableIn } from "@holdfast/node";
import { asUsage } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";
import { readEach } from "../program/refusals.ts";

export const BACKUP_FLAGS: readonly Flag[] = [
  { name: "backup-dir", value: "DIR", help: "Write backups into this directory, which must exist" },
  {
    name: "backup-every-ms",
    value: "MS",
    help: `Time between two backups (default ${BACKUP_DEFAULTS.everyMs})`,
  },
  {
    name: "backup-keep",
    value: "COUNT",
    help: `Backups of this member that are kept (default ${BACKUP_DEFAULTS.keep})`,
  },
  {
    name: "backup-restore",
    help: "If all founders are empty, restore their newest backup instead of starting empty",
  },
];

/** From the flags, or else from their variables. Throws `UsageError`, with all mistakes. */
export function backupOption(
  settings: Settings,
  env: Env = process.env,
): { readonly backup?: BackupOptions } {
  // The library stops at its first mistake, so it first gets each setting with only the directory.
  readEach(BACKUP_FLAGS, ({ name }) => asUsage(() => check(["backup-dir", name], settings, env)));
  return asUsage(() => backupFromEnv(env, settings));
}

/** Reads only these flags and their variables. Throws `NodeConfigError`. */
function check(names: readonly string[], settings: Settings, env: Env): void {
  const variables = names.map((name) => `HOLDFAST_${name.toUpperCase().replaceAll("-", "_")}`);
  backupFromEnv(
    Object.fromEntries(variables.map((variable) => [variable, variableIn(env, variable)])),
    new Map([...settings].filter(([name]) => names.includes(name))),
  );
}
