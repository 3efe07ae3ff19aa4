/** The third argument of a command and of `upgrade`, `at`. */

import type { Moment } from "@holdfast/replica";
import { checkNames } from "../known-options.ts";
import { decodeCall, encodeCall } from "./call-bytes.ts";
import type { At, TimerOptions, UpgradeAt } from "./machine.ts";
import { fractionOf, oldWords, uuidOf, type Words, wordsAt } from "./random.ts";
import type { Release } from "./release.ts";
import type { Timers } from "./timers.ts";

/** A release as the ledger has it. */
export interface LoggedRelease extends Release {
  /**
   * Set from cluster format 6 on. Members then refuse an inherited `upgrade`, and don't compare the
   * texts of errors. Earlier entries replay under the rules that they ran with.
   */
  readonly format?: number | undefined;
}

/** Where and as what a command runs. */
export interface Occasion {
  readonly moment: Moment;
  /** Added to the index of the entry. */
  readonly indexOffset: number;
  readonly date: number;
  readonly version: number;
  /** 0 for the command of the entry itself, from 1 for the timers that fire at it. */
  readonly nth: number;
  /** What all members know. Undefined before the ledger begins. */
  readonly agreed: LoggedRelease | undefined;
  readonly timers: Timers;
  /** False once the command has returned. */
  isRunning: boolean;
}

/** The functions need no `this`, as commands may destructure them. */
export function contextOf(occasion: Occasion): At {
  const { moment, date, version, nth, agreed } = occasion;
  const { index, time } = moment;
  let words: Words | undefined;
  // Lazy, as most commands draw nothing.
  const next = (): number => {
    words ??= agreed === undefined ? oldWords(index, date) : wordsAt(index, date, nth);
    return words();
  };
  let strong: Words | undefined;
  return {
    index: index + occasion.indexOffset,
    date,
    version,
    time,
    random: () => fractionOf(next),
    uuid: () => {
      strong ??= agreed === undefined ? wordsAt(index, date, nth) : next;
      return uuidOf(strong);
    },
    schedule: (key, timer) => schedule(occasion, key, timer),
    cancel: (key) => timersOf(occasion, key).cancel(key),
  };
}

export function upgradeContextOf(occasion: Occasion): UpgradeAt {
  return { ...contextOf(occasion), timers: () => pendingIn(occasion.timers, occasion.moment.time) };
}

/** The timers as `at.schedule` would set them again at this log time. */
export function pendingIn(timers: Timers, time: number): Map<string, TimerOptions> {
  const pending = new Map<string, TimerOptions>();
  for (const { key, dueAt, call } of timers.sorted()) {
    const { name: command = "", input } = decodeCall(call) ?? {};
    pending.set(key, { afterMs: Math.max(0, dueAt - time), command, input });
  }
  return pending;
}

function schedule(occasion: Occasion, key: string, options: TimerOptions): void {
  const { moment, date, version, agreed } = occasion;
  const timers = timersOf(occasion, key);
  if (agreed === undefined) {
    throw new Error("Timers need this release of Holdfast on all members: update the others");
  }
  checkNames(options, ["afterMs", "command", "input"]);
  const { afterMs, command: name, input } = options;
  if (typeof afterMs !== "number" || !(afterMs >= 0 && afterMs <= Number.MAX_SAFE_INTEGER / 2)) {
    throw new TypeError(`afterMs must be a number of ms, 0 or more, got ${String(afterMs)}`);
  }
  if (!agreed.commands.has(name)) {
    throw new TypeError(`command must be one that all members have, got ${String(name)}`);
  }
  // Never at the same entry, or a timer that sets itself again would never let go.
  const delayMs = Math.max(1, Math.ceil(afterMs));
  // A copy, as the timer may outlive the bytes that share its memory.
  const call = encodeCall({ name, input, date: date + delayMs, version }).slice();
  timers.set({ key, dueAt: moment.time + delayMs, call });
}

function timersOf({ timers, isRunning }: Occasion, key: string): Timers {
  if (!isRunning) throw new Error("Timers can be changed only while their command runs");
  if (typeof key === "string") return timers;
  throw new TypeError(`The key of a timer must be text, got ${String(key)}`);
}
