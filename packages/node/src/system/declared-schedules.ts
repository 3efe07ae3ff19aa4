/**
 * Notices that two open handles of this process declare one schedule with different code. That
 * happens when a development server evaluates a module again and leaves the first handle open. The
 * second handle then opens after the first has declared the schedule. A test of two workers opens
 * both handles first, and gets no warning.
 */

import type { Platform } from "@holdfast/library";

type ShareTasks = NonNullable<Platform["shareTasks"]>;
/** The schedules that a handle has now, by name. */
type Declared = Parameters<ShareTasks>[0];

/**
 * A hot reload may evaluate this module again too, so the table is kept on `process`. Some test
 * runners would report a new property of the global object as a leak.
 */
const TABLE = Symbol.for("holdfast.declaredSchedules");

/**
 * The `shareTasks` of one handle. Call it when the handle begins to open. `cluster` is its
 * directory, or the addresses that it connects to. So the members that a test opens in one process
 * are never compared with each other.
 */
export function scheduleNotes(cluster: string): ShareTasks {
  const shared: { [TABLE]?: Map<string, Set<Declared>> } = Object(process);
  shared[TABLE] ??= new Map();
  const table = shared[TABLE];
  const namesAtOpening = new WeakMap<Declared, ReadonlySet<string>>();
  for (const other of table.get(cluster) ?? []) namesAtOpening.set(other, new Set(other.keys()));
  return (own, ended) => {
    const handles = table.get(cluster) ?? new Set();
    table.set(cluster, handles.add(own));
    ended.addEventListener("abort", () => {
      handles.delete(own);
      if (handles.size === 0) table.delete(cluster);
    });
    return (name, task) => {
      const earlier = [...handles].filter((other) => namesAtOpening.get(other)?.has(name));
      const schedules = earlier.flatMap((other) => other.get(name) ?? []);
      return schedules.some(({ code }) => codeOf(code) !== codeOf(task));
    };
  };
}

function codeOf(task: object): string {
  return Function.prototype.toString.call(task);
}
