/** The path from a certificate to a trusted CA. OpenSSL verifies it, but Node doesn't return it. */

import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { extensionOf, fieldAt, partsOf } from "./der.ts";

/** Object identifiers, encoded. */
const EXTENDED_KEY_USAGE = "551d25";
const SERVER_AUTHENTICATION = "2b06010505070301";

export interface Link {
  readonly certificate: X509Certificate;
  /** Whether it is in the CA file. */
  readonly isTrusted: boolean;
}

/** For text from `certificatesOf`, which has checked each of them. */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN [\w ]*CERTIFICATE-----[^-]*-----END [\w ]*-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Node tries PEM first, so it would return a certificate that is quoted in a field of this one. */
export function fromDer(der: Buffer): X509Certificate {
  return new X509Certificate(pemText("CERTIFICATE", der));
}

export function pemText(label: string, der: Buffer): string {
  // Deno gives a peer's certificate as a plain Uint8Array, whatever the types say.
  const base64 = Buffer.from(der).toString("base64");
  const lines = base64.replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

/** The certificate of the other end and its issuers, in DER. */
export function presentedBy(socket: TLSSocket): readonly Buffer[] {
  const found: Buffer[] = [];
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  // A root is its own issuer.
  while (next?.raw !== undefined && !found.includes(next.raw)) {
    found.push(next.raw);
    next = next.issuerCertificate;
  }
  return found;
}

/**
 * The first of `presented`, then its issuers as far as they are known. Like OpenSSL, it prefers
 * trusted issuers, and a renewed CA to its old copy. Above a trusted one, only trusted ones count.
 */
export function chainOf(
  presented: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): readonly Link[] {
  const intermediates = presented.slice(1).filter(({ ca }) => ca);
  const anchors = latestFirst(trusted);
  const candidates = [...anchors, ...latestFirst(intermediates)];
  const chain: Link[] = [];
  let [next] = presented;
  while (next !== undefined) {
    const certificate = next;
    const isTrusted = trusted.some(({ raw }) => raw.equals(certificate.raw));
    chain.push({ certificate, isTrusted });
    if (isTrusted && certificate.checkIssued(certificate)) break;
    next = (isTrusted ? anchors : candidates).find(
      (issuer) =>
        !chain.some((link) => link.certificate === issuer) &&
        certificate.checkIssued(issuer) &&
        certificate.verify(issuer.publicKey),
    );
  }
  return chain;
}

/**
 * OpenSSL's code for a chain that only a CA outside its dates would make trusted. Deno ignores the
 * dates of trusted CAs. Other runtimes have checked them already, and may have verified a chain of
 * which they show only a part, so there the result is always undefined.
 */
export function lapsedCaIn(
  presented: () => readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): string | undefined {
  if (!("deno" in process.versions)) return undefined;
  const now = Date.now();
  const valid = trusted.filter((ca) => Date.parse(ca.validFrom) <= now && now <= endOf(ca));
  if (valid.length === trusted.length) return undefined;
  if (chainOf(presented(), valid).some(({ isTrusted }) => isTrusted)) return undefined;
  return trusted.some((ca) => endOf(ca) < now) ? "CERT_HAS_EXPIRED" : "CERT_NOT_YET_VALID";
}

/**
 * The same file with each issuer after its certificate. OpenSSL takes them in any order, but then
 * Node shows the other end only a part of the chain.
 */
export function inOrder(pem: string): string {
  const given = certificatesIn(pem);
  const chain = chainOf(given, []).map(({ certificate }) => certificate);
  const isOrdered = chain.every((certificate, at) => certificate === given[at]);
  return isOrdered ? pem : [...new Set([...chain, ...given])].join("");
}

/**
 * Whether the extended key usages of the whole chain allow a server. It must reach a trusted CA,
 * or a caller could hide a CA for clients by sending an unsigned copy without the restriction.
 */
export function allowsServer(chain: readonly Link[]): boolean {
  return chain.at(-1)?.isTrusted === true && chain.every(isForServers);
}

export function isForServers({ certificate }: Link): boolean {
  try {
    // Node has these usages in `keyUsage`, but Deno doesn't, and would take a client for a member.
    const extension = extensionOf(certificate, EXTENDED_KEY_USAGE);
    const usages = extension && partsOf(fieldAt(extension, 0));
    return usages?.some(({ body }) => body.toString("hex") === SERVER_AUTHENTICATION) ?? true;
  } catch {
    // OpenSSL accepts some encodings that aren't DER.
    return false;
  }
}

export function isSelfIssued({ subject, issuer }: X509Certificate): boolean {
  return subject === issuer;
}

/** When a certificate expires, in ms since 1970. */
export function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

function latestFirst(certificates: readonly X509Certificate[]): readonly X509Certificate[] {
  return [...certificates].sort((a, b) => endOf(b) - endOf(a));
}
