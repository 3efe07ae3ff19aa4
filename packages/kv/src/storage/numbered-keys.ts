/** What the table and the order of keys need to know of a key number. */

import { keyText } from "../key-text.ts";
import type { Int32List } from "./int32-list.ts";
import type { OrderedKeys } from "./key-order.ts";
import { NONE, type Versions } from "./versions.ts";

export class NumberedKeys implements OrderedKeys {
  readonly #versions: Versions;
  readonly #newest: Int32List;

  constructor(versions: Versions, newest: Int32List) {
    this.#versions = versions;
    this.#newest = newest;
  }

  isKey(keyNumber: number, key: Uint8Array): boolean {
    return this.#versions.isKey(this.#newest.get(keyNumber), key);
  }

  compareKey(keyNumber: number, key: Uint8Array): number {
    return this.#versions.compareKey(this.#newest.get(keyNumber), key);
  }

  keyText(keyNumber: number): string {
    return keyText(this.#versions.key(this.#newest.get(keyNumber)));
  }

  existsAt(keyNumber: number, revision: number): boolean {
    const version = this.#versions.asOf(this.#newest.get(keyNumber), revision);
    return version !== NONE && this.#versions.count(version) > 0;
  }
}
