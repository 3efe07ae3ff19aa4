/** Checks inputs with validators that implement Standard Schema (standardschema.dev). */

import { isRefused, Refused, ValidatorFailed } from "../errors.ts";
import { shown } from "../known-options.ts";
import { areEqual } from "../values/value-bytes.ts";
import { propertyPath } from "../values/value-errors.ts";
import { textOf } from "./answer-bytes.ts";
import { copyInput, encodeInput } from "./call-bytes.ts";
import { isPromise } from "./is-promise.ts";
import type { Observe } from "./machine-events.ts";
import { type Issue, type Schema, type Verdict, verdictOf } from "./standard-schema.ts";

export type { Schema };

export type Schemas = Readonly<Record<string, Schema>>;
export type InputOf<T> = T extends Schema ? NonNullable<T["~standard"]["types"]>["input"] : never;
export type OutputOf<T> = T extends Schema ? NonNullable<T["~standard"]["types"]>["output"] : never;

/** Wrapped, so that an input is never mistaken for a promise. */
export interface Valid {
  readonly input: unknown;
}

/** An input may have any number of mistakes. */
const ISSUES_MAX = 10;

/**
 * The input of a command or a query doesn't match its schema, so the call never reached the log.
 * This is a `Refused` with the status 400, and its field `issues` lists each mistake with its path.
 * Correct the input.
 */
class InvalidInput extends Refused {
  override readonly code = "INVALID_INPUT";
  override readonly statusCode = 400;
  readonly issues: readonly { readonly path: string; readonly message: string }[];

  constructor(all: readonly Issue[]) {
    const issues = Array.from(all.slice(0, ISSUES_MAX), ({ path = [], message }) => ({
      path: `input${Array.from(path, stepOf).join("")}`,
      message: textOf(message),
    }));
    super(issues.map(({ path, message }) => `${path}: ${message}`).join("; "));
    this.issues = issues;
  }
}

/** Takes what a validator has thrown, and throws the error for its caller. */
export type Rethrow = (thrown: unknown) => never;

/**
 * The input as the validator returns it, in a promise if the validator is asynchronous. Throws or
 * rejects with `Refused` if the input is invalid, and like `rethrow` if the validator throws.
 */
export function validated(
  schema: Schema,
  input: unknown,
  rethrow: Rethrow,
): Valid | Promise<Valid> {
  try {
    const verdict = verdictOf(schema, input);
    if ("then" in verdict) return Promise.resolve(verdict).then(valueIn).catch(rethrow);
    return valueIn(verdict);
  } catch (thrown) {
    return rethrow(thrown);
  }
}

/**
 * Like `validated`, for callers that can't wait. Throws `TypeError` if they would have to. By
 * default, an error of the validator stays as it is.
 */
export function validatedNow(
  schema: Schema | undefined,
  input: unknown,
  rethrow: Rethrow = unchanged,
): unknown {
  const valid = schema === undefined ? { input } : validated(schema, input, rethrow);
  if (!isPromise(valid)) return (valid as Valid).input;
  // An unhandled rejection would end the process.
  Promise.resolve(valid).catch(() => {});
  throw new TypeError("peek and simulate can't wait for a validator: use a synchronous one");
}

/**
 * Passes a `Refused` on. Any other error says nothing about the input, and may name an internal
 * address. So that error goes to the log, and the caller gets `ValidatorFailed` (application-31).
 */
export function reporting(name: string, observe: Observe | undefined): Rethrow {
  return (thrown) => {
    if (isRefused(thrown)) throw thrown;
    const text = `ran the validator of ${shown(name)}, which threw: ${textOf(thrown)}`;
    observe?.({ kind: "command-failed", subject: name, text, thrown });
    throw new ValidatorFailed(name);
  };
}

/**
 * Whether this validator would have put the same input into the log as an older one has. Members
 * ask while they apply an entry, so a change of the answer needs a new format (application-23).
 */
export function isStillValid(schema: Schema, input: unknown): boolean {
  try {
    // Earlier releases have called nothing but the standard's function.
    const output = validatedNow({ "~standard": schema["~standard"] }, copyInput(input));
    return areEqual(encodeInput(input), encodeInput(output));
  } catch {
    return false;
  }
}

function valueIn({ value, issues }: Verdict): Valid {
  if (issues !== undefined) throw new InvalidInput(issues);
  return { input: value };
}

function unchanged(thrown: unknown): never {
  throw thrown;
}

function stepOf(step: PropertyKey | { readonly key: unknown }): string {
  const key = typeof step === "object" ? step.key : step;
  return typeof key === "number" ? `[${key}]` : propertyPath(textOf(key));
}
