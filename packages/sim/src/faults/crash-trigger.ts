/** A crash at a chosen moment: a disk operation, or a packet that is sent. */

import type { Packet } from "@holdfast/replica";
import type { DiskOperation } from "@holdfast/virtual";

export type MessageKind = Packet["kind"];

/** A moment at which a process can crash. Fields that are left out match anything. */
export type Moment =
  | { readonly on: "disk"; readonly operation?: DiskOperation; readonly side: "before" | "after" }
  | { readonly on: "send"; readonly message?: MessageKind };

export interface CrashTrigger {
  readonly moment: Moment;
  /** Fires at this many such moments from now on, counted over restarts of the process. */
  left: number;
  readonly fire: () => void;
}

/** Fires only the first trigger that is due. The others keep waiting. */
export function fireOne(triggers: Set<CrashTrigger>, now: Moment): void {
  const fields: Readonly<Record<string, string>> = now;
  for (const trigger of triggers) {
    if (trigger.moment.on !== now.on) continue;
    const isMatch = Object.entries(trigger.moment).every(([name, value]) => fields[name] === value);
    if (!isMatch || --trigger.left > 0) continue;
    triggers.delete(trigger);
    trigger.fire();
    return;
  }
}
