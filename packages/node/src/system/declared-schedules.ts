/**
 * Notices that two open handles of this process declare one schedule with different code. That
 * happens when a development server evaluates a module again and leaves the first handle open.
 */

import type { Platform } from "@holdfast/cluster/internal";

interface Declaration {
  readonly handle: object;
  readonly task: object;
}

/** A hot reload may evaluate this module again too, so the table belongs to the global object. */
const TABLE = Symbol.for("holdfast.declaredSchedules");

/**
 * The `noteSchedule` of one handle. `cluster` is its directory, or the addresses that it connects
 * to. So the members that a test opens in one process are never compared with each other.
 */
export function scheduleNotes(cluster: string): NonNullable<Platform["noteSchedule"]> {
  const handle = {};
  return (name, task, ended) => {
    const shared: { [TABLE]?: Map<string, Set<Declaration>> } = Object(globalThis);
    shared[TABLE] ??= new Map();
    const [table, key, own] = [shared[TABLE], JSON.stringify([cluster, name]), { handle, task }];
    const all = table.get(key) ?? new Set();
    table.set(key, all.add(own));
    ended.addEventListener("abort", () => {
      all.delete(own);
      if (all.size === 0) table.delete(key);
    });
    return [...all].some((one) => one.handle !== handle && codeOf(one) !== codeOf(own));
  };
}

function codeOf({ task }: Declaration): string {
  return Function.prototype.toString.call(task);
}
