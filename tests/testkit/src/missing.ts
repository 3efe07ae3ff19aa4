/** Reasons to skip tests that need more than Node and git. */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";

/** For the option `skip`: names the first of the programs that isn't on `PATH`, or is false. */
export function missing(...programs: readonly string[]): string | false {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const absent = programs.find((name) => !folders.some((dir) => existsSync(join(dir, name))));
  return absent !== undefined && `no ${absent}`;
}

/** Like `missing`, for something that all other systems have, such as sh or SIGSTOP. */
export function missingOnWindows(what: string): string | false {
  return process.platform === "win32" && `no ${what} on Windows`;
}

/** Like `missing`. LibreSSL and older versions have the same name, but lack options. */
export function missingOpenssl(): string | false {
  const { stdout } = spawnSync("openssl", ["version"]);
  return !/^OpenSSL [3-9]/.test(String(stdout)) && "no OpenSSL 3";
}

/** Like `missing`, for a test whose processes become another user with `process.setuid`. */
export function missingSetuid(): string | false {
  if (process.getuid?.() !== 0) return "only root can become another user";
  try {
    // This changes nothing for root. Node 20 refuses it if it was built with a shared libuv.
    process.setuid?.(0);
    return false;
  } catch {
    return "no setuid in this build of Node";
  }
}
