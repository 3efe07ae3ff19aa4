/** The response of `GET /machine`: the beginning of the application's state, and its timers. */

import { type ApplicationMachine, decodeCall, type Scheduled } from "@holdfast/library";
import { type Outline, outlineOf, shortText } from "./outline.ts";

export interface MachineState {
  /** The member whose copy this is, and the last entry that it has applied. */
  readonly id: number;
  readonly applied: number;
  readonly state: Outline;
  readonly timerCount: number;
  /** At most 20, those that are due first. */
  readonly timers: readonly TimerPage[];
}

export interface TimerPage {
  readonly key: string;
  readonly leftMs: number;
  /** Absent, like `input`, if the input is too large to look at. */
  readonly command?: string;
  readonly input?: Outline;
}

const STATE_BYTES_MAX = 64 << 10;
const TIMERS_MAX = 20;
/** The name of the command is encoded after its input. */
const CALL_BYTES_MAX = 8 << 10;
const INPUT_BYTES_MAX = 500;

export function machineStateOf(
  { state, timers }: ApplicationMachine,
  logTimeMs: number,
): Omit<MachineState, "id" | "applied"> {
  return {
    state: outlineOf(state, STATE_BYTES_MAX),
    timerCount: timers.size,
    timers: timers.soonest(TIMERS_MAX).map((timer) => timerPage(timer, logTimeMs)),
  };
}

function timerPage({ key, dueAt, call: bytes }: Scheduled, logTimeMs: number): TimerPage {
  const timer = { key: shortText(key), leftMs: Math.max(0, Math.round(dueAt - logTimeMs)) };
  const call = bytes.length > CALL_BYTES_MAX ? undefined : decodeCall(bytes);
  if (call === undefined) return timer;
  return { ...timer, command: call.name, input: outlineOf(call.input, INPUT_BYTES_MAX) };
}
