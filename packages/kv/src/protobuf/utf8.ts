/** Converts between text and UTF-8. A byte order mark is a character like any other. */

// Node and browsers have these classes, but this package compiles without the types of either.
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  encoding: "utf-8",
  options: { readonly fatal: boolean; readonly ignoreBOM: true },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const lossy = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

/** Half of a surrogate pair has no encoding, and becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Undefined if `bytes` isn't UTF-8. Different bytes never give the same text. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

/**
 * Bytes that aren't UTF-8 become U+FFFD. So different keys can give the same text: compare keys by
 * their bytes, or by `keyText`.
 */
export function decodeLossyUtf8(bytes: Uint8Array): string {
  return lossy.decode(bytes);
}
