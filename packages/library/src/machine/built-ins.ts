/**
 * Notices when a command changes JavaScript itself. `(prefs[user] ??= {})[key] = value` does, if
 * the user is `constructor` or `__proto__`. No snapshot has such a change, and it can break the
 * process at every replay.
 */

import { INHERITED_NAMES } from "../values/value-format.ts";

interface Guarded {
  readonly object: Record<string, unknown>;
  /** The properties that are compared. Assignments don't make these enumerable. */
  readonly names: readonly string[];
  values: readonly unknown[];
  /** The enumerable ones, which is what new ones are. Normally there are none. */
  added: readonly string[];
}

const NONE: readonly string[] = [];
const USUAL: readonly Guarded[] = [guarded(Object.prototype, NONE)];
/** What an inherited name reaches from an object or an array. */
const ALL: readonly Guarded[] = [
  ...[Object, Object.prototype, Array, Array.prototype].map((one) => guarded(one, namesOf(one))),
  ...INHERITED_NAMES.map((name) => guarded(Reflect.get({}, name), NONE)),
];

/** Makes a letter lower case, as commands often do with names. */
const LOWER = 0x20;
const NAMES = INHERITED_NAMES.map((name) => Array.from(name, (one) => one.charCodeAt(0) | LOWER));
const IS_START = new Uint8Array(1 << 16);
for (const [first = 0, second = 0] of NAMES) IS_START[(first << 8) | second] = 1;

/** Captured, as a command may have replaced it. */
const { keys } = Object;

/** Guarding them all takes microseconds, so that begins once an inherited name has been seen. */
export class BuiltIns {
  #guarded = USUAL;

  /** Gets all that a state is made of: calls and snapshots. */
  see(bytes: Uint8Array): void {
    if (this.#guarded === USUAL && hasInheritedName(bytes)) this.#guarded = ALL;
  }

  async *seen(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      this.see(chunk);
      yield chunk;
    }
  }

  /** Call it before a command. At other times the application may change what it likes. */
  note(): void {
    for (const one of this.#guarded) {
      if (one.names !== NONE) one.values = one.names.map((name) => one.object[name]);
      one.added = enumerableIn(one.object);
    }
  }

  /** Takes back what has changed since `note`. False if nothing has. */
  restore(): boolean {
    let hasChanged = false;
    for (const one of this.#guarded) if (restore(one)) hasChanged = true;
    return hasChanged;
  }
}

/** Calls no method of an array, as any of them may be gone. */
function restore({ object, names, values, added }: Guarded): boolean {
  let hasChanged = false;
  for (let at = 0; at < names.length; at++) {
    const name = names[at] as string;
    if (object[name] === values[at]) continue;
    object[name] = values[at];
    hasChanged = true;
  }
  const all = enumerableIn(object);
  if (all.length <= added.length) return hasChanged;
  const before = new Set(added);
  for (const name of all) if (!before.has(name)) delete object[name];
  return true;
}

function hasInheritedName(bytes: Uint8Array): boolean {
  for (let at = 0, pair = 0; at < bytes.length; at++) {
    pair = ((pair << 8) | (bytes[at] as number) | LOWER) & 0xffff;
    if (IS_START[pair] === 1 && isNameAt(bytes, at - 1)) return true;
  }
  return false;
}

function isNameAt(bytes: Uint8Array, start: number): boolean {
  for (const name of NAMES) {
    let at = 0;
    while (at < name.length && name[at] === ((bytes[start + at] ?? 0) | LOWER)) at++;
    if (at === name.length) return true;
  }
  return false;
}

function enumerableIn(object: object): readonly string[] {
  for (const _name in object) return keys(object);
  return NONE;
}

function namesOf(object: object): string[] {
  const isWritable = (name: string) => Object.getOwnPropertyDescriptor(object, name)?.writable;
  return Object.getOwnPropertyNames(object).filter(isWritable);
}

function guarded(object: object, names: readonly string[]): Guarded {
  return { object: object as Guarded["object"], names, values: NONE, added: NONE };
}
