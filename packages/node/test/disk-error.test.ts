/** The errors of the operating system, as those of the Disk port. */

import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { getSystemErrorName } from "node:util";
import { asDiskError } from "../src/disk/disk-error.ts";

test("fault:disk-full an exceeded quota counts as a full disk, whatever Node calls it", {
  skip: process.platform === "win32",
}, () => {
  const errno = -constants.errno.EDQUOT;
  const cause = Object.assign(new Error("write"), { errno, code: getSystemErrorName(errno) });

  const { code, message } = asDiskError("Cannot write x", cause);

  assert.equal(code, "no-space");
  assert.match(message, /^Cannot write x: disk quota exceeded .* raise the quota$/);
});
