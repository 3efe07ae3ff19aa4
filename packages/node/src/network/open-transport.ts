/** Chooses the transport of a member or a client. */

import type { Access } from "../settings/access.ts";
import { checkTls } from "../settings/check-options.ts";
import { transportOfSecrets } from "./secret-transport.ts";
import type { Transport } from "./transport.ts";

/**
 * `host` is the one at which others reach this member; a client has none. Rejects with `TlsError`,
 * or with `NodeConfigError` if a file isn't named.
 */
export async function openTransport({ tls, secret }: Access, host?: string): Promise<Transport> {
  if (tls === undefined) return transportOfSecrets(secret);
  checkTls(tls);
  // The code for certificate files is loaded only when it is needed, so that programs start faster.
  const { TlsTransport } = await import("./tls-transport.ts");
  return await TlsTransport.open(tls, host);
}
