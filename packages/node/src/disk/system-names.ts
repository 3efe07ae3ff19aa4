/**
 * Names of the operating system, which one process at a time can own, and which end with it. They
 * are abstract Unix sockets on Linux, where each network namespace has its own, and pipes on
 * Windows.
 *
 * Node 20 pads an abstract name with zero bytes, and later versions don't. To the kernel those are
 * two names, so processes on different versions of Node would miss each other. A later version can
 * use the padded name too, so it listens at both, and looks for both.
 */

import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { codeOf } from "../system/error-code.ts";
import { listening } from "./directory-claims.ts";

const PREFIXES: Partial<Record<NodeJS.Platform, string>> = {
  linux: "\0holdfast-",
  win32: "\\\\.\\pipe\\holdfast-",
};
const PREFIX = PREFIXES[process.platform];
/** The size of the path in the address of a Unix socket on Linux. */
const PATH_BYTES = 108;
const NO_DESCRIPTORS = ["EMFILE", "ENFILE"];

/** Whether a name and its padded form are different sockets here. Undefined until it is tried. */
let hasTwoForms: boolean | undefined = process.platform === "linux" ? undefined : false;

/**
 * The paths at which the owner of a name listens. There are none on a system without such names.
 * Rejects if the process can't open a socket.
 */
export async function systemPathsOf(name: string): Promise<readonly string[]> {
  if (PREFIX === undefined) return [];
  hasTwoForms ??= await tryBothForms();
  return hasTwoForms ? [PREFIX + name, padded(PREFIX + name)] : [PREFIX + name];
}

/** Whether this process listens at both forms of a name. Call it after `systemPathsOf`. */
export function usesBothForms(): boolean {
  return hasTwoForms === true;
}

/**
 * Whether the owner of a name can be sure that no other process has another form of it. Node 20
 * can't connect to the form without padding, so it looks into the kernel's list of sockets.
 */
export function ownsEveryForm(name: string): boolean {
  try {
    return usesBothForms() || !readFileSync("/proc/self/net/unix", "latin1").includes(`${name}\n`);
  } catch {
    return false;
  }
}

/** The padding depends on the runtime and on its libuv, so a version number wouldn't tell. */
async function tryBothForms(): Promise<boolean> {
  const path = `${PREFIX}probe-${randomBytes(8).toString("hex")}`;
  const [plain, other] = [createServer(), createServer()];
  try {
    await listening(plain, path);
    await listening(other, padded(path));
    return true;
  } catch (error) {
    if (NO_DESCRIPTORS.includes(codeOf(error))) throw error;
    return false;
  } finally {
    plain.close();
    other.close();
  }
}

function padded(path: string): string {
  return path.padEnd(PATH_BYTES, "\0");
}
