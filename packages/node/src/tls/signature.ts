/** Verifies the signature of a revocation list, which Node does only for certificates. */

import { constants, verify, type X509Certificate } from "node:crypto";
import { type Field, idOf, partsOf, tagged } from "./der.ts";

/** How `verify` is called for an algorithm. */
export interface Scheme {
  readonly hash: string | null;
  readonly options?: { readonly padding: number; readonly saltLength: number };
}

const RSA_PSS = "2a864886f70d01010a";
/** For each hash, the encoded identifiers of itself and of its use with RSA, ECDSA and DSA. */
const HASHES: Readonly<Record<string, string>> = {
  md5: "2a864886f70d0205 2a864886f70d010104",
  sha1: "2b0e03021a 2a864886f70d010105 2a8648ce3d0401 2a8648ce380403",
  sha224: "608648016503040204 2a864886f70d01010e 2a8648ce3d040301 608648016503040301",
  sha256: "608648016503040201 2a864886f70d01010b 2a8648ce3d040302 608648016503040302",
  sha384: "608648016503040202 2a864886f70d01010c 2a8648ce3d040303",
  sha512: "608648016503040203 2a864886f70d01010d 2a8648ce3d040304",
  "sha3-256": "608648016503040208 60864801650304030e 60864801650304030a",
  "sha3-384": "608648016503040209 60864801650304030f 60864801650304030b",
  "sha3-512": "60864801650304020a 608648016503040310 60864801650304030c",
};
/** Ed25519 and Ed448, which have their hash built in. */
const EDWARDS = ["2b6570", "2b6571"];

/** Undefined for an algorithm that Node can't verify. Throws `RangeError` if it is malformed. */
export function schemeOf(algorithm: Field | undefined): Scheme | undefined {
  const id = idOf(algorithm);
  if (EDWARDS.includes(id)) return { hash: null };
  if (id === RSA_PSS) return pssScheme(partsOf(partsOf(algorithm)[1]));
  const hash = hashOf(algorithm);
  return hash === undefined ? undefined : { hash };
}

/** False also for a key of another type. */
export function isSignature(
  signature: Buffer,
  signed: Buffer,
  { hash, options }: Scheme,
  signer: X509Certificate,
): boolean {
  try {
    return verify(hash, signed, { key: signer.publicKey, ...options }, signature);
  } catch {
    return false;
  }
}

/** The parameters and their defaults are those of RFC 4055, section 3.1. */
function pssScheme(parameters: readonly Field[]): Scheme | undefined {
  const [forMessage, mask, salt] = [0xa0, 0xa1, 0xa2].map((tag) => tagged(parameters, tag));
  const hash = forMessage === undefined ? "sha1" : hashOf(forMessage);
  // Node takes one hash for both.
  if (hash === undefined || hash !== (mask === undefined ? "sha1" : hashOf(partsOf(mask)[1]))) {
    return undefined;
  }
  const saltLength = salt === undefined ? 20 : salt.body.readUIntBE(0, salt.body.length);
  return { hash, options: { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength } };
}

function hashOf(algorithm: Field | undefined): string | undefined {
  const id = idOf(algorithm);
  return Object.entries(HASHES).find(([, ids]) => ids.split(" ").includes(id))?.[0];
}
