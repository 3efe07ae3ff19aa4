/**
 * Prepares the objects that a call has stored or returned, for the time after that call. An object
 * is *new* unless the call has got it from the state. It may have proxies inside, and it may be a
 * constant of the program, which a member that restores a snapshot doesn't share.
 */

import { BUILT_INS } from "../../values/value-format.ts";
import { isEntered } from "../../values/value-walker.ts";
import { isRecord, replaceIn, shallowCopy } from "./copies.ts";
import { isStorable } from "./flaws.ts";
import { realOf } from "./running.ts";

/** What the journal of the call knows and wants to know. */
export interface Origins {
  /** Whether the call has got this object from the state. It isn't asked about proxies. */
  isOld(object: object): boolean;
  /** Called for each new object. It may throw to end the work. */
  count(): void;
}

/** What happens to the objects that a command has stored. */
export interface Storing {
  /** The state gets a copy of each (application-26). Otherwise only frozen ones are copied. */
  readonly isCopied: boolean;
  /** The codec may refuse this object. */
  suspect(object: object): void;
  /** The value that is being prepared has this object, which has another place too. */
  shared(object: object): void;
}

export class NewObjects {
  /** By new object, the one that takes its place. */
  readonly owns: Map<object, object> = new Map();
  readonly #origins: Origins;
  /** Those of them whose values haven't been prepared yet. */
  readonly #open: object[] = [];

  constructor(origins: Origins) {
    this.#origins = origins;
  }

  /**
   * Returns what takes the place of `value`, which is a result unless `storing` is given. It
   * doesn't recurse, as a value may have any depth.
   */
  prepare(value: object, storing?: Storing): object {
    const root = this.#own(value, storing);
    for (let own = this.#open.pop(); own; own = this.#open.pop()) {
      this.#origins.count();
      const change = (inner: unknown): unknown => {
        if (isEntered(inner)) return this.#own(inner, storing);
        if (!BUILT_INS.includes(realOf(inner))) storing?.suspect(own);
        return realOf(inner);
      };
      try {
        replaceIn(own, change);
      } catch {
        storing?.suspect(own);
      }
    }
    return root;
  }

  #own(given: object, storing: Storing | undefined): object {
    let own = given;
    try {
      const real = realOf(given);
      const known = real !== given || this.#origins.isOld(given) ? real : this.owns.get(given);
      if (known !== undefined) {
        storing?.shared(known);
        return known;
      }
      const isFit = storing !== undefined && isStorable(given);
      // Proxies can't be taken out of a frozen object. A snapshot would thaw it anyway.
      if (storing?.isCopied ? isFit : isFrozenRecord(given)) own = shallowCopy(given);
      if (!isFit) storing?.suspect(own);
    } catch {
      // An object that can't be read can't be stored either. The codec reports it with its path.
      storing?.suspect(own);
    }
    this.owns.set(given, own);
    this.#open.push(own);
    return own;
  }
}

function isFrozenRecord(object: object): boolean {
  return Object.isFrozen(object) && isRecord(object);
}
