/** The table of the serial numbers in a revocation list. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { RevokedSerials, serialText } from "../src/tls/revoked-serials.ts";

const value = (tag: string, body: string): string =>
  `${tag}${(body.length / 2).toString(16).padStart(2, "0")}${body}`;
const DATE = value("17", Buffer.from("250101000000Z").toString("hex"));
const entry = (serial: string, rest = ""): string => value("30", value("02", serial) + DATE + rest);
const tableOf = (...entries: string[]) => new RevokedSerials(Buffer.from(entries.join(""), "hex"));

test("a table of any size has the listed numbers and no others, whatever zeros lead them", () => {
  const hex = (number: number): string => number.toString(16).padStart(8, "0");
  for (const count of [0, 1, 2, 3, 7, 64, 3000]) {
    const table = tableOf(...Array.from({ length: count }, (_, at) => entry(hex(128 * at))));
    assert.equal(table.size, count);
    for (let number = 0; number <= 128 * (count + 4); number += 64) {
      const serial = serialText(Buffer.from(`00${hex(number)}`, "hex"));
      assert.equal(table.has(serial), number % 128 === 0 && number < 128 * count, serial);
    }
  }
});

test("an entry that is cut off, or has swallowed the next one, is refused", () => {
  const extensions = value("30", value("30", "0603551d15"));
  assert.equal(tableOf(entry("11", extensions), entry("22")).has("22"), true);
  for (const damaged of [
    entry("11").slice(0, -2),
    entry("11", entry("22")),
    entry("11", extensions + entry("22")),
    value("30", value("02", "11")),
    `${entry("11")}30`,
  ]) {
    assert.throws(() => tableOf(damaged), RangeError, damaged);
  }
});
