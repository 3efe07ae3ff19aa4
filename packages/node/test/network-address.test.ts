/** Parsing and formatting addresses. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress, parseAddress } from "../src/basics/address.ts";

test("parseAddress accepts only host:port and bracketed IPv6", () => {
  assert.deepEqual(parseAddress("localhost:80"), { host: "localhost", port: 80 });
  assert.deepEqual(parseAddress("[::1]:80"), { host: "::1", port: 80 });
  assert.equal(formatAddress({ host: "::1", port: 80 }), "[::1]:80");
  const wrong = ["", "80", ":80", "a", "a:", "a:x", "a:65536", "::1:80", "a b:1", "http://a:1"];
  for (const text of wrong) {
    assert.throws(() => parseAddress(text), { code: "ADDRESS_UNUSABLE" }, text);
  }
});
