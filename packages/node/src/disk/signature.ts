/**
 * A signature is the part of a lock's name that says which process has made it, and when. It has
 * the time (so that the oldest sorts first), a random token, the process id and the host name.
 */

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { hostname, uptime } from "node:os";
import { codeOf } from "../system/error-code.ts";

/** The holder of a directory that any thread of this process, or copy of this module, has. */
export const THIS_PROCESS = "this process";

const SIGNATURE = /^(\d{13})\.[0-9a-f]{8}\.(\d+)\.(.*)$/;
const PS_MS_MAX = 2000;

interface Signer {
  readonly signedAt: number;
  readonly pid: number;
  readonly host: string;
}

export function newSignature(): string {
  const signedAt = String(Date.now()).padStart(13, "0");
  return `${signedAt}.${randomBytes(4).toString("hex")}.${process.pid}.${ownHost()}`;
}

export function isSignature(text: string): boolean {
  return SIGNATURE.test(text);
}

export function signerOf(signature: string): Signer {
  const [, signedAt, pid, host = ""] = SIGNATURE.exec(signature) ?? [];
  return { signedAt: Number(signedAt), pid: Number(pid), host };
}

export function describeSigner(signature: string): string {
  const { signedAt, pid, host } = signerOf(signature);
  // A container that replaces another may have the same process id and host name.
  const isSinceStart = signedAt >= Date.now() - 1000 * process.uptime();
  if (isSinceStart && pid === process.pid && host === ownHost()) return THIS_PROCESS;
  return `process ${pid} on ${host}`;
}

/**
 * Whether the signer is another process that still exists. Use it only on a system without
 * containers, where all processes see the same ids. An id is reused after a crash or a reboot, so
 * the process must also be older than the signature.
 */
export async function isSignerAlive(signature: string): Promise<boolean> {
  const { signedAt, pid, host } = signerOf(signature);
  if (pid === process.pid || !exists(pid)) return false;
  const found = await inspect(pid);
  if (found === undefined) return exists(pid) && signedAt >= Date.now() - 1000 * uptime();
  // A zombie has ended, and only waits for its parent.
  if (found.state === "Z" || found.startedAt > signedAt) return false;
  // A laptop changes its name with the network. But another name may also be that of a virtual
  // machine on a shared folder, whose ids mean nothing here. So only a suspended process counts.
  return host === ownHost() || found.state === "T";
}

function exists(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === "EPERM";
  }
}

/** The start is rounded down to seconds. Resolves with undefined if `ps` doesn't answer. */
async function inspect(pid: number): Promise<{ state: string; startedAt: number } | undefined> {
  const options = { env: { TZ: "UTC", LC_ALL: "C" }, timeout: PS_MS_MAX };
  const line = await new Promise<string>((resolve) => {
    const args = ["-o", "state=", "-o", "lstart=", "-p", String(pid)];
    execFile("/bin/ps", args, options, (_, output) => resolve(output));
  }).catch(() => "");
  const [, state = "", start] = /^(\S)\S*\s+(.+)$/.exec(line.trim()) ?? [];
  const startedAt = Date.parse(`${start} UTC`);
  return Number.isNaN(startedAt) ? undefined : { state, startedAt };
}

function ownHost(): string {
  return hostname()
    .replace(/[^\w.-]/g, "_")
    .slice(0, 32);
}
