/**
 * Keeps the asynchronous contexts of callers apart, such as a tenant in an `AsyncLocalStorage`.
 *
 * Timers, sockets and promises inherit the context in which they are made. Callers share batches,
 * watches and connections, so that work would carry the first caller's context to all later ones,
 * and keep it in memory. Each call therefore leaves its context, and only its task and its
 * validator return there.
 */

export interface Contexts {
  /** Calls `run` outside of every context. */
  readonly detach: <T>(run: () => T) => T;
  /** Returns a function that calls `run` in the context that is current now. */
  readonly bind: <A, T>(run: (argument: A) => T) => (argument: A) => T;
}

/** Node's `AsyncResource`, which captures the context in which it is made. */
export type ResourceClass = new (type: string) => { runInAsyncScope<T>(run: () => T): T };

/** For hosts without asynchronous contexts, such as the simulator. */
export const NO_CONTEXTS: Contexts = { detach: (run) => run(), bind: (run) => run };

/** The symbols under which a resource keeps its context, up to Node 22 and from Node 24 on. */
const CONTEXT_SYMBOLS: readonly unknown[] = ["kResourceStore", "context_frame"];

/** Call it while the package is loaded, which usually happens outside of every context. */
export function contextsOf(Resource: ResourceClass): Contexts {
  const outside = new Resource("holdfast");
  // A framework may load the package during its first request, and Node has no call that leaves all
  // contexts. On a host with other symbols, `detach` enters the context of the import.
  for (const key of Object.getOwnPropertySymbols(outside)) {
    if (CONTEXT_SYMBOLS.includes(key.description)) Reflect.set(outside, key, undefined);
  }
  // Before Node 24, `enterWith` changes the current resource, so each run gets a copy.
  const inCopy = <T>(run: () => T): T => new Resource("holdfast").runInAsyncScope(run);
  return {
    detach: (run) => outside.runInAsyncScope(() => inCopy(run)),
    bind(run) {
      const caller = new Resource("holdfast");
      return (argument) => caller.runInAsyncScope(() => inCopy(() => run(argument)));
    },
  };
}

/** Detaches the steps of a generator, which otherwise run in the context of the reader. */
export function detachSteps<T>(
  { detach }: Contexts,
  open: () => AsyncGenerator<T, void>,
): AsyncGenerator<T, void> {
  const generator = detach(open);
  const next = generator.next.bind(generator);
  const end = generator.return.bind(generator);
  generator.next = () => detach(next);
  generator.return = (value) => detach(() => end(value));
  return generator;
}
