/** Says what is wrong with a certificate, in words that fit after its name. */

import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";

/**
 * Undefined if the certificate is valid for one of `names`, the host names and IP addresses that a
 * node may have (tls-1). Only subject alternative names count, as in browsers.
 */
export function nameFault(
  certificate: X509Certificate,
  names: readonly string[],
): string | undefined {
  const isValid = names.some((name) =>
    isIP(name) === 0
      ? certificate.checkHost(name, { subject: "never" }) !== undefined
      : certificate.checkIP(name) !== undefined,
  );
  if (isValid) return undefined;
  const given = certificate.subjectAltName ?? "no subject alternative name";
  return `is for ${given}, not for ${names.join(" or ")}`;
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

const WEEK_MS = 7 * 24 * 3_600_000;
const OTHER_CA = "isn't signed by the CA of this node";

/** What is wrong with a certificate, by OpenSSL's code. */
export const CHAIN_FAULTS: Partial<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired, or a clock is wrong",
  CERT_NOT_YET_VALID: "isn't valid yet, or a clock is wrong",
  INVALID_PURPOSE: "must allow both server and client authentication",
  CERT_SIGNATURE_FAILURE: OTHER_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: OTHER_CA,
  SELF_SIGNED_CERT_IN_CHAIN: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: OTHER_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: OTHER_CA,
};
