/** The trace format: events can be read back, and invalid lines are rejected. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import {
  encodeTraceLine,
  narrateTrace,
  readTrace,
  type TraceEvent,
  TraceFormatError,
  type TraceHeader,
  type TraceKind,
} from "@holdfast/trace";
import {
  ENVELOPE_FIELDS,
  HEADER_FIELDS,
  KIND_FIELDS,
  MESSAGE_FIELDS,
  STAMP_FIELDS,
  STATUS_FIELDS,
  type TraceField,
  WORLD_KINDS,
} from "../src/trace-fields.ts";
import { HEADER, MESSAGES, SAMPLES } from "./trace-samples.ts";

const lines = (header: TraceHeader, events: readonly TraceEvent[]): string[] =>
  [header, ...events].map((one) => encodeTraceLine(one));

/** Returns the line and field of the error that reading these lines throws. */
function faultOf(broken: readonly string[]): { readonly line: number; readonly field: string } {
  try {
    readTrace(broken);
  } catch (error) {
    assert(error instanceof TraceFormatError, String(error));
    assert.equal(error.code, "TRACE_FORMAT");
    assert.match(error.message, new RegExp(`^Line ${error.line} of the trace`));
    return { line: error.line, field: error.field };
  }
  return assert.fail("no error");
}

test("readTrace: events of every kind are read back unchanged", () => {
  const kinds = new Set(SAMPLES.map(({ kind }) => kind));
  assert.deepEqual([...kinds].sort(), Object.keys(KIND_FIELDS).sort());
  assert.deepEqual(MESSAGES.map(({ kind }) => kind).sort(), Object.keys(MESSAGE_FIELDS).sort());

  const recordings = readTrace(lines(HEADER, SAMPLES));

  assert.deepEqual(recordings, [{ header: HEADER, events: SAMPLES, isCut: false }]);
});

test("encodeTraceLine: an event takes one line, even if its text has line breaks", () => {
  const note = { at: 1, no: 1, node: 0, life: 0, kind: "note", text: "a\nb\u2028c" } as const;

  const line = encodeTraceLine(note);

  assert.doesNotMatch(line, /[\n\r]/);
  assert.deepEqual(readTrace([encodeTraceLine(HEADER), line])[0]?.events, [note]);
});

test("TRACE_FORMAT: missing, unknown and wrongly typed fields are named in the error", () => {
  let checked = 0;
  const rejects = (event: object, name: string, more: object, path: string): void => {
    const first = { ...event, no: 1, ...more };
    const line = JSON.stringify(first);
    assert.deepEqual(faultOf([encodeTraceLine(HEADER), line]), { line: 2, field: path }, name);
    checked++;
  };
  const rejectsBadFields = (event: object, names: readonly string[]): void => {
    for (const name of names) {
      if (name === "no") continue;
      const isMessage = name === "message" && /^(sent|received)$/.test(kindOf(event));
      const path = isMessage ? "message.kind" : name;
      rejects(event, `${name} of another type`, { [name]: { odd: [] } }, path);
      if (isRequired(event, name)) rejects(event, `no ${name}`, { [name]: undefined }, name);
    }
    rejects(event, "an unknown field", { color: "red" }, "color");
  };

  for (const event of SAMPLES) {
    const { kind } = event;
    const isWorld = (WORLD_KINDS as readonly string[]).includes(kind);
    const status = isWorld ? [] : Object.keys(STATUS_FIELDS);
    rejectsBadFields(event, [
      ...Object.keys(STAMP_FIELDS),
      ...status,
      ...Object.keys(KIND_FIELDS[kind]),
    ]);
    if (isWorld) rejects(event, "a status field", { currentTerm: 3 }, "currentTerm");
  }
  for (const message of MESSAGES) {
    const names = Object.keys({ ...ENVELOPE_FIELDS, ...MESSAGE_FIELDS[message.kind] });
    const sent = SAMPLES.find(({ kind }) => kind === "sent");
    assert(sent !== undefined);
    for (const name of names) {
      rejects(sent, name, { message: { ...message, [name]: undefined } }, `message.${name}`);
      rejects(sent, name, { message: { ...message, [name]: { odd: 1 } } }, `message.${name}`);
    }
    rejects(sent, "more", { message: { ...message, data: "secret" } }, "message.data");
  }
  assert(checked > 400, `${checked} invalid events`);
});

function kindOf(event: object): TraceKind {
  return (event as TraceEvent).kind;
}

function isRequired(event: object, name: string): boolean {
  const fields: Readonly<Record<string, TraceField>> = {
    ...STAMP_FIELDS,
    ...STATUS_FIELDS,
    ...KIND_FIELDS[kindOf(event)],
  };
  const field = fields[name];
  return typeof field !== "string" || !field.endsWith("?");
}

test("TRACE_FORMAT: invalid kinds, headers and numbers are rejected with line and field", () => {
  const header = encodeTraceLine(HEADER);
  const [first, second] = SAMPLES.map((event) => encodeTraceLine(event));
  assert(first !== undefined && second !== undefined);
  const event = JSON.parse(first) as object;
  const headed = (more: object): string[] => [JSON.stringify({ ...HEADER, ...more })];
  const scenes: readonly (readonly [readonly string[], number, string])[] = [
    [[first], 1, "format"],
    [[header, JSON.stringify({ ...event, kind: "elected" })], 2, "kind"],
    [[header, JSON.stringify({ ...event, kind: "toString" })], 2, "kind"],
    [[header, "7"], 2, ""],
    [[header, "null"], 2, ""],
    [[header, "[]"], 2, ""],
    [[header, "", second, first], 4, "no"],
    [[header, first, first], 3, "no"],
    [[header, "{", first], 2, ""],
    [[header, "{", "{", header], 2, ""],
    [["{", header], 1, ""],
    [headed({ format: "other" }), 1, "format"],
    [headed({ version: 4 }), 1, "version"],
    [headed({ version: 0 }), 1, "version"],
    [headed({ version: "1" }), 1, "version"],
    [headed({ kind: "real" }), 1, "kind"],
    [headed({ nodes: [1, -2] }), 1, "nodes"],
    [headed({ unit: "us" }), 1, "unit"],
    [headed({ seed: 42 }), 1, "seed"],
    [headed({ plan: [] }), 1, "plan"],
    [headed({ color: "red" }), 1, "color"],
  ];

  for (const [broken, line, field] of scenes) {
    assert.deepEqual(faultOf(broken), { line, field }, broken.join(" | "));
  }
});

test("readTrace: a truncated line is skipped only at the end of a recording", () => {
  const [header, first, second] = lines(HEADER, SAMPLES);
  assert(header !== undefined && first !== undefined && second !== undefined);
  const whole = readTrace([header, first])[0];
  const cut = second.slice(0, -5);

  const ends = readTrace([header, first, cut, ""]);
  const goesOn = readTrace([header, first, cut, header, first, second]);

  assert.deepEqual(ends, [{ ...whole, isCut: true }]);
  assert.deepEqual(
    goesOn.map(({ isCut, events }) => [isCut, events.length]),
    [
      [true, 1],
      [false, 2],
    ],
  );
  assert.deepEqual(faultOf([header, cut, second]), { line: 2, field: "" });
});

test("narrateTrace: every kind has its own description in one line", () => {
  const seen = SAMPLES.map((event) => narrateTrace(event));

  assert.equal(new Set(seen).size, SAMPLES.length);
  for (const [at, line] of seen.entries()) {
    const isNote = SAMPLES[at]?.kind === "note";
    assert.match(line, isNote ? /^\[\d+\] [a-z]/ : /^\[\d+\] 1: [a-zB]/);
    assert.doesNotMatch(line, /undefined|NaN|\[object|\n/);
  }
  // Without the time, which is the place in the list of samples.
  const find = (kind: string): string | undefined =>
    seen[SAMPLES.findIndex((event) => event.kind === kind)]?.replace(/^\[\d+\] /, "");
  assert.equal(find("appended"), "1: appends 5..7, last of term 3");
  assert.equal(
    find("write-durable"),
    "1: syncs write 5: term 3 vote 1, snapshot 100^2, cut from 101, entries 101..102^3, compact to 50",
  );
  assert.match(
    seen.join("\n"),
    /sends append-request 1->2 term 3 after 4\^2 \[5\^2 6\.\.7\^3\] commit 3/,
  );
});

/**
 * The "fields" cell of a table row in the document. Long lists of values are explained in the text.
 */
function cellOf(fields: Readonly<Record<string, TraceField>>): string {
  const cells = Object.entries(fields).map(([name, field]) => {
    if (field === "count" || field === "count?") return `\`${name}\`${field.slice("count".length)}`;
    if (typeof field === "string")
      return `\`${name}\` ${field.replace("hard-state", "hard state")}`;
    if (field.length > 4) return `\`${name}\` text`;
    return `\`${name}\` ${field.map((word) => `\`${word}\``).join(", ")}`;
  });
  return cells.join(", ");
}

/** First and second cell of each table row in a section. */
function rowsOf(text: string, title: string): ReadonlyMap<string, string> {
  const section = text.split(`\n## ${title}\n`)[1]?.split("\n## ")[0] ?? "";
  const rows = [...section.matchAll(/^\| `([A-Za-z-]+)` \| ?(.*?) ?\|/gm)];
  assert(rows.length > 0, `no section ${title}`);
  // If a name has several rows, use the first: the others are values of inputs.
  return new Map(rows.reverse().map(([, name = "", cell = ""]) => [name, cell]));
}

test("docs/internals/trace-format.md lists every kind, message and field as in the code", () => {
  const text = readFileSync(DOCUMENT, "utf8");
  const sections: readonly (readonly [string, (kind: string) => boolean])[] = [
    ["Events of the core", (kind) => Object.keys(KIND_FIELDS).indexOf(kind) < CORE_KINDS],
    ["Events of the world", (kind) => (WORLD_KINDS as readonly string[]).includes(kind)],
  ];
  const seen = new Set<string>();
  for (const [title, isHere] of [...sections, ["Events of a node", () => true] as const]) {
    const rows = rowsOf(text, title);
    for (const [kind, fields] of Object.entries(KIND_FIELDS)) {
      if (seen.has(kind) || !isHere(kind)) continue;
      assert.equal(rows.get(kind), cellOf(fields), kind);
      seen.add(kind);
    }
    const unknown = [...rows.keys()].filter((name) => !(name in KIND_FIELDS));
    assert.deepEqual(
      unknown.filter((name) => !INPUTS.includes(name)),
      [],
      title,
    );
  }
  assert.equal(seen.size, Object.keys(KIND_FIELDS).length);

  const messages = rowsOf(text, "Messages");
  for (const [kind, fields] of Object.entries(MESSAGE_FIELDS)) {
    assert.equal(messages.get(kind), cellOf(fields), kind);
  }
  const tables: readonly (readonly [string, Readonly<Record<string, TraceField>>])[] = [
    ["The header", HEADER_FIELDS],
    ["Every event", { ...STAMP_FIELDS, ...STATUS_FIELDS }],
    ["Messages", ENVELOPE_FIELDS],
  ];
  for (const [title, fields] of tables) {
    const rows = rowsOf(text, title);
    for (const [name, field] of Object.entries(fields)) {
      const type =
        typeof field === "string" ? field : cellOf({ [name]: field }).slice(name.length + 3);
      assert.equal(rows.get(name), type, `${title}: ${name}`);
    }
  }
});

test("docs/internals/trace-format.md: the example is a valid trace", () => {
  const example = /```json\n([\s\S]*?)```/.exec(readFileSync(DOCUMENT, "utf8"))?.[1] ?? "";

  const recordings = readTrace(example.split("\n"));

  assert.equal(recordings.length, 1);
  assert((recordings[0]?.events.length ?? 0) >= 5);
});

const DOCUMENT = new URL("../../../../docs/internals/trace-format.md", import.meta.url);
/** Number of kinds from the core. They come first in `KIND_FIELDS`. */
const CORE_KINDS = 20;
const INPUTS: readonly string[] = KIND_FIELDS.input.input as readonly string[];
