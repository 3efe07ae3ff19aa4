/** A process that has run out of file descriptors: the log uses reserved ones. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { moduleUrl, start } from "./lock-processes.ts";

const scratch = mkdtempSync(join(tmpdir(), "holdfast-descriptors-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

/** Starts with enough descriptors to load its modules, takes all of them, and writes a log. */
const SCRIPT = `
  const { openSync } = await import("node:fs");
  const { openDirectoryDisk } = await import(${JSON.stringify(moduleUrl("index"))});
  const { openWal } = await import(${JSON.stringify(import.meta.resolve("@holdfast/replica"))});
  const { IDENTITY, write } = await import(${JSON.stringify(import.meta.resolve("@holdfast/testkit"))});
  const say = (line) => process.stdout.write(line + "\\n");
  const disk = await openDirectoryDisk(${JSON.stringify(join(scratch, "data"))});
  const options = { identity: IDENTITY, segmentBytes: 300, preallocate: true };
  const { wal } = await openWal(disk, options);
  const append = () => {
    const entry = { index: wal.lastIndex + 1, term: 1, time: 0, kind: "command", data: new Uint8Array(90) };
    return wal.append(write({ entries: [entry], compactTo: wal.lastIndex, compactTerm: 1 }));
  };
  const takeAll = () => { try { for (;;) openSync("/dev/null", "r"); } catch (error) { return error.code; } };
  say(takeAll());
  const greed = setInterval(takeAll, 0);
  for (let i = 0; i < 200; i++) await append();
  say("200 entries in small segments");
  const files = [];
  for (let error; error === undefined; ) {
    await disk.create("file-" + files.length).then((file) => files.push(file), (reason) => { error = reason; });
    if (error !== undefined) say(error.code + " " + error.message);
  }
  for (let error; error === undefined; ) {
    await append().catch((reason) => { error = reason; });
    if (error !== undefined) say(error.diskCode + " " + error.message);
  }
  clearInterval(greed);`;

test("DirectoryDisk: the log continues without free descriptors, and reports when the reserve is used up", async (t) => {
  if (process.platform === "win32") return t.skip("no ulimit here");
  const limited = ["sh", "-c", 'ulimit -n 512; exec "$@"', "sh"];
  const { code, stdout } = await start(SCRIPT, limited).ended();
  const [taken, written, refused = "", stopped = ""] = stdout.split("\n");
  assert.equal(taken, "EMFILE");
  assert.equal(written, "200 entries in small segments");
  for (const line of [refused, stopped]) {
    assert.equal(line.split(" ")[0], "no-descriptors");
    assert.match(
      line,
      /Cannot open .*: this process has too many .* raise its limit \(ulimit -n\)$/,
    );
  }
  assert.equal(code, 0);
});

/** Reads values from many packs, each of which would otherwise stay open. */
const READER = `
  const { openSync } = await import("node:fs");
  const { openDirectoryDisk } = await import(${JSON.stringify(moduleUrl("index"))});
  const { openSnapshots, packName } = await import(${JSON.stringify(import.meta.resolve("@holdfast/replica"))});
  const disk = await openDirectoryDisk(${JSON.stringify(join(scratch, "packs"))});
  const { reader } = await openSnapshots(disk, { identity: { clusterId: 1 }, chunkBytes: 100 });
  const ids = Array.from({ length: 20 }, (_, nth) => nth + 1);
  for (const id of ids) await (await disk.create(packName(id))).close();
  const takeAll = () => { try { for (;;) openSync("/dev/null", "r"); } catch {} };
  for (const id of ids) {
    takeAll();
    await reader.read({ id, length: 0, crc: 0 }, 0, 0);
  }
  for (let nth = 0; nth < 6; nth++) await disk.create("file-" + nth);`;

test("packs that are read without free descriptors leave the reserve to the log", async (t) => {
  if (process.platform === "win32") return t.skip("no ulimit here");
  const { code } = await start(READER, ["sh", "-c", 'ulimit -n 512; exec "$@"', "sh"]).ended();
  assert.equal(code, 0);
});

const MEMBER = `
  const { openSync } = await import("node:fs");
  const { machine, open } = await import(${JSON.stringify(moduleUrl("index"))});
  const counter = machine({ state: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });
  const dir = ${JSON.stringify(join(scratch, "member"))};
  const cluster = await open({ dir, machine: counter, snapshot: { everyEntries: 20 } });
  try { for (;;) openSync("/dev/null", "r"); } catch {}
  while (cluster.status().snapshotIndex < 40 && !cluster.status().snapshotFailure) await cluster.do.add();
  process.stdout.write(cluster.status().snapshotFailure ?? "saved");
  await cluster.close();`;

test("a member saves the state of its machine without free descriptors", async (t) => {
  if (process.platform === "win32") return t.skip("no ulimit here");
  const { stdout } = await start(MEMBER, ["sh", "-c", 'ulimit -n 512; exec "$@"', "sh"]).ended();
  assert.equal(stdout, "saved");
});
