/**
 * Under `exactOptionalPropertyTypes`, `{ listen: process.env.LISTEN }` compiles only if the option
 * is declared with `| undefined`. This test finds the options by following the types of all
 * exports, so it also covers those that are added later.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import ts from "typescript";

const ENTRIES = ["index", "replica", "server", "sim", "raft"].map((entry) =>
  fileURLToPath(new URL(`../../../holdfast/dist/src/${entry}.d.ts`, import.meta.url)),
);
/** The arguments that aren't options, by their paths. */
const NOT_OPTIONS = [
  // Only the package itself makes these.
  /^CallError\(\w|^ClusterInvariants|\(status\)/,
  // These are plans and faults of the simulator, which are stored as JSON.
  /\((plan|faults?|weather|drop|corruption)\)|\.(plan|weather)\.|\(profile\)\.(load|knobs)\.|\(next\)/,
  // These are implemented, not chosen. Programs infer the type of their queries from that field.
  /\(receiver\)|\.(deadline|expire|position)$|(machine|previous|declared)\)?\.queries$/,
];

test("every optional field that a program passes to the package accepts undefined", () => {
  const program = ts.createProgram(ENTRIES, {
    strict: true,
    exactOptionalPropertyTypes: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2023.d.ts", "lib.webworker.d.ts"],
    types: [],
  });
  const checker = program.getTypeChecker();
  const search = new OptionSearch(checker);
  for (const entry of ENTRIES) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(entry) ?? assert.fail(entry));
    for (const name of checker.getExportsOfModule(module ?? assert.fail(entry))) {
      search.offered(checker.getTypeOfSymbol(name), name.name);
    }
  }
  assert.deepEqual(search.strict, []);
  assert.ok(search.count > 200, `only ${search.count} options were found`);
});

class OptionSearch {
  count = 0;
  /** The paths of the options that refuse undefined. */
  readonly strict: string[] = [];
  readonly #checker: ts.TypeChecker;
  readonly #offered = new Set<unknown>();
  readonly #passed = new Set<ts.Type>();

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  /** Visits what a program gets from the package: its functions, and whatever they return. */
  offered(type: ts.Type, path: string): void {
    if (this.#offered.has(type)) return;
    this.#offered.add(type);
    for (const part of this.#partsOf(type)) this.offered(part, path);
    for (const call of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      // A generic method may return a new type at each level.
      if (this.#offered.has(call.declaration)) continue;
      this.#offered.add(call.declaration);
      for (const one of call.parameters) this.#pass(this.#typeOf(one), `${path}(${one.name})`);
      this.offered(call.getReturnType(), `${path}()`);
    }
    for (const field of fieldsOf(type)) this.offered(this.#typeOf(field), `${path}.${field.name}`);
  }

  #pass(type: ts.Type, path: string): void {
    if (this.#passed.has(type) || type.isClass() || !isOption(path)) return;
    this.#passed.add(type);
    for (const part of this.#partsOf(type)) this.#pass(part, path);
    for (const one of type.getCallSignatures().flatMap(({ parameters }) => parameters)) {
      this.offered(this.#typeOf(one), `${path}(${one.name})`);
    }
    for (const field of fieldsOf(type)) {
      if (field.flags & ts.SymbolFlags.Optional) this.#check(field, `${path}.${field.name}`);
      this.#pass(this.#typeOf(field), `${path}.${field.name}`);
    }
  }

  #check(field: ts.Symbol, path: string): void {
    this.count++;
    const type = this.#typeOf(field);
    // The compiler has another type of the same name for a field that is merely absent.
    const accepts = (type.isUnion() ? type.types : [type]).includes(
      this.#checker.getUndefinedType(),
    );
    if (accepts || !isOption(path) || type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown))
      return;
    this.strict.push(path);
  }

  /** The alternatives of a union, and what an array, a promise or a record contains. */
  #partsOf(type: ts.Type): readonly ts.Type[] {
    if (type.isUnionOrIntersection()) return type.types;
    const values = this.#checker.getIndexInfosOfType(type).map((index) => index.type);
    const isGeneric = "target" in type && "typeArguments" in Object(type.target);
    return isGeneric ? [...values, ...((type as ts.TypeReference).typeArguments ?? [])] : values;
  }

  #typeOf(symbol: ts.Symbol): ts.Type {
    return this.#checker.getTypeOfSymbol(symbol);
  }
}

function isOption(path: string): boolean {
  return !NOT_OPTIONS.some((pattern) => pattern.test(path));
}

/** Leaves out the fields of JavaScript's own types, and those that aren't public. */
function fieldsOf(type: ts.Type): readonly ts.Symbol[] {
  if (type.isUnionOrIntersection()) return [];
  const isForeign = (node: ts.Node): boolean =>
    node.getSourceFile().hasNoDefaultLib ||
    ts.getJSDocTags(node).some(({ tagName }) => tagName.text === "internal");
  return type
    .getProperties()
    .filter(({ declarations }) => declarations && !declarations.some(isForeign));
}
