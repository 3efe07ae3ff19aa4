/** Reads the stack dumps of Go's runtime, and keeps the frames in the student's code. */

import type { Action, Frame, Goroutine } from "../subject.ts";

/** A lock that is held, and where it was taken. */
export interface HeldLock extends Frame {
  readonly goroutine: number;
}

const MESSAGE_LENGTH_MAX = 300;

/** The first pattern that matches a goroutine's dump says what it waits for. */
const WAITS: readonly [RegExp, Goroutine["waitsFor"]][] = [
  [/^lab\/sim\.Spins/m, "loop"],
  [/^lab\/labrpc\.\(\*ClientEnd\)\.Call/m, "call"],
  [/^sync\.\(\*(RW)?Mutex\)/m, "lock"],
  [/^sync\./m, "condition"],
  [/\[chan send/, "send"],
  [/\[chan receive/, "receive"],
  [/\[select/, "select"],
];

/** Describes the end of a program, from what the runtime wrote. */
export function panicOf(text: string): Extract<Action, { kind: "panic" }> {
  const [words = "", dump = ""] = text.split(/^goroutine \d+ .*\n/m);
  const message = words.split("\n", 1)[0]?.slice(0, MESSAGE_LENGTH_MAX) || "no message";
  return { kind: "panic", message, stack: framesOf(dump) };
}

/** Lists the goroutines in the student's code, and those that have ended without unlocking. */
export function goroutinesOf(dump: string, held: readonly HeldLock[]): Goroutine[] {
  const waiting = dump
    .split("\n\n")
    .map((text) => goroutineOf(text, held))
    .filter(({ stack }) => stack.length > 0);
  const ended = held
    .filter(({ goroutine }) => !waiting.some(({ id }) => id === goroutine))
    .map(
      ({ goroutine: id, line, within }): Goroutine => ({
        id,
        waitsFor: "ended",
        isService: false,
        holds: [line],
        stack: [{ line, within }],
      }),
    );
  return [...ended, ...waiting];
}

function goroutineOf(text: string, held: readonly HeldLock[]): Goroutine {
  const id = Number(/^goroutine (\d+)/.exec(text)?.[1]);
  const holds = held.filter(({ goroutine }) => goroutine === id).map(({ line }) => line);
  // Waiting for a condition releases its lock.
  if (text.includes("sync.(*Cond).Wait")) holds.pop();
  const waitsFor = WAITS.find(([pattern]) => pattern.test(text))?.[1] ?? "sleep";
  return { id, waitsFor, isService: text.includes("\nmain.serve("), holds, stack: framesOf(text) };
}

function framesOf(dump: string): Frame[] {
  const frames = dump.matchAll(/^lab\/student[^.]*\.(.*)\(.*\)\n\tlab\/student\/(.*:\d+)/gm);
  return [...frames].map(([, name = "", line = ""]) => ({
    line,
    within: name.replace(/(\.(func|gowrap|deferwrap)?\d+)+$/, "").replace(/.*\./, ""),
  }));
}
