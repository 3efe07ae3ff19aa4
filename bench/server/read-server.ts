/**
 * A process with the HTTP API and a large store, but without a cluster. Reports how long
 * its event loop was blocked, and its memory.
 */

import { monitorEventLoopDelay } from "node:perf_hooks";
import { HttpApi, KvService, ServedStore } from "@holdfast/server/internal";
import { EventLog } from "holdfast/internal";
import type { NodeStatus } from "holdfast/replica";

/** The answer to each request. */
export interface Usage {
  /** Longest block of the event loop since the previous request, in ms. */
  readonly longestBlockMs: number;
  /** Maximum memory of the process so far, in MB. */
  readonly memoryMb: number;
}

const [keys = 0, valueBytes = 0] = process.argv.slice(2).map(Number);

const machine = new ServedStore();
const value = new Uint8Array(valueBytes).fill(7);
for (let i = 0; i < keys; i++) {
  machine.store.apply({ kind: "put", key: Buffer.from(`key/${i}`), value }, 0);
}
const service = new KvService({
  machine,
  node: {
    propose: async (command) => {
      const result = await machine.machine.apply(command, { index: 1, term: 1, time: 0 });
      return { result, index: 1, term: 1 };
    },
    ask: async (look) => look(),
    status: () => ({ term: 1 }) as NodeStatus,
    peek: (look) => look(),
    logTimeMs: 0,
    termRuns: () => [],
    explain: () => [],
    metrics: () => "",
    eventLog: new EventLog(1),
    close: async () => {},
  },
  id: 1,
  requestTimeoutMs: 60_000,
});
const api = await HttpApi.open({ service, address: { host: "127.0.0.1", port: 0 } });
const delay = monitorEventLoopDelay({ resolution: 1 });
delay.enable();
process.on("message", () => {
  const usage: Usage = {
    longestBlockMs: delay.max / 1e6,
    memoryMb: process.resourceUsage().maxRSS / 1024,
  };
  delay.reset();
  process.send?.(usage);
});
process.on("disconnect", () => process.exit(0));
process.send?.(api.address.port);
