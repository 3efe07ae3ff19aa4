/** Keys and values are bytes. These functions show them without changing any. */

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const CONTROLS = /(?![\t\n])\p{Cc}/u;
/** Bytes of a value that `hexDump` shows. */
const DUMP_MAX = 4096;
const DUMP_ROW = 8;

export function toBytes(text: string): Uint8Array {
  return encoder.encode(text);
}

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary);
}

export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (sign) => sign.charCodeAt(0));
}

/**
 * The bytes as text, or undefined if a text field wouldn't give back the same bytes. Such fields
 * change carriage returns.
 */
export function editableText(bytes: Uint8Array): string | undefined {
  try {
    const text = decoder.decode(bytes);
    return CONTROLS.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Escapes the controls that would hide text, or reorder what follows it on the page. */
export function visible(text: string): string {
  return text.replace(
    /(?![\t\n])[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu,
    (control) => `\\u{${control.charCodeAt(0).toString(16)}}`,
  );
}

/** A key on one line. What isn't text is escaped as `\x00`. */
export function keyLabel(bytes: Uint8Array): string {
  const text = editableText(bytes);
  if (text !== undefined && !/[\t\n]/.test(text)) return text;
  return escaped(bytes);
}

/** The first bytes of a value of `length` bytes, on one line. */
export function valueLabel(start: Uint8Array, length: number): string {
  const isWhole = start.length === length;
  try {
    // A character may be cut at the end.
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(start, {
      stream: !isWhole,
    });
    if (!CONTROLS.test(text)) return isWhole ? text : `${text}…`;
  } catch {
    // Not text.
  }
  return `${escaped(start)}${isWhole ? "" : "…"}`;
}

/** Rows of eight bytes: as numbers, and as characters where they have one. */
export function hexDump(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let at = 0; at < Math.min(bytes.length, DUMP_MAX); at += DUMP_ROW) {
    const row = Array.from(bytes.subarray(at, at + DUMP_ROW));
    const numbers = row
      .map(hex)
      .join(" ")
      .padEnd(3 * DUMP_ROW);
    rows.push(`${numbers} ${row.map((byte) => printable(byte) ?? "·").join("")}`);
  }
  if (bytes.length > DUMP_MAX) rows.push("…");
  return rows.join("\n");
}

/** The end of the range of keys that start with `prefix`: `\0` for all keys after it. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 255);
  if (last === -1) return new Uint8Array(1);
  const end = prefix.slice(0, last + 1);
  end[last] = (end[last] ?? 0) + 1;
  return end;
}

function escaped(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => printable(byte) ?? `\\x${hex(byte)}`).join("");
}

function printable(byte: number): string | undefined {
  return byte >= 32 && byte < 127 ? String.fromCharCode(byte) : undefined;
}

function hex(byte: number): string {
  return byte.toString(16).padStart(2, "0");
}
