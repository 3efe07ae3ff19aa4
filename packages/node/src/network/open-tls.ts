/** Loads TLS only when it is needed, so that programs without it start faster. */

import { checkTls } from "../settings/check-options.ts";
import type { TlsOptions } from "../tls/credentials.ts";
import type { TlsTransport } from "./tls-transport.ts";

/** Like `TlsTransport.open`. Throws `NodeConfigError` if a file isn't named. */
export async function openTls(files: TlsOptions, host: string | undefined): Promise<TlsTransport> {
  checkTls(files);
  const { TlsTransport } = await import("./tls-transport.ts");
  return await TlsTransport.open(files, host);
}
