/**
 * The flags `--client` and `--metrics`, which open a server's ports besides its peer port.
 *
 * The secret protects only the peer port, and a plain client port serves all data to anyone. So a
 * server with a secret or TLS opens a plain client port only if its operator has written `http://`.
 */

import { type Access, addressIn, isClosed, type TlsOptions } from "@holdfast/node";
import type { ServerOptions } from "@holdfast/server";
import { refusing } from "../program/addresses.ts";
import { UsageError } from "../program/cli-error.ts";
import type { Flag, Settings } from "../program/flags.ts";

export const PORT_FLAGS: readonly Flag[] = [
  {
    name: "client",
    value: "URL",
    help: "Serve all data by gRPC and HTTP: http://HOST:PORT to anyone, https:// by certificate",
  },
  { name: "metrics", value: "HOST:PORT", help: "Serve only health checks and metrics here" },
];

/** The options of `openServer` that the two flags give. */
export interface ClientPorts extends Pick<ServerOptions, "client" | "clientTls"> {
  readonly listenMetrics?: readonly string[];
}

const HTTPS = /^https:\/\//i;

/** `access` is that of the peer port. Throws `UsageError`. */
export function clientPortsIn(settings: Settings, access: Access): ClientPorts {
  const [client, metrics] = ["client", "metrics"].map((name) => portIn(settings, name, access));
  if (client !== undefined && isClosed(access) && !/^https?:/i.test(settings.get("client") ?? "")) {
    throw new UsageError(plainRefusal(client, access));
  }
  const hasTls = [client, metrics].some((port) => HTTPS.test(port ?? ""));
  return {
    ...(client !== undefined && { client }),
    ...(metrics !== undefined && { listenMetrics: [metrics] }),
    ...(hasTls && access.tls !== undefined && { clientTls: clientTlsOf(access.tls) }),
  };
}

/**
 * The command line without `--metrics HOST:PORT`. etcd has a flag of that name too, for the level
 * of detail, so only a value other than an address shows that the settings are etcd's.
 */
export function withoutMetricsPort(argv: readonly string[]): readonly string[] {
  return argv.filter(
    (word, at) =>
      !/^--metrics=.*[:\d]/.test(word === "--metrics" ? `${word}=${argv[at + 1]}` : word),
  );
}

/** The value of a flag as `host:port` or `https://host:port`, or undefined if it is absent. */
function portIn(settings: Settings, name: string, { tls }: Access): string | undefined {
  const text = settings.get(name);
  if (text === undefined) return undefined;
  const address = addressIn(text.replace(HTTPS, ""), refusing(name));
  if (!HTTPS.test(text)) return address;
  if (tls !== undefined) return `https://${address}`;
  throw new UsageError(
    `--${name} https://${address} needs a certificate: add --tls-certificate, --tls-key and --tls-ca`,
  );
}

function plainRefusal(address: string, { tls }: Access): string {
  const secure = tls === undefined ? "" : `https://${address} to demand a certificate, or `;
  return (
    `--client ${address} would serve all data without ${tls === undefined ? "the secret" : "TLS"}: ` +
    `leave it out, or write ${secure}http://${address} to serve anyone who can reach that port`
  );
}

/** With a CA, the port demands a certificate of that CA from each client. */
function clientTlsOf(tls: TlsOptions): NonNullable<ServerOptions["clientTls"]> {
  const { certificateFile, keyFile, caFile, crlFile } = tls;
  return { certificateFile, keyFile, caFile, ...(crlFile !== undefined && { crlFile }) };
}
