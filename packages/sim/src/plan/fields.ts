/** Building blocks for the schema of stored plans. Their errors name the field and its value. */

import { PlanError } from "./plan-error.ts";

/** Throws `PlanError` unless `value` is valid for `field`. */
export interface Check {
  (value: unknown, field: string): void;
  /** The field may be missing. */
  readonly isOptional?: boolean;
  /** Shrinking may reduce this number down to `smallest`. */
  readonly smallest?: number;
  /** Gives the same verdict without an error, whose stack is slow to capture. */
  readonly fits?: (value: unknown) => boolean;
}

export function optional(check: Check): Check {
  return Object.assign((value: unknown, field: string): void => check(value, field), {
    ...check,
    isOptional: true,
  });
}

/** Marks a duration or a count that shrinking may reduce. */
export function measure(check: Check): Check {
  return Object.assign((value: unknown, field: string): void => check(value, field), {
    smallest: 1,
  });
}

export function need(condition: boolean, field: string, rule: string, value: unknown): void {
  if (!condition) throw new PlanError(field, rule, value);
}

function simple(rule: string, fits: (value: unknown) => boolean): Check {
  const check: Check = (value, field) => need(fits(value), field, rule, value);
  return Object.assign(check, { fits });
}

export function whole(least: number, most: number = Number.MAX_SAFE_INTEGER): Check {
  const range = most === Number.MAX_SAFE_INTEGER ? `${least} or more` : `${least} to ${most}`;
  return simple(
    `must be a whole number, ${range}`,
    (value) => Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most,
  );
}

/** Any finite number, `least` or more. */
export function amount(least: number): Check {
  return simple(
    `must be a number, ${least} or more`,
    (value) => Number.isFinite(value) && Number(value) >= least,
  );
}

export const anyText: Check = (value, field) => {
  need(typeof value === "string", field, "must be a text", value);
};

export const flag: Check = (value, field) => {
  need(typeof value === "boolean", field, "must be true or false", value);
};

export function oneOf(list: readonly (string | number)[]): Check {
  return simple(`must be one of ${list.join(", ")}`, (value) => list.some((one) => one === value));
}

export function either(rule: string, ...checks: readonly Check[]): Check {
  return (value, field) => {
    const fits = checks.some((check) => passes(check, value, field));
    need(fits, field, rule, value);
  };
}

function passes(check: Check, value: unknown, field: string): boolean {
  if (check.fits !== undefined) return check.fits(value);
  try {
    check(value, field);
    return true;
  } catch (error) {
    if (error instanceof PlanError) return false;
    throw error;
  }
}

export function listOf(check: Check): Check {
  return (value, field) => {
    need(Array.isArray(value), field, "must be a list", value);
    const list = value as readonly unknown[];
    for (const [at, item] of list.entries()) check(item, `${field}[${at}]`);
  };
}

/** One or more of these, without repetition. */
export function someOf(list: readonly string[]): Check {
  const item = oneOf(list);
  return (value, field) => {
    listOf(item)(value, field);
    const named = value as readonly unknown[];
    need(named.length > 0, field, `must name one or more of ${list.join(", ")}`, value);
    need(new Set(named).size === named.length, field, "must name none of them twice", value);
  };
}

/** An object with any valid names, and values of one type. */
export function recordOf(name: Check, check: Check): Check {
  return (value, field) => {
    for (const [key, item] of Object.entries(fieldsOf(value, field))) {
      name(key, `${field}.${key}`);
      check(item, `${field}.${key}`);
    }
  };
}

/** Checks an object key that stands for a number. */
export function key(check: Check): Check {
  return (value, field) => {
    const number = Number(value);
    check(String(number) === value ? number : value, field);
  };
}

export type Fields = Readonly<Record<string, Check>>;

/** An object with exactly these fields. */
export function shape(known: Fields): Check {
  const checks = Object.entries(known);
  return (value, field) => {
    const fields = fieldsOf(value, field);
    for (const [name, check] of checks) {
      if (check.isOptional !== true || fields[name] !== undefined) {
        check(fields[name], join(field, name));
      }
    }
    const odd = Object.keys(fields).find((name) => !Object.hasOwn(known, name));
    if (odd !== undefined) throw new PlanError(join(field, odd), "is not known", fields[odd]);
  };
}

/** An object whose `kind` selects one of the shapes. */
export function byKind(shapes: Readonly<Record<string, Fields>>): Check {
  const kinds = oneOf(Object.keys(shapes));
  const checks = new Map<unknown, Check>(
    Object.entries(shapes).map(([kind, fields]) => [kind, shape({ kind: anyText, ...fields })]),
  );
  return (value, field) => {
    const { kind } = fieldsOf(value, field);
    kinds(kind, join(field, "kind"));
    checks.get(kind)?.(value, field);
  };
}

function fieldsOf(value: unknown, field: string): Readonly<Record<string, unknown>> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  need(isObject, field, "must be an object", value);
  return value as Readonly<Record<string, unknown>>;
}

function join(field: string, name: string): string {
  return field === "plan" ? name : `${field}.${name}`;
}
