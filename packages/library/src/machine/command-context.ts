/** The third argument of a command and of `upgrade`, `at`. */

import type { Moment } from "@holdfast/replica";
import { checkNames, shown } from "../known-options.ts";
import { DATE, tagOf, timeOf } from "../values/value-format.ts";
import { decodeCall, encodeCall } from "./call-bytes.ts";
import type { At, TimerOptions, UpgradeAt } from "./machine.ts";
import {
  fractionOf,
  type KeyedHash,
  keyedWords,
  oldWords,
  uuidOf,
  type Words,
  wordsAt,
} from "./random.ts";
import type { Release } from "./release.ts";
import { comparable, type Scheduled, type Timers } from "./timers.ts";

/** The cluster format from which on commands have the entry's clock, and versions can be atomic. */
export const ATOMIC_FORMAT = 7;
/** The cluster format from which on the state owns its values, and ids come from a seed. */
export const OWNING_FORMAT = 8;

/** The last date that JavaScript has. */
const DATE_MAX = 8.64e15;

/** A release as the ledger has it. */
export interface LoggedRelease extends Release {
  /**
   * The cluster format whose rules commands follow, if it is 6 or higher. From 6 on, members don't
   * compare the texts of errors. Earlier entries replay under the rules that they ran with.
   */
  readonly format?: number | undefined;
  /** A command that throws or refuses changes nothing. It is decided when the version begins. */
  readonly isAtomic?: true;
  /** The random key from which `at.uuid()` derives its ids, from format 8 on. It never changes. */
  readonly seed?: string | undefined;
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
  readonly keyedHash: KeyedHash;
  /** The key of the timer that runs this command, if any. */
  readonly timerKey?: string | undefined;
  /**
   * What an atomic command has asked of the timers, by key and in the order of its calls. An
   * undefined value cancels the timer. These changes take effect when the command has ended.
   */
  changedTimers?: Map<string, Scheduled | undefined> | undefined;
  /** False once the command has returned. */
  isRunning: boolean;
  /** The command fails with this error at its end, whatever it has returned or thrown. */
  mistake?: Error | undefined;
}

/** Whether the rules of format 8 hold at this occasion. */
export function hasFormat8({ agreed }: Occasion): boolean {
  return (agreed?.format ?? 0) >= OWNING_FORMAT;
}

/** Whether the command is atomic and has these rules, so that it may fail after it has returned. */
export function isStrict(occasion: Occasion): boolean {
  return occasion.agreed?.isAtomic === true && hasFormat8(occasion);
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
      strong ??= agreed === undefined ? wordsAt(index, date, nth) : (idWords(occasion) ?? next);
      return uuidOf(strong);
    },
    schedule: (key, timer) => schedule(occasion, key, timer),
    cancel: (key) => {
      checkTimerKey(occasion, key);
      return changeTimer(occasion, key, undefined);
    },
  };
}

/**
 * Carries out what an atomic command has asked of the timers. If the command isn't done, only its
 * own timer is set again, so that one refusal doesn't end a repeating timer (application-24).
 */
export function commitTimers({ changedTimers, timers, timerKey }: Occasion, isDone: boolean): void {
  if (changedTimers === undefined) return;
  for (const [key, timer] of changedTimers) {
    if (!isDone && key !== timerKey) continue;
    if (timer === undefined) timers.cancel(key);
    else timers.set(timer);
  }
}

export function upgradeContextOf(occasion: Occasion): UpgradeAt {
  const { timers, moment, date } = occasion;
  return { ...contextOf(occasion), timers: () => pendingIn(timers, moment.time, date) };
}

/** The timers as `at.schedule` would set them again at this log time and date. */
function pendingIn(timers: Timers, time: number, now: number): ReturnType<UpgradeAt["timers"]> {
  const pending = new Map<string, TimerOptions<string, number>>();
  for (const { key, dueAt, call, date } of timers.sorted(now - time)) {
    const { name: command = "", input } = decodeCall(call) ?? {};
    const when = date === undefined ? { afterMs: Math.max(0, dueAt - time) } : { date };
    pending.set(key, { ...when, command, input });
  }
  return pending;
}

/** Undefined before the cluster has a seed (application-28). */
function idWords(occasion: Occasion): Words | undefined {
  const { agreed, keyedHash, moment, indexOffset, date, nth, timerKey } = occasion;
  if (agreed?.seed === undefined) return undefined;
  // An `upgrade` and a timer at the same entry may have the same `nth`.
  const place = `${moment.index + indexOffset} ${date} ${nth} ${timerKey === undefined ? 0 : 1}`;
  return keyedWords(keyedHash, agreed.seed, place);
}

function schedule(occasion: Occasion, key: string, options: TimerOptions): void {
  const { moment, date, version, agreed } = occasion;
  checkTimerKey(occasion, key);
  if (agreed === undefined) {
    throw new Error("Timers need this release of Holdfast on all members: update the others");
  }
  checkNames(options, ["afterMs", "date", "command", "input"]);
  const { command: name, input } = options;
  const due = dateIn(options, occasion);
  const delayMs = delayOf(due === undefined ? options.afterMs : 0);
  if (!agreed.commands.has(name)) {
    throw new TypeError(`command must be one that all members have, got ${String(name)}`);
  }
  // A copy, as the timer may outlive the bytes that share its memory.
  const call = encodeCall({ name, input, date: due ?? date + delayMs, version }).slice();
  const timer = { key, dueAt: moment.time + delayMs, call, date: due };
  changeTimer(occasion, key, hasFormat8(occasion) ? comparable(timer) : timer);
}

function delayOf(afterMs: unknown): number {
  if (typeof afterMs !== "number" || !(afterMs >= 0 && afterMs <= Number.MAX_SAFE_INTEGER / 2)) {
    throw new TypeError(`afterMs must be a number of ms, 0 or more, got ${String(afterMs)}`);
  }
  // Never at the same entry, or a timer that sets itself again would never let go.
  return Math.max(1, Math.ceil(afterMs));
}

/** The date for which a timer waits, in whole ms. Undefined if it has a delay instead. */
function dateIn(options: TimerOptions, occasion: Occasion): number | undefined {
  if (!("date" in options)) return undefined;
  // At index 0, `upgrade` runs outside of the log, where no format applies.
  if (!hasFormat8(occasion) && occasion.moment.index > 0) {
    throw new Error("A timer with a date needs Holdfast 0.12 on all members: see holdfast status");
  }
  const { date, afterMs } = options;
  if (afterMs !== undefined) {
    if (date === undefined) return undefined;
    throw new TypeError("A timer has either afterMs or date, but got both");
  }
  const ms =
    typeof date === "object" && date !== null && tagOf(date) === DATE ? timeOf(date) : date;
  if (typeof ms === "number" && Math.abs(ms) <= DATE_MAX) return Math.ceil(ms);
  throw new TypeError(`date must be a Date, or a number of ms since 1970, got ${shown(date)}`);
}

/** Sets or cancels a timer. Returns whether there was one with this key. */
function changeTimer(occasion: Occasion, key: string, timer: Scheduled | undefined): boolean {
  const { timers, agreed } = occasion;
  if (agreed?.isAtomic !== true) {
    const existed = timers.cancel(key);
    if (timer !== undefined) timers.set(timer);
    return existed;
  }
  occasion.changedTimers ??= new Map();
  const changed = occasion.changedTimers;
  const existed = changed.has(key) ? changed.get(key) !== undefined : timers.has(key);
  changed.delete(key);
  changed.set(key, timer);
  return existed;
}

function checkTimerKey({ isRunning }: Occasion, key: string): void {
  if (!isRunning) throw new Error("Timers can be changed only while their command runs");
  if (typeof key === "string") return;
  throw new TypeError(`The key of a timer must be text, got ${String(key)}`);
}
