/**
 * Warns if a pending timer calls a command that was deleted without a new version. The member must
 * stop when that timer fires, because other members may still run the command (application-2). That
 * can be days after the rollout. The member starts anyway, as a command may yet cancel the timer.
 */

import { decodeCall, shown } from "@holdfast/library";
import type { MemberMachine } from "../state/member-machine.ts";

/** Call it once the member has caught up. It names only the timer that fires first. */
export function warnOfDeletedCommand({ application, observe }: MemberMachine): void {
  const { agreed, newest, timers } = application;
  // The switch to a new version reports the timers that it will drop.
  if (agreed?.version !== newest.number) return;
  const isDeleted = (name: string): boolean =>
    agreed.commands.has(name) && !newest.commands.has(name);
  if (![...agreed.commands].some(isDeleted)) return;
  for (const { key, call } of timers.sorted()) {
    const name = decodeCall(call)?.name;
    if (name === undefined || !isDeleted(name)) continue;
    const what = `will stop when the timer ${shown(key)} fires, as it has no command ${shown(name)}`;
    const text = `${what}: put that command back, and remove it with nextVersion`;
    observe({ kind: "orphaned-timers", subject: name, text });
    return;
  }
}
