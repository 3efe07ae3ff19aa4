/** What a node says and does about the application that `open` has given it. */

import type { MachineEvent } from "@holdfast/library";
import { type Condition, type MemberMachine, raise } from "@holdfast/member";
import type { FailurePage } from "../inspect/store-page.ts";
import type { NodeLog } from "../observing/node-log.ts";
import { heapWarning } from "../system/memory.ts";
import { setInterval } from "../system/timers.ts";

const HEAP_CHECK_MS = 1000;
/** Events of the replay at a start, which come before the node has a log. */
const EARLY_MAX = 100;
const FAILURE_LENGTH_MAX = 300;

export class ApplicationHost {
  /** Since the start of this process. */
  failedCommands = 0;
  /** The same by the name of the command. A machine has few. */
  readonly failures: Map<string, FailurePage> = new Map();
  refusedTimers = 0;
  adoptions = 0;
  /** As of the last check. */
  heapWarning: string | undefined;
  /** Undefined while the log is replayed. */
  #log: NodeLog | undefined;
  #machine: MemberMachine | undefined;
  readonly #early = new Map<string, MachineEvent>();

  /** Never throws: it is called while an entry is applied. */
  observe(event: MachineEvent): void {
    if (event.kind === "command-failed") this.#noteFailure(event);
    if (event.kind === "timer-refused") this.refusedTimers++;
    if (event.kind === "adopted") this.adoptions++;
    try {
      if (this.#log !== undefined) this.#log.machine(event);
      else if (this.#early.size < EARLY_MAX)
        this.#early.set(`${event.kind} ${event.subject}`, event);
    } catch {
      // The user's logger has failed, and there is no other.
    }
  }

  /** Warns while the heap, which holds the machine's state, is nearly full. */
  watchHeap(): NodeJS.Timeout {
    return setInterval(() => {
      const text = heapWarning();
      this.heapWarning = text;
      if (text !== undefined) this.observe({ kind: "heap", subject: "", text });
    }, HEAP_CHECK_MS);
  }

  conditions(): readonly Condition[] {
    return raise("heap", this.heapWarning);
  }

  /** The size of the store's data, and its quota. */
  space(): { readonly dataBytes: number; readonly quotaBytes: number } | undefined {
    const machine = this.#machine;
    return machine && { dataBytes: machine.quota.usedBytes, quotaBytes: machine.quota.bytes };
  }

  /** The same for keys, and the values that can't leave memory. */
  spaceInMemory(): { readonly dataBytes: number; readonly quotaBytes: number } | undefined {
    if (this.#machine === undefined) return undefined;
    const { quota, store } = this.#machine;
    return {
      dataBytes: quota.usedBytes - store.store.sizes.movableBytes,
      quotaBytes: quota.memoryBytes,
    };
  }

  /** The timers whose command has failed, and that wait for their next try. */
  failingTimers(): number {
    return this.#machine?.application.timers.failing.size ?? 0;
  }

  /** The memory of the records of idempotency keys, and its bound. That is 0 if there is none. */
  idempotency(): { readonly bytes: number; readonly quotaBytes: number } {
    const quotaBytes = this.#machine?.recordQuota.bytes ?? 0;
    const bytes = this.#machine?.application.records.bytes ?? 0;
    return { bytes, quotaBytes: Number.isFinite(quotaBytes) ? quotaBytes : 0 };
  }

  /** The size of the values that have left memory, and how many were read or fetched since. */
  valuesOnDisk(): Readonly<Record<"bytes" | "read" | "fetched", number>> {
    const store = this.#machine?.store;
    return {
      bytes: store?.store.sizes.onDiskBytes ?? 0,
      read: 0,
      fetched: 0,
      ...store?.cache?.counts,
    };
  }

  start(machine: MemberMachine, log: NodeLog): void {
    this.#machine = machine;
    this.#log = log;
    for (const event of this.#early.values()) log.machine(event);
    this.#early.clear();
  }

  #noteFailure({ subject: command, text }: MachineEvent): void {
    this.failedCommands++;
    const count = (this.failures.get(command)?.count ?? 0) + 1;
    // The page has a column for the name.
    const rest = text.replace(
      /^ran command "(?:[^"\\]|\\.)*" (?:for the (timer .*) )?\((entry \d+)\), which threw/,
      (_all, timer, entry) => (timer ? `${entry}, ${timer}` : entry),
    );
    this.failures.set(command, { command, count, text: rest.slice(0, FAILURE_LENGTH_MAX) });
  }
}
