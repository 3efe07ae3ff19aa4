/** The one reader of files with certificates, keys and revocation lists. */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { messageOf } from "@holdfast/replica";
import { TlsError } from "../basics/network-errors.ts";
import { pathIn, shown } from "../basics/written.ts";
import { nextTurn } from "../system/timers.ts";
import { type Block, blocksIn, blocksInSteps, Unreadable } from "./blocks.ts";
import { pemText } from "./chain.ts";
import { type Field, fieldsIn, need } from "./der.ts";
import { RevocationList } from "./revocation-list.ts";

/** What a file holds, in its order. One file may serve several options. */
export interface TlsFile {
  readonly name: string;
  /** In PEM as Node takes it. */
  readonly certificates: string[];
  /** Without those that have a passphrase. */
  readonly keys: KeyObject[];
  readonly lists: RevocationList[];
}

/** The bytes of a file, or its blocks if it is split already. */
export type Content = Buffer | readonly Block[];

const NO_LIST = "is not a complete revocation list";
/** Tools write these beside keys and certificates, and they mean nothing for a connection. */
const UNUSED = /PARAMETERS$|PUBLIC KEY$|CERTIFICATE REQUEST$|^ENCRYPTED PRIVATE KEY$/;
const CONVERT = "if it is PKCS #7 or #12, convert it with openssl pkcs7 or pkcs12";
/** The cluster's secret is easily taken for the TLS key. It is usually hex or base64. */
const ENDS_IN_SECRET = /[\da-f]{32}$|[\w+/]{31}=+$/i;
const NAME_HIDDEN =
  "its name may be a secret, so it isn't shown. The settings for TLS name files, and a secret " +
  "belongs in HOLDFAST_SECRET";

/** Rejects with `TlsError`. */
export async function readBytes(file: string): Promise<Buffer> {
  // Node's error would quote all of it. `pathIn` refuses a key in any other format.
  if (file.includes("-----BEGIN")) {
    throw new TlsError("An option for TLS has text in PEM format, but must name a file");
  }
  try {
    return await readFile(pathIn("tls", file));
  } catch (cause) {
    throw readError(file, cause);
  }
}

/** Throws `TlsError` unless all of the file is understood. `fault` follows its name there. */
export function parseTlsFile(content: Content, name: string, fault = "can't be read"): TlsFile {
  const file: TlsFile = { name, certificates: [], keys: [], lists: [] };
  explained(`${name} ${fault}`, () => {
    const blocks = Buffer.isBuffer(content) ? blocksIn(content) : content;
    for (const block of blocks) addBlock(file, block);
  });
  return file;
}

/** Throws `TlsError` unless the file has at least one list, and all of it is understood. */
export function listsIn(content: Content, name: string): readonly RevocationList[] {
  const { lists } = parseTlsFile(content, name, NO_LIST);
  if (lists.length > 0) return lists;
  throw new TlsError(`${name} ${NO_LIST}: it has none in PEM or DER format`);
}

/** The first half of `listsIn`, which takes the result, in turns. Rejects like it. */
export async function listBlocksIn(bytes: Buffer, name: string): Promise<Content> {
  const steps = blocksInSteps(bytes);
  for (;;) {
    const step = explained(`${name} ${NO_LIST}`, () => steps.next());
    await nextTurn();
    if (step.done) return step.value;
  }
}

/** All certificates as one text. Throws `TlsError` if there is none. */
export function certificatesOf({ name, certificates }: TlsFile): string {
  if (certificates.length === 0) throw new TlsError(`${name} has no certificate in PEM format`);
  return certificates.join("");
}

/** The certificates of one file, and the key of the first from the other. Throws `TlsError`. */
export function pairOf(chain: TlsFile, { name, keys }: TlsFile): { cert: string; key: string } {
  const cert = certificatesOf(chain);
  if (keys.length === 0) {
    throw new TlsError(`${name} has no private key in PEM format without a passphrase`);
  }
  const certificate = new X509Certificate(cert);
  const key = keys.find((one) => certificate.checkPrivateKey(one));
  if (key === undefined) {
    throw new TlsError(`The key in ${name} doesn't belong to the certificate in ${chain.name}`);
  }
  return { cert, key: key.export({ type: "pkcs8", format: "pem" }).toString() };
}

/** A sentence for a file that isn't the one for lists. Its user may think that they count there. */
export function unusedListIn({ name, lists: [list] }: TlsFile): string | undefined {
  return list && `The revocation list at ${list.place} of ${name} has no effect in that file`;
}

function readError(file: string, cause: unknown): TlsError {
  // Node's error quotes the path, so it can't be the cause here.
  if (ENDS_IN_SECRET.test(file)) return new TlsError(`A file can't be read: ${NAME_HIDDEN}`);
  const where = "path" in Object(cause) ? "" : ` '${shown(file)}'`;
  return new TlsError(`A file can't be read: ${messageOf(cause)}${where}`, { cause });
}

function explained<T>(fault: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new TlsError(`${fault}: ${messageOf(cause)}`, { cause });
  }
}

function addBlock(file: TlsFile, { label, bytes, place }: Block): void {
  if (label === undefined) {
    if (READERS.some(([, read]) => succeeds(() => readAll(file, bytes, place, read)))) return;
    throw new Unreadable(`the DER at ${place} is damaged, or has a passphrase; ${CONVERT}`);
  }
  if (UNUSED.test(label)) return;
  const [, read] = READERS.find(([labels]) => labels.test(label)) ?? [];
  if (read === undefined) {
    throw new Unreadable(`the ${label} at ${place} is not a certificate, key or list; ${CONVERT}`);
  }
  // What follows such a certificate says for which purposes it is trusted, and OpenSSL reads that.
  const add = (): void =>
    label === "TRUSTED CERTIFICATE"
      ? addCertificate(file, pemText(label, bytes))
      : readAll(file, bytes, place, read);
  if (!succeeds(add)) throw new Unreadable(`the ${label} at ${place} is damaged`);
}

/** Throws if the value is of another kind, or damaged. */
type Reader = (file: TlsFile, value: Field, place: string) => unknown;

/** By the labels that they read. DER has none, so each is tried. */
const READERS: readonly (readonly [RegExp, Reader])[] = [
  [/^X509 CRL$/, (file, value, place) => file.lists.push(new RevocationList(value, place))],
  [
    /^(X509 |TRUSTED )?CERTIFICATE$/,
    (file, { whole }) => addCertificate(file, pemText("CERTIFICATE", whole)),
  ],
  [/^(RSA |EC |DSA )?PRIVATE KEY$/, (file, { whole }) => addKey(file, whole)],
];

/** OpenSSL would read only the first value of a block. */
function readAll(file: TlsFile, bytes: Buffer, place: string, read: Reader): void {
  need(bytes.length > 0);
  for (const value of fieldsIn(bytes)) read(file, value, place);
}

function addCertificate({ certificates }: TlsFile, text: string): void {
  need(new X509Certificate(text).raw.length > 0);
  certificates.push(text);
}

function addKey({ keys }: TlsFile, key: Buffer): void {
  const add = (type: "pkcs8" | "pkcs1" | "sec1"): boolean =>
    succeeds(() => keys.push(createPrivateKey({ key, format: "der", type })));
  need(add("pkcs8") || add("pkcs1") || add("sec1"));
}

function succeeds(attempt: () => unknown): boolean {
  try {
    attempt();
    return true;
  } catch {
    return false;
  }
}
