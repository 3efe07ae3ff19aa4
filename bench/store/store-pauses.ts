/**
 * The process that `store.ts` measures: the longest turn of the event loop during commands,
 * snapshots, hashes and compactions, and while a command changes all keys.
 */

import process from "node:process";
import { setImmediate as turn } from "node:timers/promises";
import { encodeCommand, StoreMachine } from "@holdfast/kv";
import { processorMs } from "../harness/processor-time.ts";
import { ALL, makeKeys, VALUE } from "./store-data.ts";

const PUTS_PER_TURN = 50;
const EMPTY_BYTES = 2 << 20;
const LEASE = 1n;

const count = Number(process.argv[2]);
const keyAt = makeKeys(count);
const machine = new StoreMachine({ hashSeed: 1, pause: () => turn() });
const { store } = machine;

/**
 * The longest turn in real time and in processor time. The first is longer on a busy machine, the
 * second includes compilers and garbage collection in other threads.
 */
export interface Pauses {
  readonly realMs: number;
  readonly cpuMs: number;
}

async function longestTurn(work: () => Promise<unknown>): Promise<Pauses> {
  let isDone = false;
  const done = work().then(() => {
    isDone = true;
  });
  let [realMs, cpuMs] = [0, 0];
  for (let [real, cpu] = [performance.now(), processorMs()]; !isDone; ) {
    await turn();
    const [realNow, cpuNow] = [performance.now(), processorMs()];
    realMs = Math.max(realMs, realNow - real);
    cpuMs = Math.max(cpuMs, cpuNow - cpu);
    [real, cpu] = [realNow, cpuNow];
  }
  await done;
  return { realMs, cpuMs };
}

async function apply(command: Parameters<typeof encodeCommand>[0]): Promise<void> {
  await machine.apply(encodeCommand(command), { time: 0 });
}

async function putAll(lease: bigint): Promise<void> {
  for (let at = 0; at < count; at++) {
    void apply({ kind: "put", key: keyAt(at), value: VALUE, lease });
    if (at % PUTS_PER_TURN === 0) await turn();
  }
}

/** Goes on with puts while the snapshot is read, a chunk in each turn. */
async function snapshot(): Promise<void> {
  let at = 0;
  for (const _ of machine.snapshot(() => {})) {
    for (let left = PUTS_PER_TURN; left > 0; left--) {
      void apply({ kind: "put", key: keyAt((at++ * 31) % count), value: VALUE, lease: LEASE });
    }
    await turn();
  }
}

async function compactAll(): Promise<void> {
  // The compacted revision keeps its deletions, so that a watch can start there.
  await apply({ kind: "put", key: keyAt(0) });
  await apply({ kind: "compact", revision: store.revision });
  while (store.sizes.heldBytes > EMPTY_BYTES) await turn();
}

await apply({ kind: "lease-grant", id: LEASE, ttl: 1e6 });
process.send?.({
  "new keys": await longestTurn(() => putAll(LEASE)),
  "puts during a snapshot": await longestTurn(snapshot),
  "a hash": await longestTurn(() => machine.hash()),
  "the end of a lease with all keys": await longestTurn(() =>
    apply({ kind: "lease-revoke", id: LEASE }),
  ),
  "its compaction": await longestTurn(compactAll),
  "new keys again": await longestTurn(() => putAll(0n)),
  "a delete of all keys": await longestTurn(() => apply({ kind: "delete-range", ...ALL })),
});
process.disconnect?.();
