/** Directories that a server can start with, and ways to damage them. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, type TestContext } from "node:test";
import { encodeCommand, StoreMachine } from "@holdfast/kv";
import { eventually, tmpDir } from "@holdfast/testkit";
import { combineMachines, openNode } from "holdfast/replica";

/** Entry 1 is the no-op, and entry 2 begins the format. The others have `value-3` and so on. */
export const LAST = 60;
/** A snapshot is taken after each of these entries. */
const SNAPSHOT_EVERY = 25;

const scratch = mkdtempSync(join(tmpdir(), "holdfast-store-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

let killed: Promise<string> | undefined;

/** A new copy of the directory of a server that was killed after `LAST` entries. */
export async function storeDir(t: TestContext): Promise<string> {
  killed ??= makeStoreDir();
  const dir = join(tmpDir(t), "node");
  cpSync(await killed, dir, { recursive: true });
  return dir;
}

/** Only the store: a whole member writes entries of its own, at times of its choice. */
async function makeStoreDir(): Promise<string> {
  const store = new StoreMachine({ hashSeed: 1, pause: async () => {} });
  const machine = combineMachines({ store });
  const [dir, copy, listen] = [join(scratch, "running"), join(scratch, "killed"), "127.0.0.1:0"];
  const snapshot = { everyEntries: SNAPSHOT_EVERY };
  await using node = await openNode({
    id: 1,
    dir,
    listen,
    peers: { 1: listen },
    machine,
    snapshot,
  });
  await eventually("the format begins", () => node.status().applied === 2);
  for (let index = 3; index <= LAST; index++) {
    const [key, value] = [Buffer.from("key"), Buffer.from(`value-${index}`)];
    await node.propose(machine.command("store", encodeCommand({ kind: "put", key, value })));
    if (index % SNAPSHOT_EVERY > 0) continue;
    await eventually("a snapshot", () => node.status().snapshotIndex === index);
  }
  // What a kill would leave, without the socket of the lock.
  cpSync(dir, copy, { recursive: true, filter: (name) => !basename(name).includes("lock") });
  return copy;
}

/** The names and contents of all files, without the sockets of the lock. */
export function contentsOf(dir: string): ReadonlyMap<string, Buffer> {
  const files = readdirSync(dir, { withFileTypes: true }).filter((one) => one.isFile());
  return new Map(files.map(({ name }) => [name, readFileSync(join(dir, name))]));
}

/**
 * Changes a bit in the first file whose name matches, where it contains `text`. Returns the name of
 * the file.
 */
export function flipBitIn(dir: string, file: RegExp, text: string): string {
  for (const [name, bytes] of contentsOf(dir)) {
    const offset = file.test(name) ? bytes.lastIndexOf(text) : -1;
    if (offset < 0) continue;
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    writeFileSync(join(dir, name), bytes);
    return name;
  }
  return assert.fail(`no file like ${String(file)} contains ${text}`);
}
