/** Reasons to skip tests that need other programs than Node, git and sh. */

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

/** Like `missing`. LibreSSL and older versions have the same name, but lack options. */
export function missingOpenssl(): string | false {
  const { stdout } = spawnSync("openssl", ["version"]);
  return !/^OpenSSL [3-9]/.test(String(stdout)) && "no OpenSSL 3";
}
