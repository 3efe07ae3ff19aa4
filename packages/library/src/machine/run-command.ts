/** Runs one command. Whatever it does, that ends in an answer (application-1). */

import { isRefused } from "../errors.ts";
import { atOnce } from "../steps.ts";
import { ValueError } from "../values/value-errors.ts";
import { treeOf } from "../values/value-tree.ts";
import { withAmbient } from "./ambient.ts";
import {
  encodeFailure,
  encodeRefusal,
  encodeResult,
  encodeUnusable,
  RESULT_BYTES_MAX,
} from "./answer-bytes.ts";
import type { Heap } from "./atomic/journal.ts";
import { UndoJournal } from "./atomic/undo-journal.ts";
import type { BuiltIns } from "./built-ins.ts";
import { decodeCall } from "./call-bytes.ts";
import { commitTimers, contextOf, hasFormat8, isStrict, type Occasion } from "./command-context.ts";
import type { GuardedState } from "./guarded-state.ts";
import { isPromise } from "./is-promise.ts";

/**
 * Members compare the bytes in `compared`. An error may contain the name of a class, which each
 * build of a program minifies differently. So such an answer has none, and members compare only
 * that there was an error (application-10).
 */
export type Outcome =
  | {
      readonly kind: "done" | "refused";
      readonly answer: Uint8Array;
      readonly compared: Uint8Array | undefined;
    }
  | {
      readonly kind: "failed";
      readonly answer: Uint8Array;
      readonly thrown: unknown;
      /** The command has returned, but has left a value that can't be stored or sent. */
      readonly isOfValue: boolean;
    };

/** A command with all that it needs. */
export interface Run {
  readonly name: string;
  readonly command: (...all: unknown[]) => unknown;
  /** The command may change it. If the command has to start again, it gets another one. */
  input: unknown;
  /** The bytes of the call, which have that input. */
  readonly bytes: Uint8Array;
  readonly state: GuardedState;
  readonly at: Occasion;
  readonly builtIns: BuiltIns;
  readonly heap: Heap | undefined;
  /** `runCommand` sets it to the size of the command's journal. */
  journalSize: number;
}

const POLLUTED =
  "It wrote to Object.prototype or another built-in: keep names from inputs in a Map";

/** In an atomic version, a command that throws or refuses is undone (application-24). */
export function runCommand(run: Run): Outcome {
  const { state, at } = run;
  const isAtomic = at.agreed?.isAtomic === true && state.version.isPlain;
  // The journal of format 8 copes with what a query has frozen.
  if (state.needsThaw && !(isAtomic && isStrict(at))) state.thaw();
  const outcome = isAtomic
    ? (withJournal(run, run.heap) ?? withoutJournal(run))
    : outcomeOf(run, () => call(run, state.value));
  // From format 8 on, the timer that has run a failed command stays as it was (application-32).
  if (outcome.kind !== "failed" || !isStrict(at)) commitTimers(at, outcome.kind === "done");
  return outcome;
}

/** Undefined if the journal would have exhausted the heap. The command is undone then. */
function withJournal(run: Run, heap: Heap | undefined): Outcome | undefined {
  const first = attempt(run, heap, true);
  if (first !== "frozen") return first;
  startAgain(run);
  run.state.thaw();
  return attempt(run, heap, false) as Outcome | undefined;
}

function startAgain(run: Run): void {
  run.input = decodeCall(run.bytes)?.input;
  Object.assign(run.at, { isRunning: true, changedTimers: undefined, mistake: undefined });
}

function attempt(
  run: Run,
  heap: Heap | undefined,
  mayStop: boolean,
): Outcome | "frozen" | undefined {
  const { state, at } = run;
  const journal = new UndoJournal(state, isStrict(at), heap);
  journal.mayStop = mayStop;
  const outcome = outcomeOf(run, () => journal.run(state.value, (face) => call(run, face)));
  journal.end(outcome.kind === "done" && !journal.isAbandoned);
  run.journalSize = journal.size;
  if (journal.hasMetFrozen) return "frozen";
  if (journal.needsThaw && !journal.isAbandoned) state.thaw();
  return journal.isAbandoned ? undefined : outcome;
}

/**
 * Runs the command again, with the bytes of the state as the way back (application-27). Each member
 * decides that by its own heap, so the command must end as it would have with the journal. Decoding
 * the new state does what the journal does at its end: it copies, thaws and checks all values.
 */
function withoutJournal(run: Run): Outcome {
  const { state, at } = run;
  startAgain(run);
  const before = chunksOf(state);
  // Only a value from before format 8 can be in the way. The journal is then the only way back.
  if (before instanceof ValueError) return withJournal(run, undefined) as Outcome;
  // Without the journal, the command couldn't change what an earlier call has frozen.
  atOnce(state.load(before));
  let after = before as Uint8Array[] | ValueError;
  const outcome = outcomeOf(run, () => {
    const result = call(run, state.value);
    after = chunksOf(state);
    if (after instanceof ValueError && isStrict(at)) throw after;
    return result;
  });
  const kept = outcome.kind === "done" ? after : before;
  if (kept instanceof ValueError) state.noteFlaw(() => kept);
  else atOnce(state.load(kept));
  return outcome;
}

function chunksOf(state: GuardedState): Uint8Array[] | ValueError {
  return atOnce(state.chunks(Number.POSITIVE_INFINITY)) as Uint8Array[] | ValueError;
}

function call({ command, input, at }: Run, state: object): unknown {
  const result = withAmbient(at, () => command(state, input, contextOf(at)));
  at.isRunning = false;
  return result;
}

function outcomeOf({ name, at, builtIns }: Run, run: () => unknown): Outcome {
  let hasReturned = false;
  try {
    let result: unknown;
    builtIns.note();
    try {
      result = run();
    } finally {
      hasReturned = !at.isRunning;
      end(at, builtIns);
    }
    if (isPromise(result)) throw new TypeError("It returned a promise: wait before you call it");
    return done(result, at);
  } catch (thrown) {
    const isOfValue = hasReturned && thrown instanceof ValueError;
    return (
      refused(thrown, at) ?? {
        kind: "failed",
        answer: encodeFailure(name, thrown),
        thrown,
        isOfValue,
      }
    );
  }
}

function end(at: Occasion, builtIns: BuiltIns): void {
  at.isRunning = false;
  if (builtIns.restore()) throw new TypeError(POLLUTED);
  if (at.mistake !== undefined) throw at.mistake;
}

/** Throws `ValueError` if a result that can't be returned fails the command (application-5). */
function done(result: unknown, at: Occasion): Outcome {
  try {
    const answer = encodeResult(result);
    const compared = hasFormat8(at) ? treeOf(answer, RESULT_BYTES_MAX) : answer;
    return { kind: "done", answer, compared };
  } catch (error) {
    if (!(error instanceof ValueError) || (isStrict(at) && at.timerKey === undefined)) throw error;
    return withError("done", encodeUnusable(error), at);
  }
}

function refused(thrown: unknown, at: Occasion): Outcome | undefined {
  try {
    return isRefused(thrown) ? withError("refused", encodeRefusal(thrown), at) : undefined;
  } catch {
    // A getter of it has thrown.
    return undefined;
  }
}

/** Before format 6, members have compared the texts of errors too. */
function withError(kind: "done" | "refused", answer: Uint8Array, { agreed }: Occasion): Outcome {
  return { kind, answer, compared: agreed?.format === undefined ? answer : undefined };
}
