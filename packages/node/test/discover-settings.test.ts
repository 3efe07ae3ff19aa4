/** The settings of discovery, and their mistakes. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { connect, fromEnv, open } from "holdfast";

const ENV = { HOLDFAST_DISCOVER: "visits:7101", HOLDFAST_DIR: "/no/such/dir" };

function mistake(message: RegExp): object {
  return { code: "HOLDFAST_CONFIG", message };
}

test("discovery-1 a name gives the number after its ordinal, and a number stays as it is", () => {
  const ids = { "visits-0": 1, "web-2-11": 12, "visits-2.visits-7.svc": 3, " 4\n": 4 };
  for (const [HOLDFAST_ID, id] of Object.entries(ids)) {
    const options = { id, dir: ENV.HOLDFAST_DIR, discover: "visits:7101" };
    assert.deepEqual(fromEnv({ ...ENV, HOLDFAST_ID }), options);
  }
});

test("discovery-1 a replica without a name draws a number, whatever its host is called", () => {
  const { id } = fromEnv({ ...ENV, HOSTNAME: "visits-0" });
  assert(id >= 1000 && id <= 4095, `${id}`);
});

test("a template may leave empty the variable that it doesn't use", () => {
  assert.equal(fromEnv({ ...ENV, HOLDFAST_MEMBERS: "" }).discover, "visits:7101");
  const listed = { ...ENV, HOLDFAST_DISCOVER: "", HOLDFAST_MEMBERS: "a:1", HOLDFAST_ID: "1" };
  assert.deepEqual(fromEnv(listed).members, { 1: "a:1" });
});

test("a wrong or conflicting variable is named, with its remedy", () => {
  const mistakes: readonly (readonly [object, RegExp])[] = [
    [{ HOLDFAST_MEMBERS: "a:7101" }, /^HOLDFAST_DISCOVER: replaces HOLDFAST_MEMBERS: unset one/],
    [{ HOLDFAST_DISCOVER: " " }, /^HOLDFAST_DISCOVER: is empty/],
    [{ HOLDFAST_DISCOVER: "visits" }, /^HOLDFAST_DISCOVER: must be host:port, got visits$/],
    ...["a:1,b:1", "1=a:1", "10.0.0.1:7101", "[::1]:7101", "visits:0"].map(
      (HOLDFAST_DISCOVER) => [{ HOLDFAST_DISCOVER }, /DISCOVER: must be one DNS name/] as const,
    ),
    [{ HOLDFAST_DIR: undefined }, /^HOLDFAST_DIR: is not set/],
    [{ HOLDFAST_ID: "0" }, /^HOLDFAST_ID: must be a whole number from 1 to 4095, got 0$/],
    [{ HOLDFAST_ID: "node1" }, /a hyphen and an ordinal .*: set it to 1, 2, 3 .* or leave it out/],
    [{ HOLDFAST_ID: "$POD_NAME" }, /^HOLDFAST_ID: has a placeholder/],
    ...["", "visits-7d9f8-x2k4z", "visits-7d9f8-24567"].map(
      (HOLDFAST_ID) => [{ HOLDFAST_ID }, /^HOLDFAST_ID: must be a number, or a name/] as const,
    ),
  ];
  for (const [change, message] of mistakes) {
    assert.throws(() => fromEnv({ ...ENV, ...change }), mistake(message));
  }
});

test("a wrong or conflicting option is refused before anything is opened", async (t) => {
  const dir = tmpDir(t);
  const discover = "visits.test:7101";
  const mistakes: readonly (readonly [object, RegExp])[] = [
    [{ members: { 1: "a:7101" } }, /^discover: replaces the list of members/],
    [{ discover: ["a:7101"] }, /^discover: must be one DNS name/],
    [{ listen: "127.0.0.1:7102" }, /^listen: must have the port of visits.test:7101/],
    [{ listen: 7101 }, /^listen: must be host:port/],
    [{ id: "visits-0" }, /^id: must be a whole number/],
    [{ dir: undefined }, /^dir: must name a directory/],
    [{ tls: { caFile: "ca.crt" } }, /^tls.certificateFile: must name a file/],
  ];
  for (const [change, message] of mistakes) {
    await assert.rejects(open({ dir, discover, ...change }), mistake(message));
  }
  assert.deepEqual(readdirSync(dir), []);
  await assert.rejects(connect({ discover, members: ["a:1"] }), mistake(/^discover: replaces/));
  await assert.rejects(connect({ discover: "" }), mistake(/^discover: must be host:port/));
});
