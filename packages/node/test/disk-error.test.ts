/** The errors of the operating system, as those of the Disk port. */

import assert from "node:assert/strict";
import { constants } from "node:os";
import { test } from "node:test";
import { getSystemErrorName } from "node:util";
import { missingOnWindows } from "@holdfast/testkit";
import { asDiskError } from "../src/disk/disk-error.ts";

test("fault:disk-full an exceeded quota counts as a full disk, whatever Node calls it", {
  skip: missingOnWindows("POSIX error numbers"),
}, () => {
  const errno = -constants.errno.EDQUOT;
  const cause = Object.assign(new Error("write"), { errno, code: getSystemErrorName(errno) });

  const { code, message } = asDiskError("Cannot write x", cause);

  assert.equal(code, "no-space");
  assert.match(message, /^Cannot write x: disk quota exceeded .* raise the quota$/);
});
