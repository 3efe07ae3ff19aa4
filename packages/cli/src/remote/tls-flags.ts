/** The flags for TLS between nodes. */

import type { TlsOptions } from "holdfast/replica";
import { type Flag, missing, type Settings } from "../program/flags.ts";

export const TLS_FLAGS: readonly Flag[] = [
  { name: "tls-certificate", value: "FILE", help: "Use TLS between nodes, with this certificate" },
  { name: "tls-key", value: "FILE", help: "Private key of the certificate" },
  { name: "tls-ca", value: "FILE", help: "CA that signs the certificates of all nodes" },
];

/** The three files belong together. */
export function parseTls(settings: Settings): TlsOptions | undefined {
  if (!TLS_FLAGS.some(({ name }) => settings.has(name))) return undefined;
  const file = (name: string): string => {
    const value = settings.get(name);
    if (value === undefined) throw missing(name);
    return value;
  };
  return {
    certificateFile: file("tls-certificate"),
    keyFile: file("tls-key"),
    caFile: file("tls-ca"),
  };
}
