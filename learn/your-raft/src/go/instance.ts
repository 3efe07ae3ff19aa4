/**
 * A Go program as a WebAssembly instance whose clock, timers and randomness are ours.
 *
 * The toolchain's own `wasm_exec.js`, the glue, is loaded with a private global object, so the
 * program has no files and no network. Starting an instance is slow. So its state is copied right
 * after the start, and each further life of a server begins by restoring that copy.
 */

import { Random } from "@holdfast/virtual";
import { NoVerdict } from "../no-verdict.ts";
import type { Program } from "./build.ts";

const MIB = 2 ** 20;
const PAGE_BYTES = 2 ** 16;
const EMPTY_PAGE = Buffer.alloc(PAGE_BYTES);
const MEMORY_BYTES_MAX = 512 * MIB;
/** Memory never shrinks, so a larger instance is replaced instead of restored. */
const REUSED_BYTES_MAX = 96 * MIB;
/** Real timers are late, and `time.Since(start) > timeout` relies on that. */
const TIMER_LATENESS_MS = 0.015_629;
const EPOCH_SECONDS = 1_700_000_000;

/** The variables that a program can read by name. */
export type Environment = Readonly<Record<string, string | undefined>>;

type Imports = Record<string, (stackPointer: number) => void>;

/** The glue's tables of the JavaScript values and timers that the program refers to. */
interface Tables {
  _values: unknown[];
  _goRefCounts: number[];
  _ids: Map<unknown, number>;
  _idPool: number[];
  _scheduledTimeouts: Map<number, Timer>;
}

/** The class `Go` of the glue. */
interface Glue extends Tables {
  importObject: { go: Imports } | { gojs: Imports };
  env: Record<string, string>;
  mem: DataView;
  exited: boolean;
  exit(): void;
  run(instance: WebAssembly.Instance): Promise<void>;
}

interface Timer {
  readonly atMs: number;
  readonly fire: () => void;
}

/** Each call into the program returns when all its goroutines wait. */
export class Instance {
  /** The program's monotonic clock. */
  nowMs = 0;
  /** Gets each write to the standard streams. */
  onWrite: (text: string) => void;
  #random: Random;
  #wallOffsetNs: number;
  readonly #global: { Go?: new () => Glue; fs?: object; step?: (input: string) => void } = {};
  readonly #go: Glue;
  readonly #restore: (() => void) | undefined;

  /** Runs the program until it waits for inputs. The `id` seeds its `init` functions. */
  constructor(
    program: Program,
    id: number,
    onWrite: (text: string) => void,
    environment: Environment,
  ) {
    Object.assign(this.#global, { environment });
    this.onWrite = onWrite;
    this.#random = new Random(id);
    this.#wallOffsetNs = this.#random.below(1e9);
    this.#go = this.#loadGlue(program.glue);
    const { importObject } = this.#go;
    Object.assign("gojs" in importObject ? importObject.gojs : importObject.go, this.#clocks(), {
      "runtime.resetMemoryDataView": () => this.#onGrowth(memory),
    });
    const instance = new WebAssembly.Instance(program.module, importObject);
    const memory = instance.exports["mem"] as WebAssembly.Memory;
    // The start is synchronous. If it fails, `isRunning` shows that before the promise does.
    this.#go.run(instance).catch(() => undefined);
    this.#restore = this.isRunning ? this.#copyState(instance, memory) : undefined;
  }

  get isRunning(): boolean {
    return this.#global.step !== undefined && !this.#go.exited;
  }

  get memoryBytes(): number {
    return this.#go.mem.byteLength;
  }

  /** The timer that is due first. */
  get timer(): Timer | undefined {
    let first: Timer | undefined;
    for (const timer of this.#go._scheduledTimeouts.values()) {
      if (first === undefined || timer.atMs < first.atMs) first = timer;
    }
    return first;
  }

  send(input: string): void {
    this.#global.step?.(input);
  }

  /** Seeds `crypto/rand`, and the wall clock, from which programs take seeds. */
  seed(seed: number): void {
    this.#random = new Random(seed);
    this.#wallOffsetNs = this.#random.below(1e9);
  }

  /** Goes back to the moment after the start. Returns false if a new instance is needed. */
  rewind(): boolean {
    if (this.#restore === undefined || this.memoryBytes > REUSED_BYTES_MAX) return false;
    this.#restore();
    this.nowMs = 0;
    return true;
  }

  #loadGlue(glue: string): Glue {
    const decoder = new TextDecoder();
    const fs = {
      writeSync: (_: number, bytes: Uint8Array): number => {
        this.onWrite(decoder.decode(bytes));
        return bytes.length;
      },
    };
    const scope = {
      crypto: {
        getRandomValues: (bytes: Uint8Array) => bytes.set(this.#random.bytes(bytes.length)),
      },
      performance: { now: () => 0 },
      // The glue keeps the result in `_scheduledTimeouts` until the timer is cleared.
      setTimeout: (fire: () => void, ms: number): Timer => ({
        atMs: this.nowMs + ms + TIMER_LATENESS_MS,
        fire,
      }),
      clearTimeout: () => undefined,
    };
    Object.assign(this.#global, scope, {
      Object,
      Array,
      Uint8Array,
      TextEncoder,
      TextDecoder,
      Date: UtcDate,
    });
    new Function("globalThis", "fs", ...Object.keys(scope), glue)(
      this.#global,
      fs,
      ...Object.values(scope),
    );
    if (this.#global.Go === undefined)
      throw new NoVerdict("Your wasm_exec.js is damaged. Install Go again");
    Object.assign(this.#global.fs ?? {}, fs);
    const go = new this.#global.Go();
    go.env = { GODEBUG: "randseednop=0" };
    go.exit = () => go._scheduledTimeouts.clear();
    return go;
  }

  /** The glue's own clocks lack nanoseconds. Results go on Go's stack, after the return address. */
  #clocks(): Imports {
    const put = (at: number, value: number): void => {
      this.#go.mem.setUint32(at, value % 2 ** 32, true);
      this.#go.mem.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
    };
    return {
      // The runtime refuses a clock that starts at 0.
      "runtime.nanotime1": (stack) => put(stack + 8, 1e9 + Math.round(this.nowMs * 1e6)),
      "runtime.walltime": (stack) => {
        const ns = this.#wallOffsetNs + Math.round(this.nowMs * 1e6);
        put(stack + 8, EPOCH_SECONDS + Math.floor(ns / 1e9));
        this.#go.mem.setInt32(stack + 16, ns % 1e9, true);
      },
    };
  }

  #onGrowth(memory: WebAssembly.Memory): void {
    this.#go.mem = new DataView(memory.buffer);
    if (this.memoryBytes <= MEMORY_BYTES_MAX) return;
    throw new NoVerdict(
      `A server needs more than ${MEMORY_BYTES_MAX / MIB} MiB of memory. Look for a loop that keeps appending or starting goroutines`,
    );
  }

  /** Returns a function that restores the current state. */
  #copyState(instance: WebAssembly.Instance, memory: WebAssembly.Memory): () => void {
    const pages = pagesOf(memory).map((page) =>
      page.equals(EMPTY_PAGE) ? EMPTY_PAGE : Buffer.from(page),
    );
    const tables = copyTables(this.#go);
    const globals = Object.values(instance.exports)
      .filter((item) => item instanceof WebAssembly.Global)
      .map((global) => ({ global, value: global.value }));
    let pagesAtBirth = pages.length;
    return () => {
      const current = pagesOf(memory);
      // Since 1.21, Go grows the memory again in each life, but uses the same addresses as before.
      const unused = "gojs" in this.#go.importObject ? pagesAtBirth - pages.length : 0;
      pagesAtBirth = current.length;
      for (const [k, page] of current.slice(0, current.length - unused).entries()) {
        // Most pages are never touched, and reading those is much faster than writing them.
        const saved = pages[k] ?? EMPTY_PAGE;
        if (saved !== EMPTY_PAGE || !page.equals(saved)) page.set(saved);
      }
      for (const { global, value } of globals) global.value = value;
      Object.assign(this.#go, copyTables(tables), {
        _inst: instance,
        _pendingEvent: null,
        exited: false,
      });
    };
  }
}

/** Go only asks `Date` for the time zone. */
class UtcDate {
  getTimezoneOffset(): number {
    return 0;
  }
}

function copyTables(from: Tables): Tables {
  return {
    _values: [...from._values],
    _goRefCounts: [...from._goRefCounts],
    _ids: new Map(from._ids),
    _idPool: [...from._idPool],
    _scheduledTimeouts: new Map(from._scheduledTimeouts),
  };
}

function pagesOf({ buffer }: WebAssembly.Memory): Buffer[] {
  const length = buffer.byteLength / PAGE_BYTES;
  return Array.from({ length }, (_, k) => Buffer.from(buffer, k * PAGE_BYTES, PAGE_BYTES));
}
