/**
 * How a process proves that it belongs to a cluster: with certificates, or with a shared secret.
 * No message here shows a value, because any value may be a secret.
 */

import { randomBytes } from "node:crypto";
import { parseAddress } from "../basics/address.ts";
import { itemsIn, trimmed } from "../basics/written.ts";
import { NodeConfigError } from "../errors.ts";
import type { InternalTlsOptions, TlsOptions } from "../tls/credentials.ts";
import { type Env, variableIn } from "./variable-names.ts";

/** The options that say who may connect. */
export interface AccessOptions {
  /**
   * The cluster's secret, from `openssl rand -hex 32`. Connections are encrypted, and both ends
   * prove that they have it. In a list, or in a text with commas, the first entry is used to
   * connect, and every entry is accepted. The entry `none` stands for plain TCP. It isn't used
   * beside `tls`. Default: `HOLDFAST_SECRET`.
   */
  readonly secret?: string | readonly string[] | undefined;
  /**
   * Files for mutual TLS, in place of a secret. Set it on all members or on none. Default: the
   * files in `HOLDFAST_TLS_CERTIFICATE`, `HOLDFAST_TLS_KEY` and `HOLDFAST_TLS_CA`.
   */
  readonly tls?: TlsOptions | undefined;
}

/** These options with their defaults. At most one is set. A client with neither dials plain TCP. */
export interface Access {
  readonly secret?: readonly string[];
  readonly tls?: InternalTlsOptions;
}

/** The entry of a list of secrets that stands for plain TCP. */
export const NO_SECRET = "none";

/** Whoever sees a handshake can test guesses offline, so a password won't do. */
const STRONG = /^[\w+/=-]{32,}$/;
const TLS_NAMES = ["HOLDFAST_TLS_CERTIFICATE", "HOLDFAST_TLS_KEY", "HOLDFAST_TLS_CA"];
const TLS_CRL = "HOLDFAST_TLS_CRL";
const MAKE_ONE = "make one with `openssl rand -hex 32`";
const MISSING =
  `is not set, but a member with an address needs a secret or TLS: ${MAKE_ONE}, and give the same ` +
  "one to all members and clients; a running cluster without one begins with none,SECRET, and none " +
  "alone lets in everyone who can reach the port";

/** Applies the defaults from the environment. Throws `NodeConfigError`. */
export function accessIn(options: AccessOptions): Access {
  // No option may turn off in silence what the variables for TLS ask for.
  const tls = options.tls ?? tlsFromEnv(process.env).tls;
  if (tls !== undefined) return { tls: withRevocations(tls) };
  if (options.secret !== undefined) return { secret: secretsIn("secret", options.secret) };
  const secret = secretsFromEnv(process.env);
  return secret === undefined ? {} : { secret };
}

/** Like {@link accessIn}, for a member that others reach at its address. */
export function requireAccess(options: AccessOptions): Access {
  const access = accessIn(options);
  if (access.tls !== undefined || access.secret !== undefined) return access;
  throw new NodeConfigError("HOLDFAST_SECRET", MISSING);
}

/**
 * Like {@link accessIn}, for a member without an address. It adds a random secret to the list. A
 * `none` in the variable is about the network, so it doesn't open this member to local users.
 */
export function accessOrDrawn(options: AccessOptions): Access {
  const { tls, secret = [] } = accessIn(options);
  if (tls !== undefined) return { tls };
  const given = secret.filter((one) => one !== NO_SECRET || options.secret !== undefined);
  return { secret: [randomBytes(32).toString("hex"), ...given] };
}

/** Replaces `secret` and `tls` in the options with `access`, which then needs no defaults. */
export function withAccess<T extends AccessOptions>(options: T, access: Access): T {
  const { secret: _secret, tls: _tls, ...others } = options;
  return { ...others, ...access } as T;
}

/** The list in `HOLDFAST_SECRET`; undefined if that is not set. Throws `NodeConfigError`. */
export function secretsFromEnv(env: Env): readonly string[] | undefined {
  const text = variableIn(env, "HOLDFAST_SECRET");
  return text === undefined ? undefined : secretsIn("HOLDFAST_SECRET", text);
}

/** The option `tls`, if one of its variables is set. Throws `NodeConfigError`. */
export function tlsFromEnv(env: Env): Pick<Access, "tls"> {
  const isSet = (name: string): boolean => variableIn(env, name) !== undefined;
  if (![...TLS_NAMES, TLS_CRL].some(isSet)) return {};
  const fileIn = (name: string): string => {
    const file = trimmed(variableIn(env, name) ?? "");
    if (file !== "") return file;
    const remedy = `name a file in each of ${TLS_NAMES.join(", ")}, or unset all HOLDFAST_TLS_ variables`;
    throw new NodeConfigError(name, `is ${isSet(name) ? "empty" : "not set"}: ${remedy}`);
  };
  const [certificateFile = "", keyFile = "", caFile = ""] = TLS_NAMES.map(fileIn);
  const list = isSet(TLS_CRL) && { crlFile: fileIn(TLS_CRL) };
  return { tls: { certificateFile, keyFile, caFile, ...list } };
}

/**
 * Accepts certificates for the host in `name` at any address. Replicas are called at their IP
 * addresses, and have certificates for the name (discovery-8).
 */
export function certifiedFor(name: string, access: Access): Access {
  const { tls } = access;
  // Anything else gets its own error later.
  if (typeof tls !== "object") return access;
  return { tls: { ...tls, sharedName: parseAddress(name).host } };
}

/** Whether callers can prove anything. A list like `none,SECRET` counts too. */
export function isClosed({ tls, secret = [] }: Access): boolean {
  return tls !== undefined || secret.some((one) => one !== NO_SECRET);
}

/** Adds the list in the variable to files that have none. Anything else gets its error later. */
function withRevocations(tls: TlsOptions): TlsOptions {
  const crlFile = variableIn(process.env, TLS_CRL);
  if (crlFile === undefined || typeof tls !== "object" || tls.crlFile !== undefined) return tls;
  return { ...tls, crlFile: trimmed(crlFile) };
}

function secretsIn(field: string, given: unknown): readonly string[] {
  const texts = [given].flat();
  if (!texts.every((one) => typeof one === "string")) {
    throw new NodeConfigError(field, `must be text, or a list of texts: ${MAKE_ONE}`);
  }
  const text = texts.join(",");
  if (trimmed(text) === "") throw new NodeConfigError(field, `is empty: ${MAKE_ONE}`);
  const secrets = itemsIn(text);
  const weak = secrets.findIndex((one) => one !== NO_SECRET && !STRONG.test(one));
  if (weak < 0) return secrets;
  const which = secrets.length > 1 ? `has a weak secret as entry ${weak + 1}` : "is too weak";
  const rule = "a secret has at least 32 random characters of hex or base64";
  throw new NodeConfigError(field, `${which}, as ${rule}: ${MAKE_ONE}`);
}
