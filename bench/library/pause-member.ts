/**
 * The member that `pause.ts` measures, through the public API. It gets a directory and the shape of
 * its state, and takes a snapshot at each request. Ends with its parent process.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { machine, open } from "holdfast";

/** The longest times during one snapshot. */
export interface Pause {
  /** That a command took. */
  readonly commandMs: number;
  /** Between two turns of the event loop. */
  readonly blockMs: number;
  /** Afterwards: the one call of V8 that finds hidden properties, which no snapshot may lose. */
  readonly floorMs: number;
}

interface User {
  readonly name: string;
  readonly age: number;
  readonly isActive: boolean;
}

const BATCH = 10_000;
const SNAPSHOT_BYTES = 1 << 19;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

const [dir = "", shape = "", entries = ""] = process.argv.slice(2);
const directory = machine({
  state: () => ({ calls: 0, map: new Map<string, User>(), object: {} as Record<string, User> }),
  commands: {
    grow({ map, object }, from: number) {
      for (let nth = from; nth < from + BATCH; nth++) {
        const user = { name: `name of ${nth}`, age: nth % 90, isActive: nth % 3 === 0 };
        if (shape === "Map") map.set(`user ${nth}`, user);
        else object[`user ${nth}`] = user;
      }
    },
    count: (state, _padding?: Uint8Array) => ++state.calls,
  },
  queries: {
    listNames({ object }) {
      const began = performance.now();
      Object.getOwnPropertyNames(object);
      return performance.now() - began;
    },
  },
});
const snapshot = { everyEntries: 0, everyBytes: SNAPSHOT_BYTES };
const member = await open({ dir, machine: directory, snapshot, log: SILENT });
const patient = member.with({ timeoutMs: 60_000 });

/** One large command makes a snapshot due, and small ones follow until it is on disk. */
async function measure(): Promise<Pause> {
  const { snapshotIndex } = member.status();
  let [commandMs, blockMs, turnAt] = [0, 0, performance.now()];
  const turns = setInterval(() => {
    blockMs = Math.max(blockMs, performance.now() - turnAt);
    turnAt = performance.now();
  }, 1);
  let padding: Uint8Array | undefined = new Uint8Array(SNAPSHOT_BYTES);
  for (; member.status().snapshotIndex === snapshotIndex; padding = undefined) {
    const began = performance.now();
    await patient.do.count(padding);
    commandMs = Math.max(commandMs, performance.now() - began);
    await sleep(1);
  }
  clearInterval(turns);
  return { commandMs, blockMs, floorMs: await patient.ask.listNames() };
}

for (let from = 0; from < Number(entries); from += BATCH) await patient.do.grow(from);
process.on("message", () => void measure().then((pause) => process.send?.(pause)));
process.on("disconnect", () => void member.close().finally(() => process.exit(0)));
process.send?.(await measure());
