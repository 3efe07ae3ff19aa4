/** The addresses of members as text: `host:port`, `[::1]:7001`. */

import { isNodeText, shareClasses } from "@holdfast/raft";

export interface Address {
  readonly host: string;
  /** 0 lets the system choose a port. For listening only. */
  readonly port: number;
}

/**
 * The system can't listen on this address: there is no such interface, permission is denied, or the
 * address is invalid.
 *
 * @example
 * ```ts
 * if (error instanceof AddressError) console.error(`This machine isn't ${error.address}`);
 * ```
 */
export class AddressError extends Error {
  readonly code = "ADDRESS_UNUSABLE";
  readonly address: string;

  constructor(address: string, reason: string, options?: { readonly cause: unknown }) {
    const bare = withoutSecret(address);
    super(`Address ${escaped(JSON.stringify(bare))} can't be used: ${reason}`, options);
    this.name = "AddressError";
    this.address = bare;
  }
}

shareClasses({ AddressError });

/** Spaces of all kinds, the byte order mark, and other characters without a width. */
const AROUND = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|“([^“”]*)”|‘([^‘’]*)’)$/;

/** Throws {@link AddressError}. */
export function parseAddress(text: string): Address {
  const [, bracketed, plain, digits] =
    /^(?:\[([^\s[\]]+)\]|([^\s:[\]/@]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  if (/\r/.test(text)) throw new AddressError(text, "has a stray carriage return");
  if (host === undefined) throw new AddressError(text, "must be host:port");
  if (!isNodeText(text)) throw new AddressError(text, "must be up to 255 characters of ASCII");
  if (port > 65_535) throw new AddressError(text, "port must be at most 65535");
  return { host, port };
}

/** A wrong address for a message. People try a secret as in a URL, before `@` or after `?`. */
export function withoutSecret(address: string): string {
  return address.replace(/^.*@/s, "...@").replace(/\?.+/s, "?...");
}

/** What is wrong with an address, or undefined. */
export function addressFlaw(text: string): string | undefined {
  try {
    parseAddress(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Whether the address is only good for listening, so that others can't connect to it. */
export function isHidden(address: string): boolean {
  return /^(0\.0\.0\.0|\[::\]):|:0$/.test(address);
}

/** Trims an address, and removes a trailing comma and the scheme and slash of a URL. */
export function bareAddress(text: string): string {
  return trimmed(text).replace(/^(?:http|tcp):\/\/|\/*,?$/gi, "");
}

/** Removes the spaces, invisible characters and matching quotes around a value. */
export function trimmed(text: string): string {
  const bare = text.replace(AROUND, "");
  const inner = QUOTED.exec(bare)?.findLast((group) => group !== undefined);
  return inner === undefined ? bare : trimmed(inner);
}

/** Escapes the characters that are invisible or look like a plain space. */
export function escaped(text: string): string {
  const codeOf = (char: string): string => (char.codePointAt(0) ?? 0).toString(16).padStart(4, "0");
  return text.replace(/(?! )[\s\p{C}]/gu, (char) => `\\u${codeOf(char)}`);
}
