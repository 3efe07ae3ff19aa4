/** Reads addresses and lists of members from options, flags, variables and files. */

import { addressFlaw, bareAddress, withoutSecret } from "@holdfast/member";
import { NUMBER_LIMIT } from "@holdfast/replica";
import { itemsIn, shown, trimmed } from "../basics/written.ts";

/** Makes the error for a setting. `problem` continues a sentence that starts with its name. */
export type Refuse = (problem: string) => Error;

const QUOTE = /["'“”‘’]/;

/** Returns `host:port`. */
export function addressIn(text: string, refuse: Refuse): string {
  const address = bareAddress(text);
  if (addressFlaw(address) === undefined && !QUOTE.test(address)) return address;
  throw refuse(`must be host:port, got ${shown(withoutSecret(trimmed(text)))}${hintAt(address)}`);
}

/** `host:port` of an HTTP or HTTPS URL with a port and no path, as etcd wants; else undefined. */
export function addressOfUrl(url: string): string | undefined {
  const address = /^https?:\/\/([^/?#@"']+)\/?$/i.exec(url)?.[1]?.toLowerCase();
  return address !== undefined && addressFlaw(address) === undefined ? address : undefined;
}

/** Reads `a:7101,b:7101`, numbered from 1, or `1=a:7101,3=c:7101`. Sorted by number. */
export function membersIn(text: string, refuse: Refuse): ReadonlyMap<number, string> {
  const members = new Map<number, string>();
  for (const [at, item] of itemsIn(text).entries()) {
    const [id, address] = memberIn(item, at + 1, refuse);
    if (members.has(id)) throw refuse(`has member ${id} twice`);
    const twin = [...members].find(([, other]) => other === address);
    if (twin !== undefined) throw refuse(`gives members ${twin[0]} and ${id} the same address`);
    members.set(id, address);
  }
  return new Map([...members].sort(([one], [other]) => one - other));
}

function memberIn(item: string, place: number, refuse: Refuse): readonly [number, string] {
  // Leaving it out would give the members after it other numbers.
  if (item === "") throw refuse(`has an empty item at position ${place}: fill it in or remove it`);
  const [, digits, address = item] = /^(\d+)\s*=(.*)$/s.exec(item) ?? [];
  const id = Number(digits ?? place);
  if (id >= NUMBER_LIMIT) throw refuse(`has ids up to ${NUMBER_LIMIT - 1}, got ${digits}`);
  if (id === 0 || (digits === undefined && !item.includes(":"))) {
    throw refuse(`must be like 1=host:port,2=host:port, got ${shown(withoutSecret(item))}`);
  }
  return [id, addressIn(address, refuse)];
}

function hintAt(address: string): string {
  if (address.includes("\r")) return ": remove the stray carriage return";
  if (QUOTE.test(address)) return ": remove the quotes";
  if (/^https:/i.test(address)) return ": leave out https:// and use the TLS settings";
  if (/:\d+[\s;]+\S/.test(address)) return ": put commas between addresses";
  return /^[\da-f]*:[\da-f]*:/i.test(address) ? ": put an IPv6 address in brackets" : "";
}
