/** Clients of the library that append numbers to a list, and the check of that list. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { sleep } from "@holdfast/testkit";
import { connect, NotDone, Unknown } from "holdfast";
import { lists } from "./list-machine.ts";

export const MACHINE_FLAG: string = `--machine=${fileURLToPath(new URL("list-machine.js", import.meta.url))}`;

const log = { debug() {}, info() {}, warn() {}, error() {} };

/** One client for each address, which knows only that one at first. Resolves with their end. */
export async function startAppenders(
  t: TestContext,
  addresses: readonly string[],
): Promise<() => Promise<void>> {
  const clients = await Promise.all(
    addresses.map((one) => connect({ members: [one], machine: lists, log })),
  );
  const [done, unsure] = [new Set<number>(), new Set<number>()];
  let last = 0;
  let isStopped = false;
  const close = async (): Promise<void> => {
    isStopped = true;
    await Promise.all(clients.map((one) => one.close()));
  };
  t.after(close);
  const write = async (client: (typeof clients)[number]): Promise<void> => {
    for (let nth = 1; !isStopped; nth++) {
      const value = ++last;
      try {
        await client.do.append(value);
        done.add(value);
      } catch (error) {
        if (error instanceof Unknown) unsure.add(value);
        else assert.ok(error instanceof NotDone, String(error));
      }
      // In bursts, which leave some of the machine to other tests.
      if (nth % 10 === 0) await sleep(200);
    }
  };
  const writers = clients.flatMap((client) => [write(client), write(client)]);
  return async () => {
    isStopped = true;
    await Promise.all(writers);
    const answers = await Promise.all(
      clients.map((one) => one.with({ timeoutMs: 60_000 }).ask.all()),
    );
    await close();
    assert.ok(done.size > 100, `${done.size} commands`);
    for (const list of answers) {
      const found = new Set(list);
      assert.equal(found.size, list.length, "no value comes twice");
      for (const value of done) assert.ok(found.delete(value), `${value} is missing`);
      for (const value of found) assert.ok(unsure.has(value), `${value} was never acknowledged`);
    }
  };
}
