/**
 * The process that `store.ts` measures: fills a store or a bare `Map` with keys, and reports the
 * processor time of each phase.
 */

import { monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks";
import process from "node:process";
import { setTimeout as sleep, setImmediate as turn } from "node:timers/promises";
import { Store } from "@holdfast/kv";
import { processorMs } from "../harness/processor-time.ts";
import { ALL, makeKeys, VALUE } from "./store-data.ts";

const RANGE_KEYS = 10_000;
const READS = 300_000;
const RANGES = 60;
/** The steady load: puts per ms, and how long it lasts. */
const PUTS_PER_MS = 50;
const STEADY_MS = 6000;

/** What both sides can do. Values are copied in and out, as a server must. */
interface Subject {
  put(key: Buffer, value: Uint8Array): void;
  get(key: Buffer): Uint8Array | undefined;
  /** Returns the number of keys read. */
  range?(key: Buffer): number;
  /** Frees space between commands. */
  clean?(): void;
}

function bareMap(): Subject {
  const map = new Map<string, Uint8Array>();
  return {
    put: (key, value) => map.set(key.toString("latin1"), value.slice()),
    get: (key) => map.get(key.toString("latin1"))?.slice(),
  };
}

function wholeStore(): Subject {
  const store = new Store({ hashSeed: 1 });
  return {
    put: (key, value) => store.apply({ kind: "put", key, value }, 0),
    get(key) {
      const range = store.range({ key });
      return "kvs" in range ? range.kvs[0]?.value : undefined;
    },
    range(key) {
      const range = store.range({ key, rangeEnd: ALL.rangeEnd, limit: RANGE_KEYS });
      return "kvs" in range ? range.kvs.length : 0;
    },
    clean() {
      // History is kept for a while, as in production.
      const revision = store.revision - 100_000;
      if (revision > store.compactedRevision + 50_000)
        store.apply({ kind: "compact", revision }, 0);
      store.clean(500);
    },
  };
}

/** What a phase took, by name. */
export type Measured = Readonly<Record<string, number>>;

async function measure(subject: Subject, count: number): Promise<Measured> {
  const keyAt = makeKeys(count);
  const rssBefore = process.memoryUsage().rss;
  const perSecond = async (times: number, work: (at: number) => void): Promise<number> => {
    const startedMs = processorMs();
    for (let at = 0; at < times; at++) {
      work(at);
      if (at % 4096 === 0) await turn();
    }
    return (times * 1000) / (processorMs() - startedMs);
  };
  const newKeys = await perSecond(count, (at) => subject.put(keyAt(at), VALUE));
  const bytesPerKey = (process.memoryUsage().rss - rssBefore) / count;
  const puts = await perSecond(count, (at) => subject.put(keyAt((at * 31) % count), VALUE));
  const gets = await perSecond(READS, (at) => subject.get(keyAt((at * 37) % count)));
  let items = 0;
  const ranges = await perSecond(subject.range === undefined ? 0 : RANGES, (at) => {
    items += subject.range?.(keyAt((at * 41) % count)) ?? 0;
  });
  const rangeItems = (ranges * items) / RANGES;
  const pauseMs = await longestPause(subject, keyAt, count);
  return { newKeys, puts, gets, rangeItems, bytesPerKey, ...pauseMs };
}

/** The longest garbage collection and the longest turn of the event loop under a steady load. */
async function longestPause(
  subject: Subject,
  keyAt: (at: number) => Buffer,
  count: number,
): Promise<Measured> {
  let gcMs = 0;
  const observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) gcMs = Math.max(gcMs, duration);
  });
  observer.observe({ entryTypes: ["gc"] });
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  const startedAt = performance.now();
  for (let done = 0; performance.now() < startedAt + STEADY_MS; ) {
    const due = (performance.now() - startedAt) * PUTS_PER_MS;
    for (let left = 500; done < due && left > 0; left--)
      subject.put(keyAt((done++ * 43) % count), VALUE);
    subject.clean?.();
    await turn();
  }
  delay.disable();
  await sleep(50);
  observer.disconnect();
  return { gcMs, turnMs: delay.max / 1e6 };
}

const [name, count] = process.argv.slice(2);
const subject = name === "map" ? bareMap() : wholeStore();
process.send?.(await measure(subject, Number(count)));
process.disconnect?.();
