/** Says what is wrong with a certificate, in words that fit after its name. */

import type { X509Certificate } from "node:crypto";
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { TlsRules } from "./rules.ts";

/**
 * Undefined if the certificate is valid for one of `names`, the host names and IP addresses that a
 * node may have (tls-1). Only subject alternative names count, as in browsers.
 */
export function nameFault(
  certificate: X509Certificate,
  names: readonly string[],
): string | undefined {
  if (names.some((name) => isValidFor(certificate, name))) return undefined;
  return `is for ${hostsOf(certificate)}, not for ${names.join(" or ")}`;
}

/** False if its alternative names are only such as URIs and email addresses, or if it has none. */
export function namesHost({ subjectAltName = "" }: X509Certificate): boolean {
  // Node escapes a comma within a name.
  return /(^|, )(DNS|IP Address):/.test(subjectAltName);
}

/** Undefined if the certificate has one of the allowed names. They are compared as in etcd. */
export function allowedFault(
  certificate: X509Certificate,
  { allowedCommonNames, allowedHosts }: TlsRules,
): string | undefined {
  // Of several, the last counts.
  const name = [certificate.toLegacyObject().subject?.CN ?? ""].flat().at(-1) ?? "";
  if (allowedCommonNames?.includes(name) === false) {
    return `has the common name ${JSON.stringify(name)}, which isn't allowed`;
  }
  if (allowedHosts?.some((host) => isExactlyFor(certificate, host)) === false) {
    return `is for ${hostsOf(certificate)}, not for an allowed host`;
  }
  return undefined;
}

/** The common name in the verified certificate of the other end, if it has exactly one. */
export function commonNameOf(socket: Socket | TLSSocket): string | undefined {
  if (!("authorized" in socket && socket.authorized)) return undefined;
  const name: unknown = socket.getPeerCertificate()?.subject?.CN;
  return typeof name === "string" && name !== "" ? name : undefined;
}

/** The name for SNI, which allows neither IP addresses nor a final dot (RFC 6066, section 3). */
export function serverNameOf(host: string): string | undefined {
  const name = withoutFinalDot(host);
  return isIP(name) === 0 ? name : undefined;
}

/** Like `chainFault`, for a certificate that needs to be valid only for a client. */
export function clientFault(code: string): string {
  return code === "INVALID_PURPOSE" ? "must allow client authentication" : chainFault(code);
}

/** Like `chainFault`, for a certificate that needs to be valid only for a server. */
export function serverFault(code: string): string {
  return code === "INVALID_PURPOSE" ? "must allow server authentication" : chainFault(code);
}

/** `code` is the result of OpenSSL's check. */
export function chainFault(code: string): string {
  return CHAIN_FAULTS[code] ?? `is invalid (${code})`;
}

/** Undefined until a week before the end, or until the last tenth of a short life. */
export function expiryFault(certificate: X509Certificate, now: number): string | undefined {
  const { validFrom, validTo } = certificate;
  const end = Date.parse(validTo);
  const noticeMs = Math.min(WEEK_MS, (end - Date.parse(validFrom)) / 10);
  return now < end - noticeMs ? undefined : `is valid only until ${validTo}`;
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  // The zone of an IPv6 address is local to a machine, and `checkIP` throws on it.
  if (isIP(host) !== 0) return certificate.checkIP(host.replace(/%.*/, "")) !== undefined;
  const name = withoutFinalDot(host);
  // OpenSSL expands a star only before two labels, to rule out `*.com`. With a private CA,
  // `*.service` names the pods of a StatefulSet, so the wildcard is also looked up literally.
  const forms = [host, name, name.replace(/^[^.]+\./, "*.")];
  if (forms.some((form) => lists(certificate, form))) return true;
  // OpenSSL also matches `db*.example`. Deno ignores `subject`, and may match the common name.
  return forms.some((form) =>
    lists(certificate, certificate.checkHost(form, { subject: "never" })),
  );
}

/** Without what only OpenSSL matches: `db*.example` in a certificate, or `.example` as a host. */
function isExactlyFor(certificate: X509Certificate, host: string): boolean {
  const name = withoutFinalDot(host.replace(/^\[(.*)\]$/, "$1")).toLowerCase();
  if (isIP(name) !== 0) return isValidFor(certificate, name);
  return [name, name.replace(/^[^.]+\./, "*.")].some((form) => lists(certificate, form));
}

/** Whether `host` is literally one of the alternative names. */
function lists({ subjectAltName = "" }: X509Certificate, host: string | undefined): boolean {
  const names = subjectAltName.toLowerCase().split(", ");
  return host !== undefined && names.includes(`dns:${host.toLowerCase()}`);
}

function hostsOf(certificate: X509Certificate): string {
  return certificate.subjectAltName ?? "no subject alternative name";
}

function withoutFinalDot(host: string): string {
  return host.replace(/(?<=.)\.$/, "");
}

const WEEK_MS = 7 * 24 * 3_600_000;
const OTHER_CA = "isn't signed by the CA of this member";

/** What is wrong with a certificate, by OpenSSL's code. */
export const CHAIN_FAULTS: Partial<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired, or a clock is wrong",
  CERT_NOT_YET_VALID: "isn't valid yet, or a clock is wrong",
  INVALID_PURPOSE: "must allow both server and client authentication",
  // Node has no names for OpenSSL's newer codes.
  UNSPECIFIED: "breaks a rule such as a name constraint of its CA: openssl verify says which",
  CERT_SIGNATURE_FAILURE: OTHER_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: OTHER_CA,
  SELF_SIGNED_CERT_IN_CHAIN: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: OTHER_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: OTHER_CA,
};
