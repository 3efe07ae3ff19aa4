/** Parsing and formatting addresses. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { anyHost, formatAddress, parseAddress } from "../src/basics/address.ts";

test("parseAddress accepts only host:port and bracketed IPv6", () => {
  assert.deepEqual(parseAddress("localhost:80"), { host: "localhost", port: 80 });
  assert.deepEqual(parseAddress("[::1]:80"), { host: "::1", port: 80 });
  assert.equal(formatAddress({ host: "::1", port: 80 }), "[::1]:80");
  const wrong = ["", "80", ":80", "a", "a:", "a:x", "a:65536", "::1:80", "a b:1", "http://a:1"];
  for (const text of wrong) {
    assert.throws(() => parseAddress(text), { code: "ADDRESS_UNUSABLE" }, text);
  }
});

test("all interfaces include IPv6 if the machine has it", () => {
  const one = (family: "IPv4" | "IPv6", internal: boolean) => [{ family, internal } as never];
  const lo = one("IPv4", true);
  assert.equal(anyHost({ lo }), "0.0.0.0");
  assert.equal(anyHost({ lo, eth0: [...one("IPv4", false), ...one("IPv6", false)] }), "[::]");
  assert.equal(anyHost({ lo: [...lo, ...one("IPv6", true)], eth0: one("IPv4", false) }), "[::]");
  assert.equal(anyHost({ lo, eth0: one("IPv6", false) }), "[::]");
});
