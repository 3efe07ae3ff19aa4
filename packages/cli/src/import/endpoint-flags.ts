/** The flags that say how to reach each end of an import. */

import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import {
  certificatesOf,
  itemsIn,
  pairOf,
  parseTlsFile,
  shown,
  type TlsFile,
  textIn,
  trustIn,
  unusedListIn,
} from "@holdfast/node";
import { lineOf, UsageError } from "../program/cli-error.ts";
import { type Flag, missing, required, type Settings } from "../program/flags.ts";
import { printError } from "../program/output.ts";
import type { EndpointOptions } from "./endpoint.ts";

export function endpointFlags(flag: string, what: string): readonly Flag[] {
  return [
    { name: flag, value: "URL,...", help: `Client URLs of ${what}` },
    { name: `${flag}-ca`, value: "FILE", help: "CA of its certificates (default: those of Node)" },
    { name: `${flag}-certificate`, value: "FILE", help: "Client certificate for it" },
    { name: `${flag}-key`, value: "FILE", help: "Private key of that certificate" },
    { name: `${flag}-user`, value: "NAME", help: "Sign in as this user, who needs the role root" },
    { name: `${flag}-password-file`, value: "FILE", help: "Has the password of that user" },
  ];
}

/** Throws `UsageError` or `TlsError`. */
export function parseEndpoint(settings: Settings, flag: string): EndpointOptions {
  const given = (name: string): boolean => settings.has(`${flag}-${name}`);
  const read = (name: string): TlsFile => tlsFileIn(settings, `${flag}-${name}`);
  const hasIdentity = given("certificate") || given("key");
  const hasTls = hasIdentity || given("ca");
  const urls = itemsIn(required(settings, flag)).map((text) => urlIn(flag, text, hasTls));
  if (urls.length === 0) throw missing(flag);
  const tls = {
    // Whatever NODE_TLS_REJECT_UNAUTHORIZED says.
    rejectUnauthorized: true,
    ...(given("ca") && trustIn(certificatesOf(read("ca")), required(settings, `${flag}-ca`))),
    ...(hasIdentity && identityIn(flag, read("certificate"), read("key"))),
  };
  if (!given("user") && !given("password-file")) return { flag, urls, tls };
  const name = required(settings, `${flag}-user`);
  // Spaces may be part of a password, but the line end and the blank lines after it are not.
  const password = fileIn(settings, `${flag}-password-file`, textIn).replace(/[\r\n]\s*$/, "");
  return { flag, urls, tls, user: { name, password } };
}

function urlIn(flag: string, text: string, hasTls: boolean): string {
  const whole = text.includes("://") ? text : `${hasTls ? "https" : "http"}://${text}`;
  const url = URL.canParse(whole) ? new URL(whole) : undefined;
  if (url?.protocol === "https:" || (url?.protocol === "http:" && !hasTls)) return url.origin;
  const example = hasTls
    ? "https://10.0.0.1:2379, because of its TLS flags"
    : "http://10.0.0.1:2379";
  throw new UsageError(`--${flag} must have URLs like ${example}, got ${shown(text)}`);
}

function identityIn(flag: string, certificate: TlsFile, key: TlsFile): SecureContextOptions {
  try {
    const pair = pairOf(certificate, key);
    createSecureContext(pair);
    return pair;
  } catch (cause) {
    const flags = `--${flag}-certificate and --${flag}-key`;
    throw new UsageError(`${flags} must be a pair of PEM files: ${lineOf(cause)}`, { cause });
  }
}

function tlsFileIn(settings: Settings, name: string): TlsFile {
  const file = parseTlsFile(
    fileIn(settings, name, (bytes) => bytes),
    required(settings, name),
  );
  const unused = unusedListIn(file);
  if (unused !== undefined) printError(unused);
  return file;
}

function fileIn<T>(settings: Settings, name: string, decode: (bytes: Buffer) => T): T {
  const path = required(settings, name);
  try {
    return decode(readFileSync(path));
  } catch (cause) {
    throw new UsageError(`--${name}: cannot read ${shown(path)}: ${lineOf(cause)}`, { cause });
  }
}
