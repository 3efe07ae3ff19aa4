/**
 * The store of a cluster in virtual time, and clients that reach it over a network with delays and
 * breaks. Log time runs as in the core (log-time-2, log-time-3).
 */

import {
  type Command,
  type CommandResponse,
  encodeCommand,
  StoreMachine,
  storeErrorText,
  type WatchRequest,
} from "@holdfast/kv";
import type { Clock, Signal, Timer } from "@holdfast/replica";
import { FORMATS } from "@holdfast/replica";
import type { Process, Scheduler } from "@holdfast/virtual";
import { NotDone, Refused, Unknown } from "../src/errors.ts";
import type { RangeAnswer, StoreEvents, StorePort } from "../src/store-port.ts";
import type { CallOptions } from "../src/waiting/deadline.ts";

export class SimulatedStore {
  readonly machine: StoreMachine;
  commands = 0;
  readonly #scheduler: Scheduler;
  readonly #waiting: (() => void)[] = [];
  #logTime = 0;
  #seenAt = 0;
  #isLed = true;
  #timer: Timer | undefined;

  constructor(scheduler: Scheduler, machine = new StoreMachine({ pause: async () => {} })) {
    this.#scheduler = scheduler;
    this.machine = machine;
  }

  /** While there is no leader, log time stands still and requests wait. */
  set isLed(isLed: boolean) {
    this.#advance();
    this.#isLed = isLed;
    this.#expire();
    if (isLed) for (const go of this.#waiting.splice(0)) go();
  }

  async apply(command: Command): Promise<CommandResponse> {
    await this.led();
    this.#advance();
    this.commands++;
    const at = { time: Math.floor(this.#logTime) };
    const response = await this.machine.apply(encodeCommand(command), at);
    this.#expire();
    return response;
  }

  async led(): Promise<void> {
    while (!this.#isLed) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  #advance(): void {
    const { now } = this.#scheduler;
    if (this.#isLed) this.#logTime += now - this.#seenAt;
    this.#seenAt = now;
  }

  /** Ends leases as early as a leader may. */
  #expire(): void {
    this.#timer?.cancel();
    if (!this.#isLed) return;
    this.#advance();
    const time = Math.floor(this.#logTime);
    const restMs = this.machine.deadline - time;
    if (restMs <= 0) void this.machine.expire({ time });
    this.#timer = this.#scheduler.after(Math.max(1, restMs), () => this.#expire());
  }
}

export interface Link {
  /** Until then no message arrives, in true time. */
  cutUntil: number;
}

/** The port of one process. */
export class SimulatedPort implements StorePort {
  readonly link: Link = { cutUntil: 0 };
  ranges = 0;
  readonly #store: SimulatedStore;
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  readonly #clock: Clock;

  constructor(store: SimulatedStore, scheduler: Scheduler, process: Process, clock: Clock) {
    this.#store = store;
    this.#scheduler = scheduler;
    this.#process = process;
    this.#clock = clock;
  }

  async execute(command: Command, options: CallOptions = {}): Promise<CommandResponse> {
    return this.#call(
      () => this.#store.apply(command),
      options,
      (message, outcome) => new Unknown(message, { outcome: () => outcome }),
    );
  }

  async range(
    request: Parameters<StorePort["range"]>[0],
    options: CallOptions = {},
  ): Promise<RangeAnswer> {
    this.ranges++;
    const read = async (): Promise<RangeAnswer> => {
      await this.#store.led();
      const { store } = this.#store.machine;
      const response = store.range(request);
      if ("kind" in response) throw new Refused(storeErrorText(response.error));
      return { ...response, revision: store.revision, format: FORMATS.newest };
    };
    return this.#call(read, options, (message) => new NotDone("timeout", message));
  }

  async *watch(request: WatchRequest, signal: Signal): AsyncGenerator<StoreEvents, void> {
    let startRevision = request.startRevision ?? 0;
    while (!signal.aborted) {
      const from = startRevision;
      const read = () => this.#nextEvents({ ...request, startRevision: from });
      const options = { signal, timeoutMs: Number.POSITIVE_INFINITY };
      const events = await this.#call(read, options, (text) => new NotDone("aborted", text)).catch(
        (error: unknown) => {
          if (signal.aborted) return undefined;
          throw error;
        },
      );
      if (events === undefined) return;
      startRevision = events.revision + 1;
      yield events;
    }
  }

  /** Undefined if the history was compacted. */
  async #nextEvents(request: WatchRequest): Promise<StoreEvents | undefined> {
    let changed = (): void => {};
    const watch = this.#store.machine.store.watch(request, () => changed());
    for (;;) {
      const wait = new Promise<void>((resolve) => {
        changed = resolve;
      });
      const batch = watch.read();
      if ("kind" in batch) return undefined;
      if (batch.events.length > 0) {
        watch.close();
        return batch;
      }
      await wait;
    }
  }

  /** Runs `run` once at the store, whatever happens to the caller meanwhile. */
  #call<T>(
    run: () => Promise<T>,
    { signal, timeoutMs = 5000 }: CallOptions,
    failure: (message: string, outcome: Promise<T>) => Error,
  ): Promise<T> {
    let arrived: (value: T) => void = () => {};
    const outcome = new Promise<T>((resolve) => {
      arrived = resolve;
    });
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        signal?.removeEventListener("abort", abort);
      };
      const fail = (message: string) => () => {
        end();
        reject(failure(message, outcome));
      };
      const abort = fail("aborted");
      const timer = this.#clock.setTimer(timeoutMs, fail("timeout"));
      signal?.addEventListener("abort", abort);
      if (signal?.aborted === true) {
        end();
        return reject(new NotDone("aborted", "Aborted before it began"));
      }
      void outcome.then(resolve);
      const answer = (settle: () => void): void => {
        this.#travel(() => {
          this.#process.deliver("io", () => {
            end();
            settle();
          });
        });
      };
      this.#travel(() => {
        run().then(
          (value) => answer(() => arrived(value)),
          (error: unknown) => answer(() => reject(error)),
        );
      });
    });
  }

  #travel(arrive: () => void): void {
    if (!this.#process.isAlive) return;
    const { cutUntil } = this.link;
    this.#scheduler.after(Math.max(0, cutUntil - this.#scheduler.now) + 1, arrive);
  }
}
