/** The response of `GET /machine`: the beginning of the application's state, and its timers. */

import { type ApplicationMachine, decodeCall, dueTimeOf, type Scheduled } from "@holdfast/library";
import { type Outline, outlineOf, shortText } from "./outline.ts";

export interface MachineState {
  /** The member whose copy this is, and the last entry that it has applied. */
  readonly id: number;
  readonly applied: number;
  readonly state: Outline;
  readonly timerCount: number;
  /** Those of them whose command has thrown. Members of 0.11 leave it out. */
  readonly failingCount?: number;
  /** At most 20: up to half of them are failing, and the others are due first. */
  readonly timers: readonly TimerPage[];
}

export interface TimerPage {
  readonly key: string;
  readonly leftMs: number;
  /** Absent, like `input`, if the input is too large to look at. */
  readonly command?: string;
  readonly input?: Outline;
  /** Only if its command has thrown: how often, and what the last time. */
  readonly failure?: Scheduled["failure"];
}

const STATE_BYTES_MAX = 64 << 10;
const TIMERS_MAX = 20;
/** The name of the command is encoded after its input. */
const CALL_BYTES_MAX = 8 << 10;
const INPUT_BYTES_MAX = 500;

export function machineStateOf(
  { state, timers, dateOffset }: ApplicationMachine,
  logTimeMs: number,
): Omit<MachineState, "id" | "applied"> {
  const shown = new Set<Scheduled>();
  for (const timer of timers.failing.values()) if (shown.add(timer).size >= TIMERS_MAX / 2) break;
  for (const timer of timers.soonest(TIMERS_MAX, dateOffset))
    if (shown.size < TIMERS_MAX) shown.add(timer);
  // The log gets its first date a moment after the first timer.
  const offset = dateOffset ?? Date.now() - logTimeMs;
  return {
    state: outlineOf(state, STATE_BYTES_MAX),
    timerCount: timers.size,
    failingCount: timers.failing.size,
    timers: Array.from(shown, (timer) => timerPage(timer, dueTimeOf(timer, offset) - logTimeMs)),
  };
}

function timerPage({ key, call: bytes, failure }: Scheduled, leftMs: number): TimerPage {
  const timer = {
    key: shortText(key),
    leftMs: Math.max(0, Math.round(leftMs)),
    ...(failure && { failure }),
  };
  const call = bytes.length > CALL_BYTES_MAX ? undefined : decodeCall(bytes);
  if (call === undefined) return timer;
  return { ...timer, command: call.name, input: outlineOf(call.input, INPUT_BYTES_MAX) };
}
