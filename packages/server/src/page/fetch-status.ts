/** Asks an HTTP port for its status, for the live page and for the commands. */

import type { StatusPage } from "@holdfast/node";
import { isError } from "@holdfast/replica";

/** Enough to recognize a Holdfast server. */
const FIELDS = ["id", "role", "term", "leader", "log"];

/** Programs that use `fetchStatus` have no password. */
export const NEEDS_AUTH: string =
  "Auth is enabled: open this address in a browser, or give commands a peer address and a secret or certificate";

/** Resolves with the status, or with the reason why there is none. Never rejects. */
export async function fetchStatus(
  address: string,
  timeoutMs: number,
): Promise<StatusPage | string> {
  try {
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await fetch(`http://${address}/status`, { signal });
    const page = Object(await response.json().catch(() => undefined));
    if (response.status === 401) return NEEDS_AUTH;
    if (!response.ok) return String(page.message ?? `HTTP status ${response.status}`);
    return FIELDS.every((name) => name in page) ? page : "not a holdfast server";
  } catch (error) {
    const { name, message } = error as Error;
    return name === "TimeoutError" ? `no response in ${timeoutMs} ms` : (codeOf(error) ?? message);
  }
}

/** Whether a result of {@link fetchStatus} is what a peer port does with HTTP. */
export function hasHungUp(result: unknown): boolean {
  return result === "UND_ERR_SOCKET" || result === "ECONNRESET";
}

/** The actual reason for an error of `fetch`, which is in its `cause`. */
export function codeOf(error: unknown): string | undefined {
  const cause = isError(error) ? error.cause : undefined;
  return isError(cause) && "code" in cause ? String(cause.code) : undefined;
}
