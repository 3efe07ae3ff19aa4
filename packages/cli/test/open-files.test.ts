/** Client connections must leave enough open files for the server's own work. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { StatusPage } from "@holdfast/server";
import { CLI, freeBasePort, Program, RawClient, tmpDir } from "@holdfast/testkit";
import { put, range } from "./kv-client.ts";
import { READY } from "./ready.ts";

test("hundreds of idle clients don't stop writes and snapshots of a server with few open files", async (t) => {
  const base = await freeBasePort(1);
  const flags = [
    "--id=1",
    `--dir=${join(tmpDir(t), "node")}`,
    `--client=http://127.0.0.1:${base}`,
    `--peers=1=127.0.0.1:${base + 100}`,
    "--snapshot-entries=10",
  ];
  const limited = ["sh", "-c", 'ulimit -n 300; exec "$@"', "sh"];
  const program = new Program([...limited, process.execPath, CLI, "serve", ...flags], { t });
  await program.prints(READY);
  const idle = Array.from({ length: 400 }, () => new RawClient(base));
  t.after(() => {
    for (const client of idle) client.leave();
  });
  for (const client of idle) client.write("GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n");
  await program.prints(/150 clients are connected, .*ulimit -n/);

  const url = `http://127.0.0.1:${base}`;
  for (let i = 0; i < 100; i++) {
    if (i % 10 === 0) idle.push(...Array.from({ length: 60 }, () => new RawClient(base)));
    assert.equal((await put(url, `k${i}`, "v")).kind, "acknowledged", program.stderr);
  }
  assert.equal((await range(url, { key: "\0", rangeEnd: "\0" }))?.pairs.length, 100);
  const { snapshot } = (await (await fetch(`${url}/status`)).json()) as StatusPage;
  assert.ok((snapshot?.index ?? 0) > 50, program.stdout);
  assert.equal(program.stdout.match(/clients are connected/g)?.length, 1);
  assert.deepEqual(await program.kill("SIGTERM"), { code: 0, signal: null });
});
