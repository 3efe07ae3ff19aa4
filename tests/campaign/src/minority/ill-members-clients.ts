/**
 * Three clients that are connected to a member when it falls ill. One keeps calling and holds a
 * lock, one makes its next call much later, and one only watches. All must find a healthy member.
 */

import type { VirtualClock } from "@holdfast/virtual";
import type { Handle } from "../library/world/program.ts";

type Expect = (check: string, isKept: boolean, detail: unknown) => void;

const CALL_GAP_MS = 1000;
/** A member with a busy event loop needs several turns to pass an event on. */
const EVENT_MS = 3000;

/**
 * Connects the clients. Call the result when the illness begins: it takes `settlingMs`, checks all
 * three clients, and closes them.
 */
export async function connectClients(
  connect: (name: string) => Handle,
  clock: VirtualClock,
  expect: Expect,
): Promise<(settlingMs: number) => Promise<void>> {
  const [busy, idle, watcher] = [connect("busy"), connect("idle"), connect("watcher")];
  const { signal } = await busy.lock("busy client");
  await idle.kv.get("idle client");
  const change = yieldsAny(watcher.kv.watch("idle client")).catch(String);
  await watcher.kv.get("idle client");
  const before = await busy.ask.count();

  return async (settlingMs) => {
    const patient = busy.with({ timeoutMs: settlingMs });
    const calls: Promise<string | undefined>[] = [];
    while (calls.length * CALL_GAP_MS < settlingMs) {
      calls.push(failureOf(patient.do.write({ id: -1 - calls.length })));
      await clock.sleep(CALL_GAP_MS);
    }
    const late = [busy.kv.put("busy client", ""), idle.kv.put("idle client", "")].map(failureOf);
    for (const failure of await Promise.all([...late, ...calls]))
      expect("minority: its clients are served", failure === undefined, failure);
    const seen = await Promise.race([change, clock.sleep(EVENT_MS)]);
    expect("minority: its clients are served", seen === true, `the watch has seen ${seen}`);
    const applied = (await busy.ask.count()) - before;
    expect("minority: open calls apply once", applied === calls.length, applied);
    expect("minority: locks stay", !signal.aborted, signal.reason);
    await Promise.all([busy, idle, watcher].map((client) => client.close()));
  };
}

function failureOf(call: Promise<unknown>): Promise<string | undefined> {
  return call.then(() => undefined, String);
}

async function yieldsAny(items: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _ of items) return true;
  return false;
}
