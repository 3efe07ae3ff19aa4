/** Which passwords match a hash. */

import assert from "node:assert/strict";
import { createHash, scryptSync } from "node:crypto";
import { test } from "node:test";
import { Passwords } from "../src/auth/passwords.ts";
import { systemHost } from "../src/system-host.ts";

const COST = 16;
const passwords = new Passwords(systemHost(COST));

/** Longer than a block, and with a SHA-256 that is valid UTF-8. */
const LONG = `${"x".repeat(64)}52188716`;

/** A password, and another one of which scrypt makes the same key. */
const TWINS = [
  ["secret", "secret\0"],
  ["secret", "secret".padEnd(64, "\0")],
  ["a\ufffd", "a\ud800"],
] as const;

/** As version 0.3 makes it. */
function releasedHash(password: string, salt: Buffer = Buffer.alloc(16, 7)): string {
  const key = scryptSync(password, salt, 32, { N: COST });
  return `scrypt1$${salt.toString("base64")}$${key.toString("base64")}`;
}

async function matches(stored: string, ...given: readonly string[]): Promise<boolean[]> {
  return await Promise.all(given.map((password) => passwords.verify("u", password, stored)));
}

test("a hash matches only its password, although scrypt takes some for the same", async () => {
  const digest = createHash("sha256").update(LONG).digest().toString();
  for (const [one, other] of [...TWINS, [LONG, digest]]) {
    assert.equal(releasedHash(one), releasedHash(other));
    assert.deepEqual(await matches(await passwords.hash(one), one, other), [true, false]);
    assert.deepEqual(await matches(await passwords.hash(other), one, other), [false, true]);
  }
});

test("a hash of version 0.3 matches its password, but no padded or empty one", async () => {
  for (const [one, other] of TWINS) {
    assert.deepEqual(await matches(releasedHash(one), one, other), [true, false]);
  }
  assert.deepEqual(await matches(releasedHash(`${LONG}\0`), `${LONG}\0`, LONG), [true, false]);
  assert.deepEqual(await matches(releasedHash(""), "", "\0"), [false, false]);
});

test("version 0.3 finds its key in a new hash, and none for an empty password", async () => {
  const hash = await passwords.hash("secret");
  const salt = Buffer.from(hash.split("$")[1] ?? "", "base64");
  assert.ok(hash.startsWith(`${releasedHash("secret", salt)}$`));
  assert.equal(await passwords.hash(""), "");
  assert.deepEqual(await matches("", "", "\0"), [false, false]);
});
