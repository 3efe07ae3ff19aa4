/** Runs commands in the process of the test, which costs far less than the program. */

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { COMMANDS } from "../src/commands/all.ts";
import { runCommand } from "../src/program/command.ts";

/** Collects what a command prints, and lets the test runner's own output pass. */
const printed = new AsyncLocalStorage<Buffer[]>();
const write = process.stdout.write.bind(process.stdout);
process.stdout.write = ((data: string, done?: () => void) => {
  const chunks = printed.getStore();
  if (chunks === undefined) return write(data, done);
  chunks.push(Buffer.from(data));
  done?.();
  return true;
}) as typeof write;

/** Runs a command in this process. Its output has one character for each byte. */
export async function outcomeOf(
  name: string,
  ...args: string[]
): Promise<{ code: number; out: string }> {
  const command = COMMANDS.find(({ call }) => call === `holdfast ${name}`);
  assert.ok(command);
  const chunks: Buffer[] = [];
  const code = await printed.run(chunks, () => runCommand(command, args));
  return { code, out: Buffer.concat(chunks).toString("latin1") };
}

/** The output of a command that succeeds. */
export async function holdfast(name: string, ...args: string[]): Promise<string> {
  const { code, out } = await outcomeOf(name, ...args);
  assert.equal(code, 0, out);
  return out;
}
