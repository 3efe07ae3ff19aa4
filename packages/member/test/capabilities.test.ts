/** Quota, priority and reports of refused writes have the bytes that earlier releases read. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, encodeCommand, encodeSpaceReport, Store } from "@holdfast/kv";
import { decodeRelease, encodeRelease } from "@holdfast/library";
import {
  type Capabilities,
  decodeCapabilities,
  encodeCapabilities,
} from "../src/basics/capabilities.ts";

const PLAIN: Capabilities = {
  version: 7,
  commands: new Set(["add"]),
  quotaBytes: Number.POSITIVE_INFINITY,
  priority: 1,
  priorityChanges: 0,
};

/** As version 0.4 writes them. */
const RELEASED: readonly (readonly [Partial<Capabilities>, string])[] = [
  [{}, "810b0206070803616464"],
  [{ quotaBytes: 2e9 }, "810b030607080361646408110071756f74613d32303030303030303030"],
  [{ quotaBytes: 1e21 }, "810b0306070803616464080c0071756f74613d31652b3231"],
  [{ priority: 0 }, "810b0306070803616464080d007072696f726974793d302c30"],
  [
    { quotaBytes: 1.5, priority: 100, priorityChanges: 3 },
    "810b0406070803616464080a0071756f74613d312e35080f007072696f726974793d3130302c33",
  ],
];

const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const withNames = (...names: string[]) =>
  decodeCapabilities(encodeRelease({ version: 7, commands: new Set(["add", ...names]) }));

test("capabilities are written and read as in version 0.4", () => {
  for (const [fields, hex] of RELEASED) {
    assert.equal(hexOf(encodeCapabilities({ ...PLAIN, ...fields })), hex);
    assert.deepEqual(decodeCapabilities(Buffer.from(hex, "hex")), { ...PLAIN, ...fields });
  }
  const setBack = { ...PLAIN, priorityChanges: 2 };
  assert.deepEqual(decodeCapabilities(encodeCapabilities(setBack)), setBack);
});

test("a malformed quota or priority of a peer counts as missing, and the rest stays valid", () => {
  for (const text of ["", "0", "-5", "NaN", "0x10", " 5", "5 MB"]) {
    const read = withNames(`\0quota=${text}`, "\0priority=5,0");
    assert.deepEqual(read, { ...PLAIN, priority: 5 }, text);
  }
  for (const text of ["", "5", "101,0", "-1,0", "1.5,0", "5,0,0", `5,${"9".repeat(400)}`]) {
    const read = withNames("\0quota=9", `\0priority=${text}`);
    assert.deepEqual(read, { ...PLAIN, quotaBytes: 9 }, text);
  }
  assert.equal(decodeCapabilities(Uint8Array.of(0x81, 11, 9)), undefined);
});

test("the chain of versions travels as a name, unless it doesn't fit", () => {
  const at = (version: number, ...names: string[]) => ({ version, commands: new Set(names) });
  const chain = [at(7, "add"), at(5, "add"), at(2, "free"), at(1, "add", "free")];
  const chained = { ...PLAIN, ...at(7, "add", "free"), chain, manualVersions: [7, 5, 2, 1] };
  const bytes = encodeCapabilities(chained);
  assert.deepEqual(decodeCapabilities(bytes), chained);
  const fields = ["\0manual=7,5,2,1", "\0manual=chain:7.1,5,2.0.1,1.0"];
  assert.deepEqual(decodeRelease(bytes), at(7, "add", "free", ...fields));

  for (const text of ["", "7,", "7.1", "7.-1", "x"])
    assert.deepEqual(withNames(`\0manual=chain:${text}`), PLAIN, text);
  const full = { ...PLAIN, ...at(7, "x".repeat((32 << 10) - 12)) };
  assert.deepEqual(decodeCapabilities(encodeCapabilities({ ...full, chain: [full] })), full);
});

test("a command can't have a name that other members would read as a quota", () => {
  const commands = new Set(["\0quota=1"]);
  assert.throws(() => encodeCapabilities({ ...PLAIN, commands }), { code: "RAFT_CONFIG" });
});

test("the report of a refused write is as in version 0.4, and no other alarm counts as one", () => {
  const store = new Store();
  const report = encodeSpaceReport(1066);
  const others: Command[] = [
    { kind: "alarm", action: "get", type: "none", member: 3 },
    { kind: "alarm", action: "deactivate", type: "nospace", member: 3 },
    { kind: "alarm", action: "get", type: "nospace", member: 2 ** 63 },
  ];
  assert.equal(hexOf(encodeCommand(report)), "0810aa081801");
  for (const command of [report, ...others]) {
    store.apply(command, 0);
    assert.deepEqual([store.lackedBytes, store.revision], [1066, 1]);
  }
});
