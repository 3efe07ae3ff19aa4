/** Errors of the value codec: unsupported values and invalid bytes. */

import { shareClasses } from "@holdfast/raft";
import { ARRAY, classOf, MAP, SET, tagOf } from "./value-format.ts";

/** Wording of error messages, which depends on what a value is encoded for. */
export interface Purpose {
  /** First part of the path, such as `state`. */
  readonly root: string;
  readonly refusal: string;
  readonly remedy: string;
  /** The value is the first one in an array, which isn't part of the path. */
  readonly isWrapped?: boolean;
  /** Takes a `Buffer` as bytes. A state must not: it would have other methods after a restart. */
  readonly takesBuffers?: boolean;
  /** Writes version 2, which holds whatever the names and the depth of inputs do to a state. */
  readonly isState?: boolean;
  /** Our own code has made the value, so nothing looks for getters, symbols and the like in it. */
  readonly isPlain?: boolean;
  /** Writes a shared object at each of its places, so that equal values have equal bytes. */
  readonly isTree?: boolean;
  /** Writes the properties of each object in the order of their names. */
  readonly isSorted?: boolean;
  readonly depthMax?: number;
}

/**
 * The codec doesn't support this value. The message says where it is and what to do instead.
 *
 * @example
 * ```ts
 * if (error instanceof ValueError) console.error(`Convert ${error.path} to plain data`);
 * ```
 */
export class ValueError extends Error {
  readonly code = "HOLDFAST_VALUE";
  /** Path to the value in code: `state.users.get("ann").since`. */
  readonly path: string;
  /** The message without the path. */
  readonly reason: string;
  /** For web frameworks: 400 if the value is in the input of a call, otherwise 500. */
  readonly statusCode: number;

  constructor(path: string, reason: string) {
    super(`${path}: ${reason}`);
    this.name = "ValueError";
    this.path = path;
    this.reason = reason;
    this.statusCode = path.startsWith("input") ? 400 : 500;
  }
}

/** See {@link ValueBytesError}. */
export type ValueBytesErrorCode = "HOLDFAST_VALUE_DAMAGED" | "HOLDFAST_VALUE_FORMAT";

/**
 * The bytes of a value can't be decoded.
 * - `HOLDFAST_VALUE_DAMAGED`: They are damaged, so use another copy.
 * - `HOLDFAST_VALUE_FORMAT`: Another codec or a later version wrote them. Read them with that one.
 *
 * @example
 * ```ts
 * if (error instanceof ValueBytesError) console.error(`Use another copy: ${error.message}`);
 * ```
 */
export class ValueBytesError extends Error {
  readonly code: ValueBytesErrorCode;

  constructor(code: ValueBytesErrorCode, message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.name = "ValueBytesError";
    this.code = code;
  }
}

shareClasses({ ValueError, ValueBytesError });

const KEY_MAX = 40;
const PATH_MAX = 200;

/** Path to the last of `values`, each of which contains the next one. */
export function pathOf(root: string, values: readonly unknown[]): string {
  let path = root;
  for (const [nth, value] of values.slice(1).entries()) {
    path = pathIn(path, values[nth] as object, value);
  }
  // Keep the beginning and the end, which are more useful than the middle.
  if (path.length <= PATH_MAX) return path;
  return `${path.slice(0, PATH_MAX / 2)} ... ${path.slice(-PATH_MAX / 2)}`;
}

function pathIn(path: string, object: object, value: unknown): string {
  const tag = tagOf(object);
  if (tag === ARRAY) return `${path}[${(object as unknown[]).indexOf(value)}]`;
  if (tag === SET) return `[...${path}][${[...(object as Set<unknown>)].indexOf(value)}]`;
  if (tag === MAP) return pathInMap(path, object as Map<unknown, unknown>, value);
  if (value === Object.getPrototypeOf(object)) return `${path}.__proto__`;
  const names = Object.keys(object);
  return path + propertyPath(names.find((name) => Reflect.get(object, name) === value) ?? "");
}

function pathInMap(path: string, map: Map<unknown, unknown>, value: unknown): string {
  const keys = [...map.keys()];
  const nth = [...map.values()].findIndex((one, at) => one === value || keys[at] === value);
  const key = keys[nth];
  if (key === value) return `[...${path}.keys()][${nth}]`;
  return typeof key === "object" ? `[...${path}.values()][${nth}]` : `${path}.get(${quoted(key)})`;
}

/** For example `.users` or `["first name"]`. */
export function propertyPath(name: string): string {
  const isShort = name.length <= KEY_MAX && /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u.test(name);
  return isShort ? `.${name}` : `[${quoted(name)}]`;
}

function quoted(key: unknown): string {
  if (typeof key !== "string") return String(key);
  return JSON.stringify(key.length > KEY_MAX ? `${key.slice(0, KEY_MAX)}...` : key);
}

/** Names an unsupported value in error messages: `a Foo`, `a function`. */
export function describe(value: unknown): string {
  if (typeof value !== "object" || value === null) return `a ${typeof value}`;
  const name = classOf(value)?.name ?? "";
  if (name === "") return "an instance of an unnamed class";
  return `${/^[AEIOU]/i.test(name) ? "an" : "a"} ${name}`;
}
