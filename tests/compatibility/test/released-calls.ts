/**
 * Turns the released signatures of the entry `holdfast` into programs that compile as long as the
 * calls of that release do.
 *
 * An exported type in these programs is today's, as it would be in a user's program. So each
 * statement checks one level: a call takes the released arguments and has the released result, a
 * field has its released type, and a released object of options is still accepted. Type parameters
 * are `any`, so inference is left to the pinned examples and samples.
 */

import { INTERNAL } from "../src/pin/declared-names.ts";
import { type Call, type Declaration, declarationsIn } from "./api-report.ts";

/** Names by the entry from which they are imported. */
type Imports = readonly (readonly [entry: string, names: readonly string[]])[];

/** What the reports mention without declaring it. */
const FOREIGN: Imports = [
  ["node:net", ["Socket"]],
  ["@holdfast/raft", ["ConfigError", "Index", "NodeId", "RaftConfig", "RaftEvent"]],
  ["@holdfast/replica", ["Applied", "Clock", "Disk", "Lane", "Network", "Position"]],
  ["@holdfast/replica", ["Machine as BytesMachine", "ReplicaStatus", "Signal"]],
];
/** The deprecated exports mean these types, and not those of the same name in `holdfast`. */
const OF_REPLICA: Imports = [["holdfast/replica", ["CallOptions", "Machine"]]];
/** Types that no report declares, so their released form is unknown. */
const UNPINNED = ["Line", "LineEvents", "MachineEvent", "OperatorRequest", "PeerPort", "Versions"];
/** A type that a report names through a namespace, and doesn't declare either. */
const IN_NAMESPACE = /\b(?:current|tcp)\.\w+/;
const PRELUDE = [
  `import * as api from "holdfast";`,
  "type Least<T> = T extends [infer First, ...infer Rest] ? [First, ...Least<Rest>] : [];",
  "type MemberSettings = {};",
  ...UNPINNED.map((name) => `type ${name} = any;`),
];

/**
 * Returns the files of the programs by their names. `reports` are those of one release. `exempt`
 * names members, as `Type.member`, and types whose released objects needn't be accepted.
 */
export function releasedCalls(
  reports: readonly string[],
  exempt: readonly string[] = [],
): ReadonlyMap<string, string> {
  const declared = reports.map(declarationsIn);
  const exports = declared.flat().filter(({ section }) => section !== "unexported");
  const today = ["holdfast", exports.map(({ name }) => name)] as const;
  const inputs = inputsOf(declared.flat());
  const skipped = new Set([...INTERNAL, ...exempt]);
  const files = new Map<string, string>();
  for (const [at, all] of declared.entries()) {
    const unexported = all.filter(({ section }) => section === "unexported");
    const own = [`./types-${at}.js`, unexported.map(({ name }) => name)] as const;
    // Unexported types of different files may have the same name, which only a `.d.ts` tolerates.
    const texts = unexported.map(({ text }) => `export ${text}`);
    files.set(`types-${at}.d.ts`, programOf([today], texts, own[1]));
    const scopes = { current: [own, today], deprecated: [...OF_REPLICA, today, own] };
    for (const [section, imports] of Object.entries(scopes)) {
      const inSection = all.filter((one) => one.section === section);
      const checks = inSection.flatMap((one) => checksOf(one, inputs.has(one.name), skipped));
      files.set(`${section}-${at}.ts`, programOf(imports, checks));
    }
  }
  return files;
}

/** Imports each name from the first entry that has it, unless the program `declares` it. */
function programOf(imports: Imports, lines: readonly string[], declares: readonly string[] = []) {
  const seen = new Set(declares);
  const head = [...imports, ...FOREIGN].map(([entry, names]) => {
    const fresh = [...new Set(names)].filter((name) => !seen.has(name));
    for (const name of fresh) seen.add(name);
    return `import type { ${fresh.join(", ")} } from "${entry}";`;
  });
  return [...head, ...PRELUDE, ...lines].join("\n");
}

/** The names of the types that callers pass, and of the types inside them. */
function inputsOf(declared: readonly Declaration[]): ReadonlySet<string> {
  const typesIn = (text: string): readonly string[] => text.match(/\b[A-Z]\w+/g) ?? [];
  const calls = declared.flatMap((one) => one.calls).filter(({ kind }) => kind !== "constructor");
  const inputs = new Set(calls.flatMap(({ parameters }) => typesIn(parameters)));
  // The loop also visits the names that it adds.
  for (const input of inputs) {
    const texts = declared.filter(({ name }) => name === input).map(({ text }) => text);
    for (const name of texts.flatMap(typesIn)) inputs.add(name);
  }
  return inputs;
}

function checksOf(declaration: Declaration, isInput: boolean, skipped: ReadonlySet<string>) {
  const { kind, name, text, typeParameters } = declaration;
  const type = name + argumentsFor(typeParameters);
  const isChecked = (member: { name: string }) => !skipped.has(`${name}.${member.name}`);
  // The constructors of other classes take internal parts, so programs can't call them.
  const isError = /^class [^{]* extends Error\b/.test(text);
  const calls = declaration.calls.filter((call) => isError || call.kind !== "constructor");
  const checks = calls.filter(isChecked).flatMap((call) => callChecks(call, type));
  if (isInput && kind === "type" && !skipped.has(name) && !IN_NAMESPACE.test(text)) {
    const released = text.replace(name, "Released");
    checks.push(`${released} (it: Released${argumentsFor(typeParameters)}): ${type} => it;`);
  } else {
    const fields = declaration.fields.filter(isChecked);
    checks.push(
      ...fields.map((field) => `(it: ${type}) => it.${field.name} satisfies ${field.type};`),
    );
  }
  // The compiler's message has a line number, so each check gets one line.
  return checks.map((check) => withAny(typeParameters, check).replaceAll(/\s*\n\s*/g, " "));
}

/** Calls once with all arguments, and once without the optional ones. */
function callChecks(call: Call, owner: string): readonly string[] {
  const { kind, name, typeParameters, parameters } = call;
  const result = call.result.replace(IN_NAMESPACE, "any");
  const callee = {
    function: `api.${name}`,
    method: `it.${name}!`,
    constructor: `new api.${owner}`,
  };
  const it = kind === "method" ? owner : "unknown";
  const use = `${callee[kind]}${argumentsFor(typeParameters)}(...args)`;
  return [`[${parameters}]`, `Least<[${parameters}]>`].map((args) =>
    withAny(typeParameters, `(it: ${it}, args: ${args}): ${result} => ${use};`),
  );
}

function argumentsFor(typeParameters: readonly string[]): string {
  return typeParameters.length === 0 ? "" : `<${typeParameters.join(", ")}>`;
}

function withAny(typeParameters: readonly string[], statements: string): string {
  return `{ ${typeParameters.map((name) => `type ${name} = any; `).join("")}${statements} }`;
}
