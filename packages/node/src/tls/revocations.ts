/**
 * The revocation lists in effect, as their file changes.
 *
 * A file that is written list by list looks whole after each, so a list that has left the file
 * counts until a later one of the same CA replaces it. The signature says which CA that is. Names
 * don't: the old and the new CA of a company often have the same one.
 */

import type { X509Certificate } from "node:crypto";
import { TlsError } from "../basics/network-errors.ts";
import {
  type Authority,
  authorityOf,
  type RevocationList,
  type Serial,
} from "./revocation-list.ts";
import { type Content, listsIn } from "./tls-file.ts";

/** A list, and the first and the last version of the file that had it, without a gap. */
interface Held {
  readonly list: RevocationList;
  readonly first: number;
  readonly last: number;
}

/**
 * Until a client brings the intermediate CA that has signed them, it is open whether lists with
 * the same name replace each other. This many earlier ones are kept for that moment.
 */
const UNVERIFIED_MAX = 16;

export class Revocations {
  readonly #file: string;
  #authorities: readonly Authority[] = [];
  /** The newest first. */
  #held: readonly Held[] = [];
  #version = 0;

  constructor(file: string) {
    this.#file = file;
  }

  /** Entries of the lists in effect. */
  get count(): number {
    return latest(this.#held).reduce((sum, { serials }) => sum + serials.size, 0);
  }

  /** Sets the CAs of the local files. */
  trust(certificates: readonly X509Certificate[]): void {
    this.#authorities = certificates.map(authorityOf);
    for (const { list } of this.#held) this.#authorities.some((one) => list.isSignedBy(one));
  }

  /** Takes the next version of the file. Throws `TlsError`, and changes nothing then. */
  read(content: Content): void {
    const lists = listsIn(content, this.#file);
    const damaged = lists.find((list) => list.isDamaged(this.#authorities));
    if (damaged !== undefined) {
      const fault = `the list at ${damaged.place} doesn't match the signature of its CA`;
      throw new TlsError(`${this.#file} is damaged: ${fault}`);
    }
    const last = ++this.#version;
    const isSame = (a: RevocationList, b: RevocationList): boolean => a.bytes.equals(b.bytes);
    const current = lists.map((list) => {
      const known = this.#held.find((old) => isSame(old.list, list));
      list.signer ??= known?.list.signer;
      return { list, first: known?.last === last - 1 ? known.first : last, last };
    });
    const gone = this.#held.filter((old) => !lists.some((list) => isSame(old.list, list)));
    const all = [...current, ...gone];
    this.#held = all.filter((old, at) => {
      const later = all.slice(0, at).filter((next) => replaces(next, old));
      return later.length <= (old.list.signer === undefined ? UNVERIFIED_MAX : 0);
    });
  }

  /** Says what is revoked, in words that fit after "its certificate". */
  faultOf(serials: readonly Serial[]): string | undefined {
    for (const [at, one] of serials.entries()) {
      const lists = latest(this.#listsFor(one, at === 0 ? serials : undefined));
      if (lists.some((list) => list.serials.has(one.serial))) {
        return `${at === 0 ? "is revoked" : "is from a revoked CA"} (serial ${one.serial})`;
      }
    }
    return undefined;
  }

  /** Sentences about the lists that were last read. */
  problems(now: number): readonly string[] {
    const lists = this.#held.filter(({ last }) => last === this.#version).map(({ list }) => list);
    const expired = lists.find(({ nextUpdate }) => nextUpdate < now);
    const doubtful = lists.find(({ isDoubtful }) => isDoubtful);
    return [
      expired &&
        `A revocation list in ${this.#file} has expired on ${new Date(expired.nextUpdate).toUTCString()}, and stays in use: get a new one`,
      doubtful &&
        `The revocation list at ${doubtful.place} of ${this.#file} has the name of a known CA, but its signature can't be verified: get it again, or add its CA to the CA file`,
    ].filter((problem) => problem !== undefined);
  }

  /**
   * etcd compares only serial numbers. So a certificate whose CA has no list is looked up in those
   * that may be meant for it: lists of unknown CAs, and of the CAs above its own. `chain` is
   * undefined for a CA's certificate, for which only a list with its issuer's name can stand in.
   */
  #listsFor({ issuer, authority }: Serial, chain: readonly Serial[] | undefined): readonly Held[] {
    const own = this.#held.filter(({ list }) => authority && list.isSignedBy(authority));
    if (own.length > 0) return own;
    const possible = this.#held.filter(
      ({ list }) =>
        chain?.some((link) => link.authority && list.isSignedBy(link.authority)) ||
        list.signer === undefined ||
        authority === undefined,
    );
    const named = possible.filter(({ list }) => list.issuer === issuer);
    return named.length > 0 || chain === undefined ? named : possible;
  }
}

function latest(held: readonly Held[]): readonly RevocationList[] {
  return held.filter((old) => !held.some((next) => replaces(next, old))).map(({ list }) => list);
}

/** Of two lists that were in the file together, only the newer one can replace the other. */
function replaces(next: Held, old: Held): boolean {
  if (next.last <= old.last) return false;
  const [a, b] = [next.list, old.list];
  const isSameKey = a.signer === b.signer && (a.signer !== undefined || a.keyId === b.keyId);
  const isLater = next.first > old.last || a.thisUpdate > b.thisUpdate;
  return isLater && isSameKey && a.issuer === b.issuer && a.scope === b.scope;
}
