/** The JSON form of messages: what etcd's gateway accepts and sends, and what is refused. */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  COMPACTION_REQUEST,
  EVENT,
  LEASE_GRANT_REQUEST,
  type Message,
  MessageFormatError,
  PUT_REQUEST,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  TXN_REQUEST,
  TXN_RESPONSE,
} from "@holdfast/kv";
import { fromBase64, toBase64 } from "./base64.ts";

const A = new Uint8Array([97]);
const NOTHING = new Uint8Array(0);
const HEADER = { clusterId: 2 ** 63, memberId: 5, revision: 301, raftTerm: 7 };

test("a request is read, whatever its names are written in", () => {
  const text = `{ "key": "YQ==", "range_end": "YQ==", "limit": "-5", "revision": 9,
    "sort_order": "DESCEND", "sortTarget": 4, "keys_only": true, "minModRevision": "1" }`;
  assert.deepEqual(RANGE_REQUEST.fromJson(text, fromBase64), {
    kind: "range",
    key: A,
    rangeEnd: A,
    limit: -5,
    revision: 9,
    sortOrder: "descend",
    sortTarget: "value",
    serializable: false,
    keysOnly: true,
    countOnly: false,
    minModRevision: 1,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  });
});

test("unknown fields and null are ignored, and a request can be empty", () => {
  const empty = COMPACTION_REQUEST.fromJson("{}", fromBase64);
  assert.deepEqual(empty, { kind: "compact", revision: 0, physical: false });
  const others = ["", " \n", "null", '{"revision":null}', '{"kind":5,"__proto__":{"revision":5}}'];
  for (const text of others) {
    assert.deepEqual(COMPACTION_REQUEST.fromJson(text, fromBase64), empty, text);
  }
});

test("integers of 64 bits are exact, as strings and as numbers", () => {
  const idOf = (text: string) => LEASE_GRANT_REQUEST.fromJson(text, fromBase64).id;
  assert.equal(idOf('{"ID":"-9223372036854775808"}'), -(2n ** 63n));
  assert.equal(idOf('{"ID":4611686018427387905}'), 4611686018427387905n);
  assert.equal(idOf('{"ID" : -4611686018427387905 , "TTL":1}'), -4611686018427387905n);
  assert.equal(idOf('{"note":":4611686018427387905,","x":12345678901234567.5,"ID":1}'), 1n);
  assert.equal(idOf('{"ID":" 7\\n"}'), 7n);
  assert.throws(() => idOf('{"ID":9007199254740993.0}'), MessageFormatError);
});

test("bytes can be a list of numbers", () => {
  assert.deepEqual(PUT_REQUEST.fromJson('{"key":[97]}', fromBase64).key, A);
  for (const key of ["[256]", "[-1]", "[1.5]", '["1"]']) {
    assert.throws(() => PUT_REQUEST.fromJson(`{"key":${key}}`, fromBase64), MessageFormatError);
  }
});

test("a transaction is read with its conditions and operations", () => {
  const text = `{
    "compare": [{ "target": "MOD", "result": "NOT_EQUAL", "key": "YQ==", "mod_revision": "3" },
                { "target": "VALUE", "key": "YQ==", "version": "3" }],
    "success": [{ "requestPut": { "key": "YQ==", "lease": "-2" }, "request_range": null }],
    "failure": [{ "request_txn": { "success": [{}] } }] }`;
  const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
  assert.deepEqual(TXN_REQUEST.fromJson(text, fromBase64), {
    kind: "txn",
    compare: [
      { key: A, rangeEnd: NOTHING, target: "mod", result: "not-equal", operand: 3 },
      { key: A, rangeEnd: NOTHING, target: "value", result: "equal", operand: NOTHING },
    ],
    success: [{ kind: "put", key: A, value: NOTHING, lease: -2n, ...flags }],
    failure: [{ kind: "txn", compare: [], success: [{ kind: "empty" }], failure: [] }],
  });
});

test("MESSAGE_FORMAT: the error says where the invalid value is, and what is expected", () => {
  const refuse = <T extends object>(message: Message<T>, text: string, expected: string) =>
    assert.throws(() => message.fromJson(text, fromBase64), new MessageFormatError(expected), text);
  const integer = "must be a whole number of 64 bits";

  refuse(PUT_REQUEST, '{"key":"?"}', "Field key must be base64 text");
  refuse(PUT_REQUEST, '{"key":5}', "Field key must be base64 text");
  refuse(PUT_REQUEST, '{"prevKv":"true"}', "Field prev_kv must be true or false");
  for (const lease of ['"9223372036854775808"', '""', '"0x1"', "1.5", "1e99", "true", "[1]"]) {
    refuse(PUT_REQUEST, `{"lease":${lease}}`, `Field lease ${integer}`);
  }
  const orders = "Field sort_order must be one of NONE, ASCEND, DESCEND";
  for (const order of ['"descend"', '"UNKNOWN"', '"1"', "true"]) {
    refuse(RANGE_REQUEST, `{"sort_order":${order}}`, orders);
  }

  const put = '{"success":[{},{},{"request_put":{"lease":"x"}}]}';
  refuse(TXN_REQUEST, put, `Field success[2].request_put.lease ${integer}`);
  refuse(TXN_REQUEST, '{"success":{}}', "Field success must be a list");
  refuse(TXN_REQUEST, '{"success":[null]}', "Field success[0] must be an object");
  refuse(
    TXN_REQUEST,
    '{"failure":[{"request_range":{},"requestPut":{}}]}',
    "Field failure[0] must have only one of request_range, request_put",
  );

  refuse(PUT_REQUEST, "[]", "The message must be an object");
  refuse(PUT_REQUEST, "{} {}", "The message must be valid JSON");
});

test("a text that would take long to read is refused", () => {
  const read = (text: string) => () => TXN_REQUEST.fromJson(text, fromBase64);
  for (const many of ['{"":0},', "[],", '"",']) {
    assert.doesNotThrow(read(`{"x":[${many.repeat(9990)}0]}`));
    assert.throws(read(`{"x":[${many.repeat(10_001)}0]}`), /The message must have fewer fields/);
  }
  const nested = (depth: number) =>
    `${'{"success":[{"request_txn":'.repeat(depth)}{}${"}]}".repeat(depth)}`;
  const deepest = TXN_REQUEST.fromJson(nested(33), fromBase64);
  assert.deepEqual(TXN_REQUEST.decode(TXN_REQUEST.encode(deepest)), deepest);
  assert.throws(read(nested(34)), /^MessageFormatError: Field success\[0\].* must be less deep$/);
  assert.throws(() => PUT_REQUEST.fromJson(`{"lease":"${"9".repeat(1e6)}"}`, fromBase64));
});

test("a response has etcd's names, and only what isn't zero", () => {
  const kv = { key: A, value: A, createRevision: 2, modRevision: 3, version: 2, lease: -2n };
  const response = { kind: "range", header: HEADER, kvs: [kv], more: true, count: 2 } as const;
  assert.equal(
    JSON.stringify(RANGE_RESPONSE.toJson(response, toBase64)),
    '{"header":{"cluster_id":"9223372036854775808","member_id":"5","revision":"301",' +
      '"raft_term":"7"},"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"3",' +
      '"version":"2","value":"YQ==","lease":"-2"}],"more":true,"count":"2"}',
  );
  const nothing = { kind: "range", kvs: [], more: false, count: 0 } as const;
  assert.deepEqual(RANGE_RESPONSE.toJson(nothing, toBase64), {});
  assert.deepEqual(EVENT.toJson({ type: "put" }, toBase64), {});
  assert.deepEqual(EVENT.toJson({ type: "delete" }, toBase64), { type: "DELETE" });
});

test("members of a oneof are there even if they are zero", () => {
  const header = { clusterId: 0, memberId: 0, revision: 0, raftTerm: 0 };
  const inner = { kind: "txn", header, succeeded: false, responses: [] } as const;
  const response = { kind: "txn", succeeded: true, responses: [inner, { kind: "empty" }] } as const;
  assert.deepEqual(TXN_RESPONSE.toJson(response, toBase64), {
    succeeded: true,
    responses: [{ response_txn: { header: {} } }, {}],
  });
  const compare = [{ key: A, target: "create", result: "not-equal", operand: 0 }] as const;
  assert.deepEqual(TXN_REQUEST.toJson({ kind: "txn", compare }, toBase64), {
    compare: [{ key: "YQ==", target: "CREATE", result: "NOT_EQUAL", create_revision: "0" }],
  });
});
