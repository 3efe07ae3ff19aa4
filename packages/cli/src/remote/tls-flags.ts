/** The flags for TLS between nodes. */

import type { TlsOptions } from "@holdfast/node";
import { type Flag, required, type Settings } from "../program/flags.ts";

export const TLS_FLAGS: readonly Flag[] = [
  {
    name: "tls-certificate",
    value: "FILE",
    help: "Use TLS between members, with this certificate",
  },
  { name: "tls-key", value: "FILE", help: "Private key of the certificate" },
  { name: "tls-ca", value: "FILE", help: "CA that signs the certificates of all members" },
  { name: "tls-crl", value: "FILE", help: "Refuse the certificates on this revocation list" },
];

/** Certificate, key and CA belong together. */
export function parseTls(settings: Settings): TlsOptions | undefined {
  if (!TLS_FLAGS.some(({ name }) => settings.has(name))) return undefined;
  return {
    certificateFile: required(settings, "tls-certificate"),
    keyFile: required(settings, "tls-key"),
    caFile: required(settings, "tls-ca"),
    ...(settings.has("tls-crl") && { crlFile: required(settings, "tls-crl") }),
  };
}

/** The library's errors tell a program to change its option `tls`. A command has flags instead. */
export function namingTlsFlags(message: string): string {
  return message
    .replaceAll(
      "the option tls is needed here, too",
      "add --tls-certificate, --tls-key and --tls-ca",
    )
    .replaceAll("the option tls must be left out here, too", "leave out the --tls flags");
}
