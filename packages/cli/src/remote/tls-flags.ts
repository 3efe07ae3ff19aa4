/** The flags for TLS between nodes. */

import { type Access, accessIn, type TlsOptions, trimmed, variableIn } from "@holdfast/node";
import { asUsage } from "../program/cli-error.ts";
import { type Flag, required, type Settings } from "../program/flags.ts";

export const TLS_FLAGS: readonly Flag[] = [
  {
    name: "tls-certificate",
    value: "FILE",
    help: "Use TLS between members, with this certificate (default: HOLDFAST_TLS_CERTIFICATE)",
  },
  {
    name: "tls-key",
    value: "FILE",
    help: "Private key of the certificate (default: HOLDFAST_TLS_KEY)",
  },
  {
    name: "tls-ca",
    value: "FILE",
    help: "CA that signs the certificates of all members (default: HOLDFAST_TLS_CA)",
  },
  { name: "tls-crl", value: "FILE", help: "Refuse the certificates on this revocation list" },
];

/** The files in the flags, or else the files or secret in the variables. Throws `UsageError`. */
export function parseAccess(settings: Settings): Access {
  return asUsage(() => accessIn({ tls: parseTls(settings) }));
}

/** Undefined if no flag is given. Otherwise the variables fill in what the flags leave out. */
export function parseTls(flags: Settings): TlsOptions | undefined {
  if (!TLS_FLAGS.some(({ name }) => flags.has(name))) return undefined;
  const settings = new Map<string, string>();
  for (const { name } of TLS_FLAGS) {
    const variable = `HOLDFAST_${name.toUpperCase().replace("-", "_")}`;
    const file = flags.get(name) ?? asUsage(() => variableIn(process.env, variable));
    if (file !== undefined) settings.set(name, trimmed(file));
  }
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
    .replaceAll(
      "the option tls must be left out here, too",
      "leave out the --tls flags and variables",
    );
}
