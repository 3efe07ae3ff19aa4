/** How the faces of the state reach the journal of the running call. `journal.ts` has the terms. */

import { isEntered } from "../../values/value-walker.ts";
import type { Keyed } from "./key-orders.ts";

/** What a journal hears from the faces. */
export interface Watcher {
  /** Returns what the call gets for an object of the state. */
  face(real: object): object;
  /** Returns what the state gets for an object that the call stores in `holder`. */
  stored(given: object, holder: object): object;
  /** Returns what the state has for an object that the call looks for. */
  sought(given: object): object;
  /** Call it before each change of the state, with the step that takes the change back. */
  changing(undo: () => void): void;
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

/** What the running call gets for a value of the state. */
export function faceOf<T>(value: T): T {
  return running && isEntered(value) ? (running.face(value) as T) : value;
}

/** What the state gets for a value that the running call stores in `holder`. */
export function storedOf(value: unknown, holder: object): unknown {
  return running && isEntered(value) ? running.stored(value, holder) : realOf(value);
}

/** What the state has for a value that the running call looks for. */
export function soughtOf(value: unknown): unknown {
  return running && isEntered(value) ? running.sought(value) : realOf(value);
}
