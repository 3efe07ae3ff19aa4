/** What one process sees of a test cluster, until it is closed or killed. */

import type { ClusterPort, Observe, Platform } from "@holdfast/library";
import { NotDone } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";
import type { ManualClock } from "./manual-clock.ts";

export class TestProcess {
  /** Its timers and its log stop once the process is killed. Its stand-in outlasts `close`. */
  readonly platform: Pick<Platform, "clock" | "whenSettled" | "openStandIn" | "observe">;
  /** Its calls fail once the process is closed, and never end once it is killed. */
  readonly port: ClusterPort;
  /** Resolves when the process is killed. */
  readonly killed: Promise<void>;
  #state: "running" | "closed" | "killed" = "running";
  #log: Observe | undefined;
  #onKilled = (): void => {};

  constructor(clock: ManualClock, { application, store }: ClusterPort, log: Observe) {
    this.#log = log;
    const ifAlive = (run: () => void) => (): void => {
      if (!this.#isKilled()) run();
    };
    this.killed = new Promise((resolve) => {
      this.#onKilled = resolve;
    });
    const ownClock: Clock = {
      now: () => clock.now(),
      setTimer: (delayMs, run) => clock.setTimer(delayMs, ifAlive(run)),
      soon: (run) => clock.soon(ifAlive(run)),
    };
    const storeBy = (call: <T>(call: () => Promise<T>) => Promise<T>): ClusterPort["store"] => ({
      execute: (...args) => call(() => store.execute(...args)),
      range: (...args) => call(() => store.range(...args)),
      watch: (...args) => this.#follow(store.watch(...args)),
    });
    const openStandIn: Platform["openStandIn"] = async () => ({
      store: storeBy((call) => this.#whileAlive(call)),
      clock: ownClock,
      close: async () => {},
    });
    const whenSettled = (run: () => void) => clock.whenSettled(ifAlive(run));
    const observe: Observe = (event) => this.#log?.(event);
    this.platform = { clock: ownClock, whenSettled, openStandIn, observe };
    this.port = {
      application: {
        get runningVersion() {
          return application.runningVersion;
        },
        askVersion: (...args) => this.#call(async () => await application.askVersion(...args)),
        run: (...args) => this.#call(() => application.run(...args)),
        activate: (...args) => this.#call(() => application.activate(...args)),
        ask: (...args) => this.#call(() => application.ask(...args)),
        watch: (...args) => this.#follow(application.watch(...args)),
      },
      store: storeBy((call) => this.#call(call)),
    };
  }

  /** For `status()`. */
  get trouble(): string | undefined {
    return this.#state === "running" ? undefined : `is ${this.#state}`;
  }

  close(): void {
    this.#state = "closed";
  }

  kill(): void {
    this.#state = "killed";
    this.#log = undefined;
    this.#onKilled();
  }

  async #call<T>(call: () => Promise<T>): Promise<T> {
    if (this.#state === "closed") throw new NotDone("closed", "The client was closed");
    return this.#whileAlive(call);
  }

  async #whileAlive<T>(call: () => Promise<T>): Promise<T> {
    if (this.#isKilled()) await forever();
    try {
      return await call();
    } finally {
      if (this.#isKilled()) await forever();
    }
  }

  #isKilled(): boolean {
    return this.#state === "killed";
  }

  #follow<T>(changes: AsyncIterable<T>): AsyncIterable<T> {
    return {
      [Symbol.asyncIterator]: () => {
        const source = changes[Symbol.asyncIterator]();
        return {
          next: () => this.#whileAlive(() => source.next()),
          return: async () => (await source.return?.()) ?? { done: true, value: undefined },
        };
      },
    };
  }
}

function forever(): Promise<never> {
  return new Promise(() => {});
}
