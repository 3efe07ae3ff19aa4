/**
 * Splits a file of certificates, keys or revocation lists into blocks of PEM (RFC 7468) and DER.
 *
 * OpenSSL skips whatever it doesn't recognize, and a revocation list that is skipped lets a revoked
 * client in. So here each byte is part of a block, or is comment text, or gives an error. The files
 * are joined with `cat`, copied from YAML and appended to on Windows, so the format and the
 * encoding may change anywhere.
 *
 * All patterns work on text with one character for each byte. UTF-16 is not decoded, because
 * nothing says where it begins or ends, and a decoder that is one byte off turns a block into what
 * looks like a Chinese comment. Its zero bytes are dropped instead, which leaves the ASCII.
 */

import { fieldAt } from "./der.ts";

export interface Block {
  /** As after BEGIN. Undefined for DER. */
  readonly label: string | undefined;
  readonly bytes: Buffer;
  /** Such as `line 12` or `byte 300`. */
  readonly place: string;
}

type Steps<T> = Generator<void, T>;

/** Says where a file is wrong and why. It never quotes the content, which may be a key. */
export class Unreadable extends Error {}

const STEP_BYTES = 1 << 20;
const LENGTH = String.raw`(?:[\0-\x7f]|\x81.|\x82..|\x83...|\x84....)`;
/** How keys, certificates and lists begin. Each form has a control byte, so no text matches. */
const DER = String.raw`0${LENGTH}(?:\x02\x01|0${LENGTH}(?:\xa0\x03|\x02|(?:0${LENGTH})?\x06))`;
/** Byte order marks, Ctrl-Z as `copy` appends it, and the invisible spaces of web pages. */
const BLANKS = /\xef\xbb\xbf|\xff\xfe|\xfe\xff|\cZ|\xe2\x80\x8b|\xc2?\xa0/g;
/** Control bytes other than white space and Ctrl-Z, more zeros than UTF-16 has, or DER. */
const BINARY = /[^\0\t-\r\cZ -\xff]|\0{3}|0[\x81-\x84]/;

/** In decoded text. The first look-ahead spares ASCII the slow classes of Unicode. */
const UNPRINTABLE = /(?=[^ -~])(?![\s\p{Cf}\cZ])[\p{C}\ufffd]/u;

/** After a word and a space, a sentence only mentions the line. */
const BEGIN = /-----BEGIN ([A-Z\d #.]{1,40})-----(?<![a-z]{2} -----BEGIN [^-]+-----)/g;
/** Line ends and slashes, as strings in JSON and YAML have them. */
const ESCAPES = /\\{1,4}(?:[nrt\s]|(?=\/))/g;
const COMMENT_LINE = /^[ \t]*(?:#|;|\/\/).*/gm;
const STRAY_BASE64 =
  "has base64 outside of BEGIN and END lines: restore them, or put # before a comment";
/** What is left of a block whose BEGIN line is damaged or missing. */
const REMAINS: readonly (readonly [RegExp, string])[] = [
  [
    /(?<!-|[a-z]{2} )-{4,9}(?:B(?:E(?:G(?:IN?)?)?)?(?![A-Za-z])|END )/,
    "has a BEGIN or END line that is damaged or lacks its counterpart",
  ],
  [/(?<![^\s"'=])(?![\dA-Fa-f]{60})[A-Za-z\d+/]{60}|(?<=\\n)[A-Za-z\d+/]{60}/, STRAY_BASE64],
  // The base64 of a BEGIN line or of DER is known by its start, after any sign and in short lines.
  [/LS0tLS1CRUdJT|(?<![A-Za-z\d+/])MI[G-M][A-Za-z\d+/]{29}/, STRAY_BASE64],
];

/** Throws `Unreadable`. */
export function blocksIn(bytes: Buffer): readonly Block[] {
  const steps = blocksInSteps(bytes);
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** The same, with a step for each pass over the text. A long revocation list has megabytes. */
export function* blocksInSteps(bytes: Buffer): Steps<readonly Block[]> {
  const raw = bytes.toString("latin1");
  const decoded = yield* wholeBase64(raw);
  yield;
  if (decoded === undefined) return yield* split(bytes, raw, "");
  return yield* split(decoded, decoded.toString("latin1"), " of the decoded base64");
}

/** The content of a file that is base64 as a whole, like a value in a secret of Kubernetes. */
function* wholeBase64(raw: string): Steps<Buffer | undefined> {
  if (raw.includes("-----") || BINARY.test(raw)) return undefined;
  yield;
  const text = (yield* narrowed(raw)).trim();
  yield;
  const [, , value = ""] = /^(?:[\w.-]+: +(?:[|>]-?)?)?(["']?)([^"']*)\1$/.exec(text) ?? [];
  if (value.length < 60 || /[^A-Za-z\d+/=\s]/.test(value)) return undefined;
  yield;
  // Node stops at the first padding, and several such files may have been joined.
  const parts = value.replace(/\s/g, "").split(/=+/);
  if (parts.some(({ length }) => length % 4 === 1)) return undefined;
  return Buffer.concat(parts.map((part) => Buffer.from(part, "base64")));
}

function* split(bytes: Buffer, raw: string, suffix: string): Steps<readonly Block[]> {
  const starts = new RegExp(DER, "gs");
  const blocks: Block[][] = [];
  for (let at = 0, line = 1; at < raw.length; ) {
    const start = starts.exec(raw)?.index ?? raw.length;
    const text = raw.slice(at, start);
    yield;
    const binary = yield* binaryIn(text);
    if (binary !== undefined) {
      const place = `byte ${at + binary} (line ${line + breaksIn(text.slice(0, binary))})${suffix}`;
      throw new Unreadable(`${place} is neither text nor the start of a certificate, key or list`);
    }
    yield;
    const pem = new PemText(yield* narrowed(text), line, suffix);
    yield;
    blocks.push(pem.blocks());
    if (start === raw.length) break;
    const der = derAt(bytes, start, `byte ${start}${suffix}`);
    blocks.push([der]);
    starts.lastIndex = start + der.bytes.length;
    line += breaksIn(raw.slice(at, starts.lastIndex));
    at = starts.lastIndex;
  }
  return blocks.flat();
}

function derAt(bytes: Buffer, at: number, place: string): Block {
  try {
    return { label: undefined, bytes: fieldAt(bytes, at).whole, place };
  } catch (cause) {
    throw new Unreadable(`the DER at ${place} is cut off`, { cause });
  }
}

/** The offset of the first byte that isn't text. In UTF-16, a letter may have any two bytes. */
function* binaryIn(raw: string): Steps<number | undefined> {
  const at = raw.search(BINARY);
  if (at < 0) return undefined;
  for (const encoding of ["utf-16le", "utf-16be"]) {
    yield;
    const text = new TextDecoder(encoding).decode(Buffer.from(raw, "latin1"));
    yield;
    if (text.includes("\n") && !UNPRINTABLE.test(text)) return undefined;
  }
  return at;
}

function* narrowed(raw: string): Steps<string> {
  const text = raw.includes("\0") ? yield* withoutZeros(raw) : raw;
  yield;
  return text.replace(BLANKS, " ").replace(/\r\n?/g, "\n");
}

/** `replaceAll` takes seconds for the millions of them in a long list. */
function* withoutZeros(raw: string): Steps<string> {
  const bytes = Buffer.alloc(raw.length);
  let length = 0;
  const copy = (from: number, to: number): void => {
    for (let at = from; at < to; at++) {
      const byte = raw.charCodeAt(at);
      if (byte !== 0) bytes[length++] = byte;
    }
  };
  for (let from = 0; from < raw.length; from += STEP_BYTES) {
    copy(from, Math.min(from + STEP_BYTES, raw.length));
    yield;
  }
  return bytes.toString("latin1", 0, length);
}

function breaksIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}

/** A stretch of text, which is read from its start to its end. */
class PemText {
  readonly #text: string;
  readonly #suffix: string;
  /** How far the lines have been counted, and the number of the line there. */
  #counted = 0;
  #line: number;

  constructor(text: string, firstLine: number, suffix: string) {
    this.#text = text;
    this.#line = firstLine;
    this.#suffix = suffix;
  }

  blocks(): Block[] {
    const text = this.#text;
    const blocks: Block[] = [];
    let at = 0;
    for (const { 0: begin, 1: label = "", index } of text.matchAll(BEGIN)) {
      if (this.#isCommentedOut(at, index, index + begin.length)) continue;
      this.#checkComment(at, index);
      const place = this.#placeOf(index);
      const [start, endLine] = [index + begin.length, `-----END ${label}-----`];
      const end = text.indexOf("-----", start);
      if (end < 0 || !text.startsWith(endLine, end)) {
        throw new Unreadable(`the ${label} at ${place} is cut off: its END line is missing`);
      }
      // The old form of a key with a passphrase has headers, and no DER.
      const isEncrypted = text.slice(start, end).includes("Proc-Type: 4,ENCRYPTED");
      if (isEncrypted) blocks.push({ label: "ENCRYPTED PRIVATE KEY", bytes: Buffer.of(), place });
      else blocks.push({ label, bytes: this.#base64(start, end), place });
      at = end + endLine.length;
    }
    this.#checkComment(at, text.length);
    const cut = /(?:^|\n) *(?:-{1,5}|0)$/.test(text.slice(Math.max(at, text.length - 40)));
    if (cut) throw new Unreadable(`${this.#placeOf(text.length)} is cut off`);
    return blocks;
  }

  /** A CA that is commented out must not be trusted. `from` is the end of the previous block. */
  #isCommentedOut(from: number, begin: number, end: number): boolean {
    const gap = this.#text.slice(from, begin);
    const before = gap.slice(gap.lastIndexOf("\n") + 1);
    if (!/^\s*(?:#|;|\/\/)/.test(before)) return false;
    const after = this.#text.slice(end, end + 100);
    if (/^[^\n]*[A-Za-z\d+/]{40}/.test(after)) {
      const remedy = "delete the block, or move it to a line of its own";
      throw new Unreadable(`${this.#placeOf(begin)} has a block within a comment: ${remedy}`);
    }
    // `cat` puts the BEGIN line right after a comment that lacks its line end.
    return /[\s#;/]$/.test(before) || !/^ *\n *[A-Za-z\d]/.test(after);
  }

  #checkComment(from: number, to: number): void {
    const text = this.#text
      .slice(from, to)
      .replace(COMMENT_LINE, (line) => " ".repeat(line.length));
    for (const [pattern, fault] of REMAINS) {
      const at = text.search(pattern);
      if (at >= 0) throw new Unreadable(`${this.#placeOf(from + at)} ${fault}`);
    }
  }

  /** Node's decoder would skip other characters, and stop at padding in the middle. */
  #base64(from: number, to: number): Buffer {
    const text = this.#text.slice(from, to).replace(ESCAPES, (one) => " ".repeat(one.length));
    const at = text.search(/[^A-Za-z\d+/=\s]|=\s*[^=\s]/);
    if (at < 0) return Buffer.from(text, "base64");
    throw new Unreadable(`${this.#placeOf(from + at)} has a character that isn't base64`);
  }

  /** `at` never decreases from one call to the next. */
  #placeOf(at: number): string {
    this.#line += breaksIn(this.#text.slice(this.#counted, at));
    this.#counted = at;
    return `line ${this.#line}${this.#suffix}`;
  }
}
