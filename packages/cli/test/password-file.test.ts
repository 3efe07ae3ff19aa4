/** The file with a password for `holdfast import`. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { parseEndpoint } from "../src/import/endpoint-flags.ts";

test("a password keeps its spaces, without a byte order mark or line ends, and must be UTF-8", (t) => {
  const file = join(tmpDir(t), "password");
  const flags = { from: "127.0.0.1:1", "from-user": "root", "from-password-file": file };
  const read = (content: string | Buffer): string | undefined => {
    writeFileSync(file, content);
    return parseEndpoint(new Map(Object.entries(flags)), "from").user?.password;
  };

  for (const text of ["sö ", "sö \n", "\ufeffsö \r\n", "sö \n \n"]) assert.equal(read(text), "sö ");
  for (const bytes of [Buffer.from("sö", "latin1"), Buffer.from("so", "utf16le")]) {
    assert.throws(
      () => read(bytes),
      /--from-password-file: cannot read .*: it is not text in UTF-8/,
    );
  }
});
