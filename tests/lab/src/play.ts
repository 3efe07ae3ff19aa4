/** Plays one scenario once, in virtual or real time. */

import { hostPump, Random, Scheduler, TraceHash, VirtualClock } from "@holdfast/virtual";
import type { ReadFacts } from "./call-port.ts";
import type { ServerFactory } from "./course-server.ts";
import { type Figures, Harness } from "./harness.ts";

import { RealClock } from "./real-clock.ts";
import type { Scenario } from "./suite.ts";

/** A scenario has about 100,000 events. One that reaches this number is in an endless loop. */
const EVENTS_MAX = 20_000_000;

/** The servers under test. */
export interface Subject {
  readonly factory: ServerFactory;
  readonly facts: ReadFacts;
}

export interface PlayOptions {
  readonly seed: number;
  /** Uses real time instead of virtual time. */
  readonly isReal: boolean;
  /** Called with each line of narration, which begins with the time. */
  readonly print?: (line: string) => void;
}

export interface Played {
  readonly figures: Figures | undefined;
  /** Why the run failed. Empty if it passed. */
  readonly failure: string;
  /** Equal for equal seeds in virtual time. */
  readonly traceHash: string;
  /** Real time that the run took, in ms. */
  readonly wallMs: number;
}

/** Never rejects: every error is returned as the failure of the scenario. */
export async function play(
  scenario: Scenario,
  subject: Subject,
  options: PlayOptions,
): Promise<Played> {
  const begunMs = performance.now();
  const scheduler = new Scheduler({ eventsMax: EVENTS_MAX });
  const trace = options.isReal ? new TraceHash() : scheduler.trace;
  const clock = options.isReal ? new RealClock() : new VirtualClock(scheduler);
  const createdMs = clock.now();
  const { print } = options;
  const run = (): Promise<Figures> =>
    Harness.run(
      {
        servers: scenario.servers,
        isReliable: scenario.isReliable,
        hasSnapshots: scenario.part === "2D",
        clock,
        random: new Random(options.seed).fork(scenario.id),
        trace,
        ...subject,
        print:
          print === undefined
            ? (): void => {}
            : (text): void => print(`${timeStamp(clock.now() - createdMs)}  ${text}`),
      },
      scenario.play,
    );
  let figures: Figures | undefined;
  let failure = "";
  try {
    figures = options.isReal ? await run() : await scheduler.run(run, hostPump);
  } catch (error) {
    failure = describe(error);
  }
  return { figures, failure, traceHash: trace.digest(), wallMs: performance.now() - begunMs };
}

function timeStamp(ms: number): string {
  return (ms / 1000).toFixed(4).padStart(9);
}

/** The message of a failed check is enough. Any other error is a bug and needs its stack. */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return "code" in error && error.code === "LAB_FAILED"
    ? error.message
    : (error.stack ?? error.message);
}
