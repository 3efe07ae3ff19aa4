/** The flags of `holdfast serve` for backups. They also work among the settings of etcd. */

import type { BackupOptions } from "@holdfast/node";
import { BACKUP_DEFAULTS, backupFromEnv } from "@holdfast/node";
import { lineOf, UsageError } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";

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

/** From the flags, or else from their variables. Throws `UsageError`. */
export function backupOption(
  settings: Settings,
  env: Readonly<Record<string, string | undefined>> = process.env,
): { readonly backup?: BackupOptions } {
  try {
    return backupFromEnv(env, settings);
  } catch (cause) {
    throw new UsageError(lineOf(cause), { cause });
  }
}
