/** Writes X.509 certificates and revocation lists (RFC 5280) for Ed25519 keys, as Node can't. */

import assert from "node:assert/strict";
import { createHash, type KeyObject, randomBytes, sign, X509Certificate } from "node:crypto";
import { isIPv4 } from "node:net";

export interface Holder {
  readonly commonName: string;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export interface Content {
  readonly holder: Holder;
  readonly isAuthority: boolean;
  readonly days: number;
  /** Such as `DNS:db.example,IP:::1`. */
  readonly names?: string;
  readonly usage: "serverAuth" | "clientAuth" | undefined;
}

const DAY_MS = 24 * 3_600_000;
/** Tags of DER. Those from 0x80 on number the fields of a structure. */
const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  bytes: 0x04,
  objectId: 0x06,
  text: 0x0c,
  shortTime: 0x17,
  longTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  keyId: 0x80,
  hostName: 0x82,
  uri: 0x86,
  address: 0x87,
  version: 0xa0,
  extensions: 0xa3,
} as const;
/** Object identifiers, encoded. */
const ID = {
  ed25519: "2b6570",
  commonName: "550403",
  subjectKeyId: "551d0e",
  alternativeNames: "551d11",
  basicConstraints: "551d13",
  authorityKeyId: "551d23",
  extendedKeyUsage: "551d25",
  serverAuth: "2b06010505070301",
  clientAuth: "2b06010505070302",
} as const;

/** Returns the certificate as PEM. It is valid from now on. */
export function encodeCertificate(content: Content, issuer: Holder): string {
  const algorithm = sequence(objectId("ed25519"));
  const now = Date.now();
  const signed = sequence(
    der(TAG.version, der(TAG.integer, Buffer.of(2))),
    der(TAG.integer, Buffer.of(1), randomBytes(15)),
    algorithm,
    nameOf(issuer),
    sequence(time(now), time(now + content.days * DAY_MS)),
    nameOf(content.holder),
    publicKeyOf(content.holder),
    der(TAG.extensions, sequence(...extensionsOf(content, issuer))),
  );
  const signature = der(TAG.bits, Buffer.of(0), sign(null, signed, issuer.privateKey));
  return new X509Certificate(sequence(signed, algorithm, signature)).toString();
}

/** Returns a list of these serial numbers, in hex, as DER. The next one is due in `days`. */
export function encodeRevocations(
  serials: readonly string[],
  issuer: Holder,
  days: number,
): Buffer {
  const algorithm = sequence(objectId("ed25519"));
  const now = Date.now();
  // Deno prints a serial number without its leading zero.
  const entries = serials.map((serial) =>
    sequence(
      der(TAG.integer, Buffer.from("0".repeat(serial.length % 2) + serial, "hex")),
      time(now),
    ),
  );
  const signed = sequence(
    der(TAG.integer, Buffer.of(1)),
    algorithm,
    nameOf(issuer),
    time(now),
    time(now + days * DAY_MS),
    ...(entries.length > 0 ? [sequence(...entries)] : []),
  );
  const signature = der(TAG.bits, Buffer.of(0), sign(null, signed, issuer.privateKey));
  return sequence(signed, algorithm, signature);
}

function extensionsOf({ holder, isAuthority, names, usage }: Content, issuer: Holder): Buffer[] {
  const extension = (id: keyof typeof ID, value: Buffer): Buffer =>
    sequence(objectId(id), der(TAG.bytes, value));
  const keyId = (of: Holder): Buffer => createHash("sha1").update(publicKeyOf(of)).digest();
  const constraints = isAuthority ? sequence(der(TAG.boolean, Buffer.of(0xff))) : sequence();
  const alternatives = names ? names.split(",").map(alternativeName) : undefined;
  return [
    extension("subjectKeyId", der(TAG.bytes, keyId(holder))),
    extension("authorityKeyId", sequence(der(TAG.keyId, keyId(issuer)))),
    extension("basicConstraints", constraints),
    ...(alternatives ? [extension("alternativeNames", sequence(...alternatives))] : []),
    ...(usage ? [extension("extendedKeyUsage", sequence(objectId(usage)))] : []),
  ];
}

function alternativeName(name: string): Buffer {
  if (name.startsWith("DNS:")) return der(TAG.hostName, Buffer.from(name.slice("DNS:".length)));
  if (name.startsWith("URI:")) return der(TAG.uri, Buffer.from(name.slice("URI:".length)));
  assert.ok(name.startsWith("IP:"), `${name} must begin with DNS:, URI: or IP:`);
  const address = name.slice("IP:".length);
  if (isIPv4(address)) return der(TAG.address, Buffer.from(address.split(".").map(Number)));
  const [start = "", end = ""] = address
    .split("::")
    .map((half) => half.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, "0")));
  return der(TAG.address, Buffer.from(start.padEnd(32 - end.length, "0") + end, "hex"));
}

function nameOf({ commonName }: Holder): Buffer {
  const attribute = sequence(objectId("commonName"), der(TAG.text, Buffer.from(commonName)));
  return sequence(der(TAG.set, attribute));
}

function publicKeyOf({ publicKey }: Holder): Buffer {
  return publicKey.export({ type: "spki", format: "der" });
}

/** Years before 2050 must have two digits. */
function time(ms: number): Buffer {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, "");
  if (text < "2050") return der(TAG.shortTime, Buffer.from(text.slice(2)));
  return der(TAG.longTime, Buffer.from(text));
}

function objectId(name: keyof typeof ID): Buffer {
  return der(TAG.objectId, Buffer.from(ID[name], "hex"));
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(TAG.sequence, ...parts);
}

function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  assert.ok(length <= 0xffff);
  const long = length <= 0xff ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...(length < 0x80 ? [length] : long)), body]);
}
