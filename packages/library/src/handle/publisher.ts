/**
 * The boundary between a program and the handle. It publishes calls and tasks on the host's
 * diagnostics channels (docs/guide/tools.md). Subscribers, tasks and validators run in the
 * caller's asynchronous context, and the work of a call runs outside of it.
 */

import type { FailedCalls } from "../failed-calls.ts";
import { textOf } from "../keyspace/keys.ts";
import type { Lease } from "../locks/lease.ts";
import type { Caller } from "../port.ts";
import { latch } from "../waiting/signals.ts";
import { type Contexts, detachSteps, NO_CONTEXTS } from "./contexts.ts";

/** Node's `tracingChannel`. */
export type OpenChannel = (name: string) => Channel;

interface Channel {
  readonly hasSubscribers: boolean;
  tracePromise(run: () => Promise<unknown>, message: object): unknown;
}

interface Message<T> {
  readonly operation: string;
  readonly name: string;
  readonly lease?: Lease;
  /**
   * A subscriber to `start` may wrap it. That is how OpenTelemetry sets the active span, as it
   * doesn't expose the store that `bindStore` needs.
   */
  run: () => Promise<T>;
}

export class Publisher {
  readonly #calls: Channel | undefined;
  readonly #jobs: Channel | undefined;
  readonly #contexts: Contexts;
  readonly #failures: FailedCalls | undefined;

  constructor(
    open: OpenChannel | undefined,
    contexts: Contexts = NO_CONTEXTS,
    failures?: FailedCalls,
  ) {
    this.#failures = failures;
    this.#contexts = contexts;
    this.#calls = open?.("holdfast:call");
    this.#jobs = open?.("holdfast:job");
  }

  /**
   * Runs a call. `subject` is its unchecked first argument. `run` may throw, and `read` converts
   * what it resolves with. So `run` needn't be async, which would cost another promise.
   */
  call<T, R = T>(
    operation: string,
    subject: unknown,
    run: () => Promise<T>,
    read?: (answer: T) => R,
  ): Promise<R> {
    if (this.#calls?.hasSubscribers !== true) return this.#run(run, read);
    return publish(this.#calls, {
      operation,
      name: nameOf(subject),
      run: () => this.#run(run, read),
    });
  }

  /** Like `call`, for a call with a task. `run` gets that task as `task` returns it. */
  callWithTask<T>(
    operation: string,
    name: string,
    given: (lease: Lease) => unknown,
    run: (task: (lease: Lease) => unknown) => Promise<T>,
  ): Promise<T> {
    return this.#callWith(operation, name, () => this.task(`${operation}.task`, name, given), run);
  }

  /** Like `call`, for a call with a validator. `run` gets the way back to the call's context. */
  callWithCaller<T>(
    operation: string,
    name: string,
    run: (caller: Caller) => Promise<T>,
  ): Promise<T> {
    return this.#callWith(operation, name, () => this.caller(), run);
  }

  /** Captures the current context. */
  caller(): Caller {
    const inContext = this.#contexts.bind(<T>(run: () => T): T => run());
    return { inContext };
  }

  /** Opens a watch, which isn't published. */
  stream<T>(open: () => AsyncGenerator<T, void>): AsyncGenerator<T, void> {
    return detachSteps(this.#contexts, open);
  }

  /** Binds a task to the current context, and publishes its runs. Leaves other values alone. */
  task<L extends Lease>(
    operation: string,
    name: string,
    task: (lease: L) => unknown,
  ): (lease: L) => unknown {
    const jobs = this.#jobs;
    if (typeof task !== "function") return task;
    return this.#contexts.bind((lease) => {
      if (jobs?.hasSubscribers !== true) return task(lease);
      return publish(jobs, { operation, name, lease, run: async () => task(lease) });
    });
  }

  /** The same terms, each published until the body of the loop has ended. */
  terms(name: string, open: () => AsyncGenerator<Lease, void>): AsyncIterable<Lease> {
    const terms = this.stream(open);
    return this.#jobs === undefined ? terms : this.#published(name, terms);
  }

  /** `bind` runs inside the call's span, so spans of the task or validator are its children. */
  #callWith<B, T>(
    operation: string,
    name: string,
    bind: () => B,
    run: (bound: B) => Promise<T>,
  ): Promise<T> {
    const start = (): Promise<T> => {
      const bound = bind();
      return this.#run(() => run(bound));
    };
    if (this.#calls?.hasSubscribers !== true) return start();
    return publish(this.#calls, { operation, name: nameOf(name), run: start });
  }

  /** It isn't async, as that would keep the caller's input in memory, even after a refusal. */
  #run<T, R>(run: () => Promise<T>, read?: (answer: T) => R): Promise<R> {
    try {
      return this.#await(this.#contexts.detach(run), read);
    } catch (error) {
      return Promise.reject(this.#failures?.note(error) ?? error);
    }
  }

  async #await<T, R>(call: Promise<T>, read?: (answer: T) => R): Promise<R> {
    try {
      const answer: unknown = await call;
      return read === undefined ? (answer as R) : read(answer as T);
    } catch (error) {
      throw this.#failures?.note(error) ?? error;
    }
  }

  async *#published(name: string, terms: AsyncIterable<Lease>): AsyncGenerator<Lease, void> {
    for await (const term of terms) {
      const { opened, open } = latch();
      this.task("lead.term", name, () => opened)(term);
      try {
        yield term;
      } finally {
        open();
      }
    }
  }
}

function publish<T>(channel: Channel, message: Message<T>): Promise<T> {
  return channel.tracePromise(() => message.run(), message) as Promise<T>;
}

/** A name, a key or a prefix as text; empty for anything else. */
function nameOf(subject: unknown): string {
  const name: unknown = Object(subject).prefix ?? subject;
  if (name instanceof Uint8Array) return textOf(name);
  return typeof name === "string" ? name : "";
}
