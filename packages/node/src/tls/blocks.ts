/**
 * Splits a file of certificates, keys or revocation lists into blocks. A file is either PEM
 * (RFC 7468) in UTF-8, or DER.
 *
 * OpenSSL skips whatever it doesn't recognize, and a revocation list that is skipped lets a revoked
 * client in. So here each byte is part of a block, or is comment text, or gives an error.
 */

import { textIn } from "../basics/written.ts";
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

const LENGTH = String.raw`(?:[\0-\x7f]|\x81.|\x82..|\x83...|\x84....)`;
/** How keys, certificates and lists begin. Each form has a control byte, so no text matches. */
const DER = new RegExp(
  String.raw`^0${LENGTH}(?:\x02\x01|0${LENGTH}(?:\xa0\x03|\x02|(?:0${LENGTH})?\x06))`,
  "s",
);
/** That pattern matches at most this many bytes. */
const DER_START_BYTES = 20;

/** It ends its line. `cat` may put it right after an END line that lacks its line end. */
const BEGIN = /-----BEGIN ([A-Z\d #.]{1,40})-----(?=[ \t]*\n)/g;
const COMMENT_LINE = /^[ \t\ufeff]*(?:#|;|\/\/).*/gm;
const STRAY_BASE64 =
  "has base64 outside of BEGIN and END lines: restore them, or put # before a comment";
/** A block whose line ends were lost, so that all of it is in the line of its BEGIN. */
const FOLDED = /-----BEGIN [A-Z\d #.]{1,40}-----.{0,60}[A-Za-z\d+/]{40}/;
/** Text has no control characters except white space, and Ctrl-Z as `copy` appends it. DER has. */
const CONTROL = /[^\t-\r\cZ -\uffff]/;
/** Such a file ends in the dashes of a BEGIN line, or after the first byte of DER. */
const CUT_OFF = /(?:^|\n) *(?:-{1,5}|0)$/;
/** What is left of a block whose BEGIN line is damaged or missing. */
const REMAINS: readonly (readonly [RegExp, string])[] = [
  [
    /(?<!-|[a-z]{2} )-{4,9}(?:B(?:E(?:G(?:IN?)?)?)?(?![A-Za-z])|END )/,
    "has a BEGIN or END line that is damaged, shares its line, or lacks its counterpart",
  ],
  [/(?<![^\s"'=])(?![\dA-Fa-f]{60})[A-Za-z\d+/]{60}|(?<=\\n)[A-Za-z\d+/]{60}/, STRAY_BASE64],
  // The base64 of a BEGIN line or of DER is known by its start, after any sign and in short lines.
  [/LS0tLS1CRUdJT|(?<![A-Za-z\d+/])MI[G-M][A-Za-z\d+/]{29}/, STRAY_BASE64],
];

/** Throws `Unreadable`, or `TypeError` for text that isn't UTF-8. */
export function blocksIn(bytes: Buffer): readonly Block[] {
  const steps = blocksInSteps(bytes);
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** The same, with a step for each pass over the text. A long revocation list has megabytes. */
export function* blocksInSteps(bytes: Buffer): Steps<readonly Block[]> {
  if (DER.test(bytes.toString("latin1", 0, DER_START_BYTES))) return derBlocks(bytes);
  const text = textIn(bytes);
  yield;
  const pem = new PemText(text.replace(/\r\n?/g, "\n"));
  yield;
  return pem.blocks();
}

function derBlocks(bytes: Buffer): readonly Block[] {
  const blocks: Block[] = [];
  for (let at = 0; at < bytes.length; ) {
    const block = derAt(bytes, at);
    blocks.push(block);
    at += block.bytes.length;
  }
  return blocks;
}

function derAt(bytes: Buffer, at: number): Block {
  const place = `byte ${at}`;
  try {
    return { label: undefined, bytes: fieldAt(bytes, at).whole, place };
  } catch (cause) {
    throw new Unreadable(`the DER at ${place} is cut off, or is not DER`, { cause });
  }
}

function breaksIn(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}

/** The text of a file, which is read from its start to its end. */
class PemText {
  readonly #text: string;
  /** How far the lines have been counted, and the number of the line there. */
  #counted = 0;
  #line = 1;

  constructor(text: string) {
    this.#text = text;
  }

  blocks(): Block[] {
    const text = this.#text;
    const blocks: Block[] = [];
    let at = 0;
    for (const { 0: begin, 1: label = "", index } of text.matchAll(BEGIN)) {
      // A BEGIN line after other text is part of a comment. A CA that is commented out stays so.
      if (/\S/.test(text.slice(Math.max(at, text.lastIndexOf("\n", index)), index))) continue;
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
    const cut = CUT_OFF.test(text.slice(Math.max(at, text.length - 40)));
    if (cut) throw new Unreadable(`${this.#placeOf(text.length)} is cut off`);
    return blocks;
  }

  #checkComment(from: number, to: number): void {
    const written = this.#text.slice(from, to);
    const control = written.search(CONTROL);
    if (control >= 0) {
      const remedy = "remove it, or convert DER to PEM";
      throw new Unreadable(`${this.#placeOf(from + control)} has a control character: ${remedy}`);
    }
    const text = written.replace(COMMENT_LINE, (line: string, at: number) => {
      if (!FOLDED.test(line)) return " ".repeat(line.length);
      const remedy = "delete the block, or restore its lines";
      throw new Unreadable(`${this.#placeOf(from + at)} has a block within a comment: ${remedy}`);
    });
    for (const [pattern, fault] of REMAINS) {
      const at = text.search(pattern);
      if (at >= 0) throw new Unreadable(`${this.#placeOf(from + at)} ${fault}`);
    }
  }

  /** Node's decoder would skip other characters, and stop at padding in the middle. */
  #base64(from: number, to: number): Buffer {
    const text = this.#text.slice(from, to);
    const at = text.search(/[^A-Za-z\d+/=\s]|=\s*[^=\s]/);
    if (at < 0) return Buffer.from(text, "base64");
    throw new Unreadable(`${this.#placeOf(from + at)} has a character that isn't base64`);
  }

  /** `at` never decreases from one call to the next. */
  #placeOf(at: number): string {
    this.#line += breaksIn(this.#text.slice(this.#counted, at));
    this.#counted = at;
    return `line ${this.#line}`;
  }
}
