/**
 * A certificate revocation list (RFC 5280, section 5). Node's option `crl` doesn't do: it refuses
 * everyone unless each CA of a chain has a current list, and can't check an open connection.
 */

import type { X509Certificate } from "node:crypto";
import { isSelfIssued, type Link } from "./chain.ts";
import {
  BITS,
  contentOf,
  extensionOf,
  extensionsIn,
  type Field,
  fieldAt,
  fieldsIn,
  INTEGER,
  idOf,
  LONG_TIME,
  need,
  partsOf,
  SEQUENCE,
  SHORT_TIME,
  tagged,
} from "./der.ts";
import { RevokedSerials, serialText } from "./revoked-serials.ts";
import { isSignature, type Scheme, schemeOf } from "./signature.ts";

/** A CA is its name and its key: a renewed certificate is the same CA, a new key another one. */
export interface Authority {
  readonly certificate: X509Certificate;
  readonly name: string;
  readonly key: string;
  /** What its lists may name it by. It is only a hint, since anyone can copy it. */
  readonly keyId: string | undefined;
}

/** How a list would name a certificate. */
export interface Serial {
  readonly issuer: string;
  readonly serial: string;
  /** Undefined if the certificate is trusted without its CA. */
  readonly authority: Authority | undefined;
}

const LIST_EXTENSIONS = 0xa0;
const KEY_ID = 0x80;
/** Object identifiers of extensions, encoded. */
const SUBJECT_KEY = "551d0e";
const DELTA = "551d1b";
const DISTRIBUTION_POINT = "551d1c";
const AUTHORITY_KEY = "551d23";

export class RevocationList {
  readonly bytes: Buffer;
  /** In its file, such as `line 12`. */
  readonly place: string;
  readonly issuer: string;
  readonly keyId: string | undefined;
  /** A CA may divide its entries among several lists, and publish deltas. These differ here. */
  readonly scope: string;
  readonly serials: RevokedSerials;
  /** When it was made, and when its CA has promised the next one, in ms since 1970. */
  readonly thisUpdate: number;
  readonly nextUpdate: number;
  /** The key of its CA, once `isSignedBy` has found it. That CA may first come with a client. */
  signer: string | undefined;
  readonly #signed: Buffer;
  readonly #signature: Buffer;
  readonly #scheme: Scheme | undefined;
  /** The keys of CAs with its issuer's name that haven't signed it. */
  readonly #namesakes = new Set<string>();

  /** Throws `RangeError` unless all of `value` is a list. */
  constructor(value: Field, place: string) {
    const [signed, algorithm, signature, ...excess] = partsOf(value);
    need(signed !== undefined && signature?.tag === BITS && excess.length === 0);
    const fields = [...partsOf(signed)];
    const take = (...tags: number[]): Field | undefined =>
      tags.includes(fields[0]?.tag ?? -1) ? fields.shift() : undefined;
    take(INTEGER);
    need(idOf(take(SEQUENCE)) === idOf(algorithm));
    this.issuer = nameIn(take(SEQUENCE));
    this.thisUpdate = timeIn(take(SHORT_TIME, LONG_TIME));
    const nextUpdate = take(SHORT_TIME, LONG_TIME);
    this.nextUpdate = nextUpdate === undefined ? Number.POSITIVE_INFINITY : timeIn(nextUpdate);
    const revoked = take(SEQUENCE);
    this.serials = new RevokedSerials(revoked?.body ?? Buffer.of());
    const extensions = extensionsIn(tagged(fields, LIST_EXTENSIONS));
    take(LIST_EXTENSIONS);
    need(fields.length === 0);
    const authority = extensions.get(AUTHORITY_KEY);
    const keyId = authority && partsOf(fieldAt(authority, 0)).find(({ tag }) => tag === KEY_ID);
    this.keyId = keyId?.body.toString("hex");
    this.scope = `${extensions.has(DELTA)} ${extensions.get(DISTRIBUTION_POINT)?.toString("hex")}`;
    this.bytes = value.whole;
    this.place = place;
    this.#signed = signed.whole;
    // The first byte counts the unused bits.
    this.#signature = signature.body.subarray(1);
    this.#scheme = schemeOf(algorithm);
  }

  /** Whether a CA with its issuer's name is known, but none that has signed it. */
  get isDoubtful(): boolean {
    return this.signer === undefined && this.#namesakes.size > 0;
  }

  /** Verifies the signature once for each CA of that name. */
  isSignedBy({ certificate, name, key }: Authority): boolean {
    if (name !== this.issuer) return false;
    if (this.signer === undefined && !this.#namesakes.has(key)) {
      const scheme = this.#scheme;
      if (scheme && isSignature(this.#signature, this.#signed, scheme, certificate)) {
        this.signer = key;
      } else this.#namesakes.add(key);
    }
    return this.signer === key;
  }

  /** Whether it claims the key of one of these CAs, and none of them has signed it. */
  isDamaged(authorities: readonly Authority[]): boolean {
    if (authorities.some((one) => this.isSignedBy(one)) || this.#scheme === undefined) return false;
    return this.keyId !== undefined && authorities.some(({ keyId }) => keyId === this.keyId);
  }
}

/** Those of a certificate, and then of its CAs. A root can't be revoked. */
export function serialsOf(chain: readonly Link[]): readonly Serial[] {
  return chain.flatMap(({ certificate }, at) => {
    const above = chain[at + 1]?.certificate;
    if (at > 0 && above === undefined && isSelfIssued(certificate)) return [];
    const [serial, , issuer] = contentOf(certificate);
    need(serial?.tag === INTEGER);
    const authority = above && authorityOf(above);
    return [{ issuer: nameIn(issuer), serial: serialText(serial.body), authority }];
  });
}

export function authorityOf(certificate: X509Certificate): Authority {
  const [, , , , subject, key] = contentOf(certificate);
  const keyId = extensionOf(certificate, SUBJECT_KEY);
  return {
    certificate,
    name: nameIn(subject),
    key: key?.body.toString("base64") ?? "",
    // It is a short string of bytes, after its tag and length.
    keyId: keyId?.toString("hex", 2),
  };
}

/** Only the values, since some CAs use other types of strings and another order in their lists. */
function nameIn(name: Field | undefined): string {
  const attributes = partsOf(name).flatMap(({ body }) => fieldsIn(body));
  const values = attributes.map((attribute) => partsOf(attribute)[1]?.body.toString("hex"));
  return values.sort().join();
}

function timeIn(field: Field | undefined): number {
  need(field !== undefined);
  const digits = field.body.toString("latin1");
  const century = digits < "50" ? "20" : "19";
  const text = field.tag === SHORT_TIME ? century + digits : digits;
  const time = Date.parse(text.replace(/^(....)(..)(..)(..)(..)/, "$1-$2-$3T$4:$5:"));
  need(!Number.isNaN(time));
  return time;
}
