/**
 * Derives a key, a CA and a certificate from a cluster's secret. Ed25519 signs without randomness,
 * so every process that has the secret gets the same bytes. Node can't write certificates, so the
 * few fields that they need are encoded here (RFC 5280).
 */

import { createPrivateKey, createPublicKey, hkdfSync, sign } from "node:crypto";
import { BITS, der, INTEGER, LONG_TIME, SEQUENCE, SHORT_TIME } from "./der.ts";

/** In PEM, as `node:tls` takes them. */
export interface SecretCertificate {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Ends the name of every secret. No host has such a name (RFC 2606). */
export const SECRET_DOMAIN = ".secret.holdfast.invalid";

const OCTETS = 0x04;
const UTF8_TEXT = 0x0c;
const SET = 0x31;
const DNS_NAME = 0x82;
const EXTENSIONS = 0xa3;
/** Encoded fields that are the same for every secret. */
const FIXED = {
  version3: "a003020102",
  ed25519: "300506032b6570",
  commonName: "0603550403",
  alternativeNames: "0603551d11",
  isAuthority: "300f0603551d130101ff040530030101ff",
  /** The start of an Ed25519 key in PKCS #8. Its 32 bytes follow. */
  privateKey: "302e020100300506032b657004220420",
} as const;

/** The host name in the secret's certificate. It is public, and doesn't reveal the secret. */
export function nameOfSecret(secret: string): string {
  return derived(secret, "name", 8).toString("hex") + SECRET_DOMAIN;
}

/** The certificates are valid from 1970 to 9999, so that no clock can lock a member out. */
export function certificateOfSecret(secret: string): SecretCertificate {
  const pkcs8 = Buffer.concat([fixed("privateKey"), derived(secret, "key", 32)]);
  const key = createPrivateKey({ key: pkcs8, format: "der", type: "pkcs8" });
  const publicKey = createPublicKey(key).export({ format: "der", type: "spki" });
  const name = nameOfSecret(secret);
  const issuer = distinguishedName(`CA of ${name}`);
  const always = der(
    SEQUENCE,
    der(SHORT_TIME, Buffer.from("700101000000Z")),
    der(LONG_TIME, Buffer.from("99991231235959Z")),
  );
  const issue = (serial: number, subject: Buffer, extension: Buffer): string => {
    const head = [fixed("version3"), der(INTEGER, Buffer.of(serial)), fixed("ed25519"), issuer];
    const extensions = der(EXTENSIONS, der(SEQUENCE, extension));
    const signed = der(SEQUENCE, ...head, always, subject, publicKey, extensions);
    const signature = der(BITS, Buffer.of(0), sign(null, signed, key));
    return pem("CERTIFICATE", der(SEQUENCE, signed, fixed("ed25519"), signature));
  };
  const names = der(OCTETS, der(SEQUENCE, der(DNS_NAME, Buffer.from(name))));
  return {
    ca: issue(1, issuer, fixed("isAuthority")),
    cert: issue(2, distinguishedName(name), der(SEQUENCE, fixed("alternativeNames"), names)),
    key: pem("PRIVATE KEY", pkcs8),
  };
}

function derived(secret: string, purpose: "name" | "key", bytes: number): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, "", `holdfast peer ${purpose} 1`, bytes));
}

function distinguishedName(commonName: string): Buffer {
  const attribute = der(SEQUENCE, fixed("commonName"), der(UTF8_TEXT, Buffer.from(commonName)));
  return der(SEQUENCE, der(SET, attribute));
}

function fixed(name: keyof typeof FIXED): Buffer {
  return Buffer.from(FIXED[name], "hex");
}

function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString("base64").replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}
