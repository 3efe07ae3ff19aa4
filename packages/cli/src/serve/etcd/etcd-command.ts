/** What scripts expect of the command `etcd`, besides that it takes the settings. */

import { basename } from "node:path";
import { version } from "../../version.ts";

/** Whether the program was started through a link named `etcd`. It is `holdfast serve` then. */
export function isNamedEtcd(): boolean {
  return basename(process.argv[1] ?? "") === "etcd";
}

/** Whether this switch is on, in Go's syntax. */
export function asksFor(name: "version" | "help", argv: readonly string[]): boolean {
  const pattern = new RegExp(`^--?${name}(=(1|t|true))?$`, "i");
  return argv.some((word) => pattern.test(word));
}

/** Scripts choose flags and API by etcd's first line, so it has the version that clients get. */
export function versionLines(etcdVersion: string): string {
  return `etcd Version: ${etcdVersion}\nHoldfast Version: ${version()}`;
}
