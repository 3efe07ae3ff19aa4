/**
 * The lifecycle of a disk operation: it starts, may fail, takes its time, and ends, unless the
 * process dies.
 */

import { type Clock, DiskError, type DiskErrorCode } from "@holdfast/replica";
import type { Process } from "../time/process.ts";
import type { DiskFaults } from "./faults.ts";
import type { DiskHooks, DiskOperation } from "./operation.ts";

/** Made once: capturing a stack takes longer than the rest of a simulated crash. */
const CRASHED = new DiskError("closed", "The disk has crashed");

export interface DiskCallsOptions {
  readonly random: () => number;
  readonly clock?: Clock | undefined;
  readonly syncMs?: (() => number) | undefined;
  readonly process?: Process | undefined;
}

type Reject = (error: DiskError) => void;

/**
 * The calls of one process to its disk. After a crash, or when the process is dead, nothing takes
 * effect any more. Pending calls then reject with `closed` if the disk has no process; otherwise
 * they never settle.
 */
export class DiskCalls {
  /** Operations started, syncs that succeeded, and operations that failed because of a fault. */
  operations = 0;
  syncs = 0;
  failures = 0;
  /** @internal The files that couldn't be opened or read, and haven't been read since. */
  readonly failedFiles: Set<string> = new Set();
  readonly #options: DiskCallsOptions;
  readonly #faults: DiskFaults;
  readonly #hooks: DiskHooks;
  readonly #process: Process | undefined;
  #isStopped = false;

  constructor(options: DiskCallsOptions, faults: DiskFaults, hooks: DiskHooks) {
    this.#options = options;
    this.#faults = faults;
    this.#hooks = hooks;
    this.#process = options.process;
  }

  get isAlive(): boolean {
    return !this.#isStopped && (this.#process === undefined || this.#process.isAlive);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Counts an operation and calls the hook. Returns the code with which the operation must fail,
   * if any.
   */
  start(operation: DiskOperation, name: string): DiskErrorCode | undefined {
    this.operations += 1;
    const code = this.#hooks.before?.(this.operations, operation, name);
    const failure = this.#counted(code ?? this.#faults.nextFailure(operation));
    if (operation === "read") this.failedFiles.delete(name);
    if (failure && (operation === "read" || operation === "open")) this.failedFiles.add(name);
    return failure;
  }

  /** Called after the operation has taken effect. */
  completed(operation: DiskOperation, name: string): void {
    this.#hooks.after?.(operation, name);
  }

  /**
   * True if the process is dead, so the call must do nothing. Throws `closed` if only the disk
   * has crashed.
   */
  isProcessDead(): boolean {
    if (this.isAlive) return false;
    if (this.#process !== undefined) return true;
    throw CRASHED;
  }

  /** The operation takes effect or fails at once. The caller learns the result after `otherMs`. */
  run<T>(operation: DiskOperation, name: string, effect: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const code = this.isAlive ? this.start(operation, name) : undefined;
      if (!this.isAlive) {
        this.#rejectCrashed(reject);
        return;
      }
      const settle = (): void => {
        if (outcome.error === undefined) resolve(outcome.value as T);
        else reject(outcome.error);
      };
      const outcome = code === undefined ? this.#attempt(effect) : failed(operation, name, code);
      if (code === undefined) this.completed(operation, name);
      const { clock } = this.#options;
      const { otherMs } = this.#faults;
      if (clock === undefined || otherMs === 0) this.#deliver(settle, reject);
      else clock.setTimer(otherMs, () => this.#deliver(settle, reject));
    });
  }

  /**
   * `begin` captures what the sync covers. `end` makes it durable, or fails. The disk can crash at
   * any time between them.
   */
  sync<P>(
    operation: DiskOperation,
    name: string,
    begin: () => P,
    end: (point: P, code: DiskErrorCode | undefined) => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const begun = this.isAlive ? this.start(operation, name) : undefined;
      if (!this.isAlive) {
        this.#rejectCrashed(reject);
        return;
      }
      const point = begin();
      const finish = (): void => {
        const code = begun ?? this.#counted(this.#faults.syncFailure());
        if (this.isAlive) {
          end(point, code);
          if (code === undefined) this.#synced(operation, name);
        }
        if (code === undefined) this.#deliver(resolve, reject);
        else this.#deliver(() => reject(injected(operation, name, code)), reject);
      };
      if (this.#faults.isHung) this.#faults.whenNotHung(() => this.#afterSyncTime(finish));
      else this.#afterSyncTime(finish);
    });
  }

  #synced(operation: DiskOperation, name: string): void {
    this.syncs += 1;
    this.completed(operation, name);
  }

  /** Rejects a call to a closed file. */
  rejectClosed(file: string): Promise<never> {
    return new Promise((_resolve, reject) => {
      this.#deliver(() => reject(new DiskError("closed", `File ${file} is closed`)), reject);
    });
  }

  #counted(code: DiskErrorCode | undefined): DiskErrorCode | undefined {
    if (code !== undefined) this.failures += 1;
    return code;
  }

  #attempt<T>(effect: () => T): Outcome<T> {
    try {
      return { value: effect(), error: undefined };
    } catch (error) {
      if (error instanceof DiskError) return { value: undefined, error };
      throw error;
    }
  }

  #afterSyncTime(finish: () => void): void {
    const { clock } = this.#options;
    const ms = this.#syncMs();
    if (clock === undefined || ms === undefined) {
      void Promise.resolve().then(() => this.#faults.whenNotHung(finish));
    } else {
      clock.setTimer(
        ms,
        this.#faults.orWhenHealed(() => this.#faults.whenNotHung(finish)),
      );
    }
  }

  /** `undefined` if syncs take no time. */
  #syncMs(): number | undefined {
    const { syncMs, random } = this.#options;
    if (syncMs !== undefined) return syncMs();
    const { currentSyncMs, syncJitterMs } = this.#faults;
    if (syncJitterMs > 0) return currentSyncMs + random() * syncJitterMs;
    return currentSyncMs > 0 ? currentSyncMs : undefined;
  }

  /** Settles the caller's promise, unless the process or the disk is dead. */
  #deliver(settle: () => void, reject: Reject): void {
    if (!this.isAlive) this.#rejectCrashed(reject);
    else if (this.#process === undefined) settle();
    else this.#process.deliver("io", settle);
  }

  /** A dead process gets no answer. */
  #rejectCrashed(reject: Reject): void {
    if (this.#process === undefined) reject(CRASHED);
  }
}

interface Outcome<T> {
  readonly value: T | undefined;
  readonly error: DiskError | undefined;
}

function failed(operation: DiskOperation, name: string, code: DiskErrorCode): Outcome<never> {
  return { value: undefined, error: injected(operation, name, code) };
}

/** The error of an operation that a fault or a hook made fail. */
export function injected(operation: DiskOperation, name: string, code: DiskErrorCode): DiskError {
  return new DiskError(code, `Injected ${code} failure of ${operation} ${name}`);
}
