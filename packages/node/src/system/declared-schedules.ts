/**
 * Notices that two open handles of this process declare one schedule with different code. That
 * happens when a development server evaluates a module again and leaves the first handle open.
 */

import type { Platform } from "@holdfast/cluster/internal";

/** Returns the tasks that a handle has for a name. */
type Tasks = (name: string) => readonly object[];

/**
 * A hot reload may evaluate this module again too, so the table is kept on `process`. Some test
 * runners would report a new property of the global object as a leak.
 */
const TABLE = Symbol.for("holdfast.scheduleTasks");

/**
 * The `shareTasks` of one handle. `cluster` is its directory, or the addresses that it connects
 * to. So the members that a test opens in one process are never compared with each other.
 */
export function scheduleNotes(cluster: string): NonNullable<Platform["shareTasks"]> {
  return (own, ended) => {
    const shared: { [TABLE]?: Map<string, Set<Tasks>> } = Object(process);
    shared[TABLE] ??= new Map();
    const table = shared[TABLE];
    const handles = table.get(cluster) ?? new Set();
    table.set(cluster, handles.add(own));
    ended.addEventListener("abort", () => {
      handles.delete(own);
      if (handles.size === 0) table.delete(cluster);
    });
    return (name, task) => {
      const others = [...handles].flatMap((tasks) => (tasks === own ? [] : tasks(name)));
      return others.some((one) => codeOf(one) !== codeOf(task));
    };
  };
}

function codeOf(task: object): string {
  return Function.prototype.toString.call(task);
}
