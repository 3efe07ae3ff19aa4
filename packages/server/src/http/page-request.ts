/** Reads the bodies of the live page's requests about many schedules. */

import { shown } from "@holdfast/library";
import type { ScheduleQuery } from "@holdfast/node";
import { RpcError } from "../service/rpc-error.ts";

interface Types {
  string: string;
  number: number;
  boolean: boolean;
}

/** The body of `POST /schedules`. Throws `RpcError`. */
export function readScheduleQuery(body: string): ScheduleQuery {
  return fieldsOf(body, { search: "string", needsAttention: "boolean", offset: "number" });
}

/** The fields of a JSON object that `types` names, all of them optional. Throws `RpcError`. */
export function fieldsOf<T extends Readonly<Record<string, keyof Types>>>(
  body: string,
  types: T,
): { readonly [K in keyof T]?: Types[T[K]] } {
  const fields = Object.entries(objectIn(body)).filter(([name]) => Object.hasOwn(types, name));
  for (const [name, value] of fields) {
    // Half of a surrogate pair has no encoding, so it would stand for another name.
    const isBroken = typeof value === "string" && /\p{Surrogate}/u.test(value);
    if (typeof value === types[name] && !isBroken) continue;
    throw new RpcError("invalid-argument", `${name} must be a ${types[name]}, got ${shown(value)}`);
  }
  return Object.fromEntries(fields) as { readonly [K in keyof T]?: Types[T[K]] };
}

function objectIn(body: string): object {
  try {
    const value: unknown = JSON.parse(body);
    if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  } catch {
    // The error below says what is expected.
  }
  throw new RpcError("invalid-argument", "the body must be a JSON object, such as {}");
}
