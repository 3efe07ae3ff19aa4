/** Compares the checker with brute force on thousands of small random histories. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type AppendListInput,
  type AppendListOutput,
  appendList,
  check,
  exportHistory,
  History,
  type KeyValueInput,
  keyValue,
  type Model,
  type RegisterInput,
  register,
  type Scalar,
} from "@holdfast/linearizability";
import fc from "fast-check";
import { faultOf, isExplainedByForce, isLinearizableByForce } from "./brute-force.ts";

/** A random operation: input, output, when it is called, how long it takes, how it ends. */
interface RandomOperation<Input, Output> {
  readonly client: number;
  readonly input: Input;
  readonly output: Output;
  readonly call: number;
  readonly takes: number;
  readonly ends: "ok" | "failed" | "unknown" | "pending";
}

function histories<Input, Output>(
  operation: fc.Arbitrary<{ input: Input; output: Output }>,
): fc.Arbitrary<History<Input, Output>> {
  const times = fc.record({
    client: fc.nat(4),
    call: fc.nat(12),
    takes: fc.nat(8),
    ends: fc.constantFrom("ok", "ok", "ok", "ok", "ok", "ok", "unknown", "pending", "failed"),
  });
  const one = fc.tuple(operation, times).map(([io, time]) => ({ ...io, ...time }));
  return fc.array(one, { minLength: 1, maxLength: 7 }).map(record);
}

function record<Input, Output>(
  operations: readonly RandomOperation<Input, Output>[],
): History<Input, Output> {
  const history = new History<Input, Output>();
  for (const { client, input, output, call, takes, ends } of operations) {
    const id = history.invoke(client, input, call);
    if (ends === "ok") history.ok(id, output, call + takes);
    if (ends === "failed") history.fail(id, call + takes);
    if (ends === "unknown") history.unknown(id, call + takes);
  }
  return history;
}

/** Checks random histories in both ways, and that both verdicts occur often. */
function compareWithBruteForce<Input, Output, State>(
  model: Model<Input, Output, State>,
  operation: fc.Arbitrary<{ input: Input; output: Output }>,
  numRuns: number,
): void {
  const seen = { legal: 0, illegal: 0 };
  const property = fc.property(histories(operation), (history) => {
    const text = exportHistory(model.name, history);
    const result = check(model, history);
    const isLegal = isLinearizableByForce(model, history);
    assert.equal(result.verdict, isLegal ? "linearizable" : "not-linearizable", text);
    seen[isLegal ? "legal" : "illegal"] += 1;
    if (result.verdict === "linearizable") {
      assert.equal(faultOf(model, history, result.order), undefined, text);
    } else if (result.verdict === "not-linearizable") {
      const { operations } = result.counterexample;
      assert.equal(isLinearizableByForce(model, { operations }), false, text);
      assert.equal(isExplainedByForce(model, history, operations), false, text);
      assert.equal(check(model, result.counterexample).verdict, "not-linearizable");
    }
  });
  fc.assert(property, { numRuns, seed: 1, includeErrorInReport: true });
  assert.ok(Math.min(seen.legal, seen.illegal) > numRuns / 10, JSON.stringify(seen));
}

const value = fc.nat(2);
const valueOrNull = fc.constantFrom<Scalar>(null, 0, 1, 2);

const readRegister = fc.record({
  input: fc.constant<RegisterInput>({ kind: "read" }),
  output: valueOrNull,
});
const writeRegister = fc.record({
  input: value.map((n): RegisterInput => ({ kind: "write", value: n })),
  output: fc.constant<Scalar>(null),
});

test("register: 4,000 histories, compared with brute force", () => {
  const operation = fc.oneof(
    readRegister,
    writeRegister,
    fc.record({
      input: fc
        .tuple(valueOrNull, value)
        .map(([from, to]): RegisterInput => ({ kind: "cas", from, to })),
      output: fc.boolean() as fc.Arbitrary<Scalar>,
    }),
  );
  compareWithBruteForce(register(), operation, 4000);
});

test("key-value store: 4,000 histories, compared with brute force", () => {
  const key = fc.constantFrom("x", "y");
  const operation = fc.oneof(
    fc.record({
      input: key.map((k): KeyValueInput => ({ kind: "get", key: k })),
      output: valueOrNull,
    }),
    fc.record({
      input: fc
        .tuple(key, value)
        .map(([k, n]): KeyValueInput => ({ kind: "put", key: k, value: n })),
      output: fc.constant<Scalar>(null),
    }),
    fc.record({
      input: key.map((k): KeyValueInput => ({ kind: "delete", key: k })),
      output: fc.constantFrom<Scalar>(null, true, false),
    }),
    fc.record({
      input: fc
        .tuple(key, valueOrNull, value)
        .map(([k, from, to]): KeyValueInput => ({ kind: "cas", key: k, from, to })),
      output: fc.boolean() as fc.Arbitrary<Scalar>,
    }),
  );
  compareWithBruteForce(keyValue(), operation, 4000);
});

test("append-only lists: 4,000 histories, compared with brute force", () => {
  const key = fc.constantFrom("x", "x", "y");
  const lists = fc.array(value, { maxLength: 3 });
  const operation = fc.oneof(
    fc.record({
      input: fc
        .tuple(key, value)
        .map(([k, n]): AppendListInput => ({ kind: "append", key: k, value: n })),
      output: fc.constant<AppendListOutput>(null),
    }),
    fc.record({
      input: key.map((k): AppendListInput => ({ kind: "read", key: k })),
      output: lists as fc.Arbitrary<AppendListOutput>,
    }),
  );
  compareWithBruteForce(appendList(), operation, 4000);
});

test("a model without hints gives the same verdicts", () => {
  const { hints: _hints, ...plain } = register();
  compareWithBruteForce(plain, fc.oneof(readRegister, writeRegister), 2000);
});
