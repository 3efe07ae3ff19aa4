/** Alarms of members, which make all members refuse some commands until they are taken back. */

import type { Alarm, AlarmRequest, Command, Operation } from "../request.ts";
import type { StoreErrorCode } from "../store-error.ts";

export class Alarms {
  /** In the order in which they were raised. */
  active: readonly Alarm[];

  constructor(active: readonly Alarm[] = []) {
    this.active = active;
  }

  has(type: Alarm["type"]): boolean {
    return this.active.some((alarm) => alarm.type === type);
  }

  /** Why all members refuse the command now. */
  whyRefused(command: Command): StoreErrorCode | undefined {
    if (this.active.length === 0 || command.kind === "alarm") return undefined;
    if (this.has("corrupt")) return "corrupt";
    const needsSpace = command.kind === "lease-grant" || puts(command);
    return needsSpace && this.has("nospace") ? "no-space" : undefined;
  }

  /** Returns the alarms that the request has changed, or that it asks for. */
  apply({ action, member, type }: AlarmRequest): readonly Alarm[] {
    if (action === "get") return this.active.filter((one) => type === "none" || one.type === type);
    const isSame = (one: Alarm): boolean => one.member === member && one.type === type;
    const isActive = this.active.some(isSame);
    if (action === "activate") {
      const alarm = { member, type };
      if (!isActive) this.active = [...this.active, alarm];
      return [alarm];
    }
    this.active = this.active.filter((one) => !isSame(one));
    return isActive ? [{ member, type }] : [];
  }
}

/** Whether it can put a key. */
function puts(command: Command | Operation): boolean {
  if (command.kind !== "txn") return command.kind === "put";
  return [...(command.success ?? []), ...(command.failure ?? [])].some(puts);
}
