/**
 * A program for `full-disk.test.ts`: runs a node on a small file system, fills it, and makes space
 * again. Prints what happened.
 */

import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@holdfast/testkit";
import { codeOf } from "../src/system/error-code.ts";
import { openPlain, plainMachine } from "./plain-node.ts";

const [, , dir = ""] = process.argv;
const filler = join(dir, "filler");
const command = "x".repeat(500_000);
const lines: string[] = [];

function fillUp(): void {
  const file = openSync(filler, "a");
  try {
    for (;;) writeSync(file, Buffer.alloc(4096, 1));
  } catch (error) {
    if (codeOf(error) !== "ENOSPC") throw error;
  } finally {
    closeSync(file);
  }
}

const options = {
  id: 1,
  dir: join(dir, "node"),
  listen: "127.0.0.1:0",
  peers: { 1: "127.0.0.1:1" },
  machine: plainMachine({
    initial: () => 0,
    apply: (count: number, _command: string) => ({ state: count + 1, result: count + 1 }),
  }),
  log: {
    debug: () => {},
    info: (_fields: object, text: string) => lines.push(text),
    warn: (_fields: object, text: string) => lines.push(text),
    error: (_fields: object, text: string) => lines.push(text),
  },
};
const node = await openPlain(options);
await node.propose(command);
// The node has allocated space for some more, and frees some with an early snapshot.
const proposals: Promise<unknown>[] = [];
await eventually("the member logs the full disk", () => {
  fillUp();
  if (!node.status().isDiskFull) proposals.push(node.propose(command, { timeoutMs: 60_000 }));
  return node.status().isDiskFull && lines.some((line) => line.includes("has no space left"));
});
const { trouble, state } = node.status();
rmSync(filler);
await Promise.all(proposals);
await eventually("it is logged", () => lines.some((line) => line.includes("is ready again")));
await node.close();
const again = await openPlain(options);
const { result } = await again.propose(command);
await again.close();
process.stdout.write(
  JSON.stringify({ trouble, state, isComplete: result === proposals.length + 2 }),
);
