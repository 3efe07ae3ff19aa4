/** A compiled solution as a subject: translates between the lock-step interface and `go/server`. */

import assert from "node:assert/strict";
import { Random } from "@holdfast/virtual";
import { NoVerdict } from "../no-verdict.ts";
import type { Body, Disk, Goroutine, Input, Make, Output, Server, Subject } from "../subject.ts";
import type { Program } from "./build.ts";
import { type Environment, Instance } from "./instance.ts";
import { goroutinesOf, type HeldLock, panicOf } from "./stacks.ts";

/** Begins each write that is an output instead of a print. `go/sim/output.go` has it, too. */
const MARKER = "\0your-raft\0";
const PRINTS_MAX = 500_000;
const PRINTED_LENGTH_MAX = 64 * 2 ** 20;
const OUTPUTS_PER_STEP_MAX = 100_000;
/** Garbage is collected when the memory has grown beyond this size. Few lives get that far. */
const COLLECTED_BYTES_MIN = 128 * 2 ** 20;

/** The gob of each message. The world only sees its JSON. */
const wires = new WeakMap<Body, string>();

/** How a program is hosted. */
export interface HostOptions {
  /** Gives every life a new instance instead of a restored one, which is slower. */
  readonly isFresh?: boolean;
  readonly onStep?: () => void;
  /** By default, the program finds no variable. */
  readonly environment?: Environment;
}

/** Its servers throw {@link NoVerdict} if they exceed a limit. */
export function goSubject(program: Program, options: HostOptions = {}): Subject {
  const used: Instance[] = [];
  return {
    traits: program.edition,
    places: program.places,
    spawn(id) {
      const server = new GoServer(program, id, used[id], options);
      if (!options.isFresh) used[id] = server.instance;
      return server;
    },
  };
}

class GoServer implements Server {
  readonly instance: Instance;
  readonly #program: Program;
  readonly #id: number;
  readonly #onStep: (() => void) | undefined;
  #isDetailed = false;
  #outputs: Output[] = [];
  #answer: unknown;
  /** The last print, or everything since the runtime began to report a panic. */
  #lastWords = "";
  #isPanicking = false;
  #prints = 0;
  #printedLength = 0;
  #collectedAtBytes = COLLECTED_BYTES_MIN;

  constructor(
    program: Program,
    id: number,
    used: Instance | undefined,
    { onStep, environment = {} }: HostOptions,
  ) {
    this.#onStep = onStep;
    const onWrite = (text: string): void =>
      text.startsWith(MARKER) ? this.#onOutput(text.slice(MARKER.length)) : this.#onPrint(text);
    this.instance = used?.rewind() ? used : new Instance(program, id, onWrite, environment);
    this.instance.onWrite = onWrite;
    this.#program = program;
    this.#id = id;
    if (!this.instance.isRunning) throw new NoVerdict(this.#failedStartText());
  }

  get wakeAtMs(): number {
    return this.instance.timer?.atMs ?? Number.POSITIVE_INFINITY;
  }

  step(nowMs: number, input: Input): Output[] {
    this.#onStep?.();
    const { instance } = this;
    instance.nowMs = Math.max(instance.nowMs, nowMs);
    try {
      this.#deliver(input);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new NoVerdict(
        "A server overflows its stack. Look for a function that calls itself endlessly",
        { cause: error },
      );
    }
    if (instance.memoryBytes > this.#collectedAtBytes) {
      this.#send("collect");
      this.#collectedAtBytes = instance.memoryBytes;
    }
    if (!instance.isRunning) this.#outputs.push(panicOf(this.#lastWords));
    this.#isPanicking = false;
    return this.#outputs.splice(0);
  }

  disk(): Disk {
    this.#send("disk");
    const { state, snapshot } = this.#answer as Record<keyof Disk, string | null>;
    // Solutions tell nil from an empty slice, so the encoding has to, as well.
    return { state: JSON.stringify(state), snapshot: JSON.stringify(snapshot) };
  }

  waiting(): Goroutine[] {
    if (!this.instance.isRunning) return [];
    this.#send("stacks");
    const { dump, held } = this.#answer as { dump: string; held: HeldLock[] };
    return goroutinesOf(dump, held);
  }

  #failedStartText(): string {
    if (!this.#isPanicking) {
      return "The program waits or exits before Make is called. If any code sleeps or waits that early, move it into Make";
    }
    const { message, stack } = panicOf(this.#lastWords);
    return stack[0] === undefined
      ? `The simulator can't start your program (${message}). Check that Make and ApplyMsg are as in the lab's skeleton, and please report this if they are`
      : `Your program stops at ${stack[0].line} before Make is called (${message}). Its init functions can't wait, read files or use the network here`;
  }

  #deliver(input: Input): void {
    switch (input.kind) {
      case "make":
        this.#make(input);
        break;
      case "wake":
        this.instance.timer?.fire();
        break;
      case "start":
        this.#send("start", input.command);
        break;
      case "request":
        this.#send("request", input.method, input.id, input.body);
        break;
      case "return":
        this.#send("return", "", input.id, input.body);
        break;
      case "calm":
        this.#send("calm");
    }
  }

  #make(input: Make): void {
    const { edition, placeNames } = this.#program;
    const pauses = input.pauses.map((pause) => ({
      salt: new Random(placeNames[pause.place] ?? "").word(),
      ...pause,
    }));
    const { state = "null", snapshot = "null" } = input.disk ?? {};
    const disk = { state: JSON.parse(state), snapshot: JSON.parse(snapshot) };
    this.#isDetailed = input.isDetailed;
    this.instance.seed(input.seed);
    this.#send("make", JSON.stringify({ ...input, ...edition, me: this.#id, pauses, disk }));
  }

  #send(kind: string, text = "", id = 0, body?: Body): void {
    const wire = body === undefined ? "" : wires.get(body);
    assert(wire !== undefined, "go-server: a body that no server has sent");
    if (this.instance.isRunning) this.instance.send(`${kind} ${id} ${wire} ${text}`);
  }

  #onOutput(json: string): void {
    const { wire, ...output } = JSON.parse(json);
    if (wire !== undefined) {
      // The arguments of a call needn't be a struct.
      if (output.body?.constructor !== Object) output.body = { value: output.body };
      wires.set(output.body, wire);
    }
    if (output.kind === "answer") this.#answer = output;
    else if (this.#outputs.push(output) > OUTPUTS_PER_STEP_MAX) {
      throw new NoVerdict("A server sends or applies endlessly. Look for a loop that never waits");
    }
  }

  #onPrint(text: string): void {
    const previous = this.#lastWords;
    this.#lastWords = this.#isPanicking ? previous + text : text;
    this.#isPanicking ||= text === "panic: " || text === "fatal error: ";
    this.#printedLength += text.length;
    if (++this.#prints > PRINTS_MAX || this.#printedLength > PRINTED_LENGTH_MAX) {
      const sample = JSON.stringify(text.trim().slice(0, 80));
      throw new NoVerdict(`A server prints endlessly. Look for the loop that prints ${sample}`);
    }
    if (!this.#isDetailed || this.#isPanicking) return;
    const last = this.#outputs.at(-1);
    if (last?.kind === "print" && !previous.endsWith("\n")) last.text += text;
    else this.#outputs.push({ kind: "print", text });
  }
}
