/** Splits and writes DER (ITU-T X.690), the encoding of certificates, keys and revocation lists. */

import type { X509Certificate } from "node:crypto";

/** A value in DER. */
export interface Field {
  readonly tag: number;
  readonly body: Buffer;
  /** With its tag and length. */
  readonly whole: Buffer;
}

export const INTEGER = 0x02;
export const BITS = 0x03;
export const SHORT_TIME = 0x17;
export const LONG_TIME = 0x18;
export const SEQUENCE = 0x30;
const VERSION = 0xa0;
const CERTIFICATE_EXTENSIONS = 0xa3;

/** Encodes a value whose body has these parts, and less than 64 KiB. */
export function der(tag: number, ...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  need(length <= 0xffff);
  const long = length <= 0xff ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, ...(length < 0x80 ? [length] : long)), body]);
}

/** The value that begins at `at`. Throws `RangeError` unless it is complete. */
export function fieldAt(bytes: Buffer, at: number): Field {
  const end = endAt(bytes, at, bytes.length);
  const body = bytes.subarray(bodyAt(bytes, at), end);
  return { tag: bytes.readUInt8(at), body, whole: bytes.subarray(at, end) };
}

/** Where the body of the value at `at` begins. Only valid once `endAt` has accepted the value. */
export function bodyAt(bytes: Buffer, at: number): number {
  return at + 2 + Math.max(0, (bytes[at + 1] ?? 0) - 0x80);
}

/** Where the value at `at` ends. Throws `RangeError` if that is after `limit`. */
export function endAt(bytes: Buffer, at: number, limit: number): number {
  const first = bytes[at + 1] ?? 0;
  const end = bodyAt(bytes, at) + (first < 0x80 ? first : bytes.readUIntBE(at + 2, first - 0x80));
  need(end <= limit);
  return end;
}

/** Throws `RangeError` unless the values fill `bytes` exactly. */
export function fieldsIn(bytes: Buffer): readonly Field[] {
  const fields: Field[] = [];
  for (let at = 0; at < bytes.length; ) {
    const field = fieldAt(bytes, at);
    fields.push(field);
    at += field.whole.length;
  }
  return fields;
}

/** The values in a sequence. Throws `RangeError` if `field` is something else. */
export function partsOf(field: Field | undefined): readonly Field[] {
  need(field?.tag === SEQUENCE);
  return fieldsIn(field.body);
}

/** The first value inside the field with this tag, which is how optional fields are wrapped. */
export function tagged(fields: readonly Field[], tag: number): Field | undefined {
  const wrapper = fields.find((field) => field.tag === tag);
  return wrapper && fieldAt(wrapper.body, 0);
}

/** The object identifier with which a sequence begins, encoded and in hex. */
export function idOf(sequence: Field | undefined): string {
  return partsOf(sequence)[0]?.body.toString("hex") ?? "";
}

/** The signed fields of a certificate, from the serial number on. */
export function contentOf({ raw }: X509Certificate): readonly Field[] {
  const fields = partsOf(partsOf(fieldAt(raw, 0))[0]);
  return fields.slice(fields[0]?.tag === VERSION ? 1 : 0);
}

/** The encoded values of extensions, by their identifiers. */
export function extensionsIn(list: Field | undefined): ReadonlyMap<string, Buffer | undefined> {
  return new Map(list && partsOf(list).map((one) => [idOf(one), partsOf(one).at(-1)?.body]));
}

/** The encoded value of the extension with this identifier, if the certificate has it. */
export function extensionOf(certificate: X509Certificate, id: string): Buffer | undefined {
  return extensionsIn(tagged(contentOf(certificate), CERTIFICATE_EXTENSIONS)).get(id);
}

/** Throws `RangeError` if the input doesn't meet the condition. */
export function need(condition: boolean): asserts condition {
  if (!condition) throw new RangeError("Malformed DER");
}
