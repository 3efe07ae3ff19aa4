/** Kinds of faults that no plan is drawn with any more. Stored plans of fc882c7 may have them. */

import type { Lane } from "@holdfast/replica";
import { CRASH_FAULTS, type Ending, endAndRestart } from "../faults/crash.ts";
import {
  type FaultTypes,
  type Lasting,
  type OnLinks,
  type OnNode,
  onServer,
  type Target,
} from "../faults/fault-type.ts";
import { lasting, NETWORK_FAULTS } from "../faults/network.ts";
import { count, ms } from "../faults/words.ts";
import type { Server } from "../world/server.ts";

type CrashLoop = OnNode<"crash-loop"> & Ending & { readonly times: number; readonly upMs: number };

type SlowLink = OnLinks<"slow-link"> &
  Lasting & { readonly bytesPerSecond: number; readonly lanes?: readonly Lane[] };

export type OldFault = CrashLoop | SlowLink;

const { crash } = CRASH_FAULTS;
const { clog } = NETWORK_FAULTS;

export const OLD_FAULTS: FaultTypes<OldFault> = {
  "crash-loop": {
    fields: { ...crash.fields, times: count, upMs: ms },
    describe: (fault) =>
      `${fault.times} times, ${fault.upMs} ms after each start: ${crash.describe({ ...fault, kind: "crash" })}`,
    inject: onServer((server, fault, target) => crashAgain(target, server, fault, fault.times)),
  },
  "slow-link": {
    fields: { ...clog.fields, bytesPerSecond: count },
    describe: (fault) =>
      `${clog.describe({ ...fault, kind: "clog" })}, down to ${fault.bytesPerSecond} bytes a second`,
    inject: lasting((network, on, fault) => network.slow(on, fault.bytesPerSecond, fault.lanes)),
  },
};

function crashAgain(target: Target, server: Server, fault: CrashLoop, times: number): boolean {
  if (times === 0 || target.isHealed) return false;
  const isEnded = endAndRestart(target, server, fault);
  if (fault.downMs !== undefined) {
    const again = (): void => void crashAgain(target, server, fault, times - 1);
    target.scheduler.after(fault.downMs + fault.upMs, again);
  }
  return isEnded;
}
