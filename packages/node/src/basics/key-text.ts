/**
 * Recognizes a private key that was given in place of a name. `node:tls` takes the content of a key
 * where Holdfast takes its file, and platforms keep keys in variables, so that mistake is common.
 * Messages quote wrong values, and Node's errors quote paths. So a setting with a key is refused
 * where it is read, before any other code can quote it.
 */

/** The label in PEM, or the private part of a JSON Web Key. */
const AS_TEXT = /PRIVATE KEY-|"d"\s*:\s*"[\w-]{32}/;
/** In DER, each format of keys begins with a sequence, a small version number and a field. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: These are the bytes of DER.
const AS_DER = /0.{1,3}\x02\x01[\x00\x01\x03][0\x02\x04]/s;
/** The shortest key, one for Ed25519, has 64 characters in base64. */
const ENCODED = /[\w+/-]{64,}/g;

/** Continues a sentence that starts with the name of the setting. */
export const HAS_KEY: string =
  "has the content of a private key, which is not shown here: save the key in a file, and give " +
  "the name of that file to the setting for the key";

/** Whether the text has a key in PEM, DER or JSON, also if that is in base64 or hexadecimal. */
export function hasKey(text: string): boolean {
  const decoded = (text.match(ENCODED) ?? []).flatMap(decodingsOf);
  return [text, ...decoded].some((one) => AS_TEXT.test(one) || AS_DER.test(one));
}

/** The encoded text may follow other characters, such as a path, so each alignment is tried. */
function decodingsOf(text: string): readonly string[] {
  const decoded = [0, 1, 2, 3].map((at) => Buffer.from(text.slice(at), "base64"));
  const digits = /[\da-f]{64,}/i.exec(text)?.[0] ?? "";
  return [...decoded, Buffer.from(digits, "hex")].map((bytes) => bytes.toString("latin1"));
}
