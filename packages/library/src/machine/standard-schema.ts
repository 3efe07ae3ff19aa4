/** The interface of validators, Standard Schema (standardschema.dev), and how it is called. */

/** The part of a Standard Schema that is used here. */
export interface Schema {
  readonly "~standard": {
    readonly validate: (value: unknown) => Verdict | Promise<Verdict>;
    readonly types?: { readonly input: unknown; readonly output: unknown } | undefined;
  };
}

/** What a validator returns. The input is valid unless there are `issues`. */
export interface Verdict {
  readonly value?: unknown;
  readonly issues?: readonly Issue[] | undefined;
}

/** One mistake in an input. */
export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: unknown })[] | undefined;
}

interface ZodResult {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

interface ZodSchema extends Schema {
  readonly _zod: { run(start: ZodResult, mode: { async: true }): ZodResult | Promise<ZodResult> };
  safeParseAsync(value: unknown): Promise<{ data?: unknown; error?: Pick<Verdict, "issues"> }>;
}

/** Runs the validator. Throws or rejects with whatever that throws. */
export function verdictOf(schema: Schema, input: unknown): Verdict | Promise<Verdict> {
  return isZod4(schema) ? zodVerdict(schema, input) : schema["~standard"].validate(input);
}

/** `zod/mini` has no `refine`. It is left out, as `run` would make its transforms asynchronous. */
function isZod4(schema: Schema): schema is ZodSchema {
  const { _zod } = Object(schema);
  return _zod?.version?.major === 4 && typeof _zod.run === "function" && "refine" in schema;
}

/**
 * The `validate` of zod first tries a synchronous run, and drops the promise of an asynchronous
 * check. If that check fails, as when its database is down, the unhandled rejection ends the
 * process. `safeParseAsync` is asynchronous for every schema, so commands would lose their order.
 * Both are built on `run`, which returns a promise only if a check does. An invalid input is
 * checked a second time, because `run` leaves the issues without messages.
 */
function zodVerdict(schema: ZodSchema, input: unknown): Verdict | Promise<Verdict> {
  const result = schema._zod.run({ value: input, issues: [] }, { async: true });
  if (!("then" in result))
    return result.issues.length > 0 ? schema["~standard"].validate(input) : { value: result.value };
  return result.then(async ({ value, issues }) => {
    if (issues.length === 0) return { value };
    const { data, error } = await schema.safeParseAsync(input);
    return { value: data, issues: error?.issues };
  });
}
