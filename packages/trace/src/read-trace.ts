/**
 * Reads trace files strictly: every line, kind and field must match docs/internals/trace-format.md.
 */

import { fromVersion1 } from "./old-data/version-1.ts";
import { TraceFormatError } from "./trace-error.ts";
import {
  type Recording,
  TRACE_FORMAT,
  TRACE_VERSION,
  type TraceEvent,
  type TraceHeader,
} from "./trace-event.ts";
import {
  ENVELOPE_FIELDS,
  HEADER_FIELDS,
  KIND_FIELDS,
  MESSAGE_FIELDS,
  STAMP_FIELDS,
  STATUS_FIELDS,
  type TraceFields,
  WORLD_KINDS,
} from "./trace-fields.ts";

/**
 * Returns all recordings in the lines of a file. Skips empty lines, and a truncated line at the end
 * of a recording: the process died there. Throws {@link TraceFormatError} for anything else that a
 * recorder doesn't write.
 */
export function readTrace(lines: Iterable<string>): readonly Recording[] {
  const reader = new Reader();
  let number = 0;
  for (const line of lines) {
    number++;
    if (line.trim() !== "") reader.take(line, number);
  }
  return reader.end();
}

interface Open {
  readonly header: TraceHeader;
  readonly events: TraceEvent[];
  isCut: boolean;
}

class Reader {
  readonly #recordings: Open[] = [];
  /** A line that isn't valid JSON. Allowed only if no event follows it. */
  #broken: TraceFormatError | undefined;

  take(text: string, line: number): void {
    const value = this.#parse(text, line);
    if (value === undefined) return;
    if (Object.hasOwn(value, "format")) {
      this.#close();
      this.#recordings.push({ header: headerOf(value, line), events: [], isCut: false });
      return;
    }
    if (this.#broken !== undefined) throw this.#broken;
    const recording = this.#recordings.at(-1);
    if (recording === undefined)
      throw new TraceFormatError(line, "format", "there is no header before it");
    const event = eventOf(value, line, recording.header.version === 1);
    if (event.no <= (recording.events.at(-1)?.no ?? 0)) {
      throw new TraceFormatError(line, "no", `must increase, got ${event.no}`);
    }
    recording.events.push(event);
  }

  end(): readonly Recording[] {
    this.#close();
    return this.#recordings;
  }

  #close(): void {
    if (this.#broken === undefined) return;
    const recording = this.#recordings.at(-1);
    if (recording === undefined) throw this.#broken;
    recording.isCut = true;
    this.#broken = undefined;
  }

  #parse(text: string, line: number): object | undefined {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (cause) {
      if (this.#broken !== undefined) throw this.#broken;
      this.#broken = new TraceFormatError(line, "", "is not valid JSON", { cause });
      return undefined;
    }
    if (!isObject(value)) throw new TraceFormatError(line, "", "is not a JSON object");
    return value;
  }
}

function headerOf(value: object, line: number): TraceHeader {
  const format = fieldOf(value, "format");
  if (format !== TRACE_FORMAT) {
    throw new TraceFormatError(line, "format", `must be ${TRACE_FORMAT}, got ${quoted(format)}`);
  }
  const version = fieldOf(value, "version");
  if (!isCount(version) || version === 0 || Number(version) > TRACE_VERSION) {
    const rule = `this release reads 1 to ${TRACE_VERSION}`;
    throw new TraceFormatError(line, "version", `${rule}, got ${quoted(version)}`);
  }
  checkShape(value, HEADER, "", line);
  return value as TraceHeader;
}

function eventOf(value: object, line: number, isVersion1: boolean): TraceEvent {
  if (isVersion1) return fromVersion1(value, (one) => eventOf(one, line, false));
  checkKind(value, EVENTS, "", line);
  return value as TraceEvent;
}

/** Checks an event or a message against the shape of its kind. */
function checkKind(value: object, shapes: Shapes, prefix: string, line: number): void {
  const kind = fieldOf(value, "kind");
  const shape = typeof kind === "string" ? shapes.get(kind) : undefined;
  if (shape === undefined) {
    throw new TraceFormatError(line, `${prefix}kind`, `unknown, got ${quoted(kind)}`);
  }
  checkShape(value, shape, prefix, line);
}

interface FieldSpec {
  readonly name: string;
  readonly type: string;
  /** The allowed values, for a field with a fixed set of them. */
  readonly words: readonly string[] | undefined;
  readonly isRequired: boolean;
}

/** The fields by kind. */
type Shapes = ReadonlyMap<string, readonly FieldSpec[]>;

function shapeOf(...groups: readonly TraceFields[]): readonly FieldSpec[] {
  return groups.flatMap((fields) =>
    Object.entries(fields).map(([name, field]) => {
      if (typeof field !== "string") return { name, type: "words", words: field, isRequired: true };
      const isRequired = !field.endsWith("?");
      const type = isRequired ? field : field.slice(0, -1);
      return { name, type, words: undefined, isRequired };
    }),
  );
}

const KIND: TraceFields = { kind: "text" };
const HEADER = shapeOf(HEADER_FIELDS);
const EVENTS: Shapes = new Map(
  Object.entries(KIND_FIELDS).map(([kind, fields]) => {
    const isWorld = (WORLD_KINDS as readonly string[]).includes(kind);
    return [kind, shapeOf(KIND, STAMP_FIELDS, isWorld ? {} : STATUS_FIELDS, fields)];
  }),
);
const MESSAGES: Shapes = new Map(
  Object.entries(MESSAGE_FIELDS).map(([kind, fields]) => [
    kind,
    shapeOf(KIND, ENVELOPE_FIELDS, fields),
  ]),
);

/** Checks that all required fields are present and that there are no unknown ones. */
function checkShape(
  value: object,
  shape: readonly FieldSpec[],
  prefix: string,
  line: number,
): void {
  let found = 0;
  for (const spec of shape) {
    const field = fieldOf(value, spec.name);
    if (field !== undefined) {
      found++;
      check(spec, field, prefix, line);
    } else if (spec.isRequired) {
      throw new TraceFormatError(line, `${prefix}${spec.name}`, "is missing");
    }
  }
  const names = Object.keys(value);
  if (found === names.length) return;
  const unknown = names.find((name) => shape.every((spec) => spec.name !== name));
  throw new TraceFormatError(line, `${prefix}${unknown}`, "is unknown");
}

function check(
  { name, type, words }: FieldSpec,
  value: unknown,
  prefix: string,
  line: number,
): void {
  if (words !== undefined) {
    if (typeof value === "string" && words.includes(value)) return;
    const allowed = words.map((word) => JSON.stringify(word)).join(", ");
    const problem = `must be one of ${allowed}, got ${quoted(value)}`;
    throw new TraceFormatError(line, `${prefix}${name}`, problem);
  }
  const [wanted = type, isOfType] = TYPES[type] ?? [];
  if (isOfType?.(value) !== true) {
    throw new TraceFormatError(line, `${prefix}${name}`, `must be ${wanted}, got ${quoted(value)}`);
  }
  if (type === "message") checkKind(value as object, MESSAGES, `${prefix}${name}.`, line);
}

/** By type: what a value must be, in words, and the test for that. */
const TYPES: Readonly<Record<string, readonly [string, (value: unknown) => boolean]>> = {
  count: ["a whole number, 0 or more", isCount],
  time: ["a number", (value) => typeof value === "number"],
  flag: ["true or false", (value) => typeof value === "boolean"],
  text: ["a string", (value) => typeof value === "string"],
  object: ["an object", isObject],
  place: ["{ index, term }", (value) => isPair(value, "index", "term")],
  "hard-state": ["{ term, vote }", (value) => isPair(value, "term", "vote")],
  ids: ["a list of whole numbers", (value) => Array.isArray(value) && value.every(isCount)],
  runs: ["a list of [first, count, term]", (value) => Array.isArray(value) && value.every(isRun)],
  message: ["an object", isObject],
};

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isPair(value: unknown, first: string, second: string): boolean {
  if (!isObject(value) || Object.keys(value).length !== 2) return false;
  return isCount(fieldOf(value, first)) && isCount(fieldOf(value, second));
}

function isRun(value: unknown): boolean {
  return Array.isArray(value) && value.length === 3 && value.every(isCount);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function fieldOf(value: object, name: string): unknown {
  return (value as Readonly<Record<string, unknown>>)[name];
}

function quoted(value: unknown): string {
  return JSON.stringify(value) ?? "nothing";
}
