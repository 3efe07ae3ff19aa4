/** How the faces of the state reach the journal of the running call. `journal.ts` has the terms. */

import { isEntered, isPrimitive } from "../../values/value-walker.ts";
import type { Keyed } from "./key-orders.ts";

/** What a journal hears from the faces. */
export interface Watcher {
  /** False if the items of maps and sets are their own faces, so that iterating needs no help. */
  readonly watchesItems: boolean;
  /** Returns what the call gets for an object of the state that it has found in `holder`. */
  face(real: object, holder: object): object;
  /** Call it when the call stores anything but a primitive. `key` is as for `storedOf`. */
  storing(given: unknown, holder: object, key: unknown): void;
  /** Call it when an object gets a property or a prototype that the codec may refuse. */
  suspect(real: object): void;
  /** Call it when the call freezes or seals a proxy. */
  freezing(): void;
  /**
   * Call it before each change of the state, with the step that takes the change back. `kept` is
   * the number of items that this step holds.
   */
  changing(undo: () => void, kept?: number): void;
  /** Call it before a key is added to a map, a set or a plain object. */
  adding(container: object, key: unknown): void;
  /** Call it before a key is deleted from one of these. */
  deleting<C extends object>(container: C, kind: Keyed<C>): void;
  /** Call it when the call reads `count` items of a container that has `size` items. */
  reading(size: number, count: number): void;
  /** Runs a part of the call that must be watched to its end, however much it reads. */
  wholly<T>(run: () => T): T;
}

/** What a proxy or a method of ours stands for. */
export interface Original {
  readonly real: object;
  /** The call has frozen or sealed the proxy. */
  readonly isLocked?: boolean;
}

/** The proxies and methods of ours answer this key with their `Original`. */
export const ORIGINAL: unique symbol = Symbol("original");

/** The place of a value that is a key of a map or an item of a set, and that of a prototype. */
export const AS_KEY: unique symbol = Symbol("key");
export const AS_PROTOTYPE: unique symbol = Symbol("prototype");

/** The journal of the call that is running. */
export let running: Watcher | undefined;

/** Makes `journal` the running one, and returns the one before. */
export function swapRunning(journal: Watcher | undefined): Watcher | undefined {
  const outer = running;
  running = journal;
  return outer;
}

/** Undefined unless `value` is a proxy or a method of ours. */
export function originalOf(value: unknown): Original | undefined {
  if (typeof value !== "object" && typeof value !== "function") return undefined;
  return (value as { [ORIGINAL]?: Original } | null)?.[ORIGINAL];
}

/** What a proxy or a method of ours stands for. Any other value is returned as it is. */
export function realOf<T>(value: T): T {
  return (originalOf(value)?.real as T | undefined) ?? value;
}

/** What the running call gets for a value that `holder` has. */
export function faceOf<T>(value: T, holder: object): T {
  return running && isEntered(value) ? (running.face(value, holder) as T) : value;
}

/** What the state gets for a value that the running call stores in `holder`, at `key`. */
export function storedOf(value: unknown, holder: object, key: unknown): unknown {
  if (isPrimitive(value)) return value;
  running?.storing(value, holder, key);
  return realOf(value);
}
