/** What users declare: a state, the commands that change it, and the queries that read it. */

import type { InputOf, OutputOf, Schemas } from "./inputs.ts";

/**
 * What a command may know besides the state and its input: the same on every member. `Name` is the
 * names of the machine's commands. `Inputs` has their inputs by name, as far as they are known.
 */
export interface At<Name extends string = string, Inputs = unknown> {
  /** The number of this command. Later ones are higher, with gaps, also after a restore. */
  readonly index: number;
  /**
   * When the command was called or its timer has fired, in ms since 1970, by the clock of a member.
   * A later command may have an earlier date, so measure durations with `time` or a timer.
   * In a command, `Date.now()` and `new Date()` give this date too.
   */
  readonly date: number;
  /**
   * The version of the machine that the cluster runs: it rises once all members have a higher one.
   * Only a machine that has raised `version` without `nextVersion` needs it, for older entries.
   */
  readonly version: number;
  /**
   * How long the cluster has been running, in ms. `afterMs` goes by it. It never goes back, and
   * stands still while there is no leader.
   */
  readonly time: number;
  /** A number from 0 to 1, exclusive. Each command has its own sequence. Not for secrets. */
  readonly random: () => number;
  /** A random UUID (version 4). Not for secrets, as each backup has the seed of these ids. */
  readonly uuid: () => string;
  /**
   * Runs another command of this machine later, once, on every member. Replaces the timer that has
   * this key. If an atomic command throws, its timer fires again later.
   *
   * TypeScript checks `input` if the command has a validator, comes from the previous version, or
   * is an arrow function with a type on every parameter. For other commands, name the inputs
   * yourself, as in `at: At<"free", { free: string }>`.
   *
   * @example
   * ```ts
   * const seats = machine({
   *   state: () => new Set<string>(),
   *   commands: {
   *     hold(held, seat: string, at) {
   *       held.add(seat);
   *       at.schedule(seat, { afterMs: 60_000, command: "free", input: seat });
   *     },
   *     free: (held, seat: string) => held.delete(seat),
   *   },
   * });
   * ```
   */
  readonly schedule: <Given extends string>(
    key: string,
    timer: TimerOptions<Known<Given, Name>> & TimerInput<Inputs, Given>,
  ) => void;
  /** Removes the timer that has this key. Returns whether there was one. */
  readonly cancel: (key: string) => boolean;
}

/** The third argument of `upgrade`. */
export interface UpgradeAt<Name extends string = string> extends At<Name> {
  /**
   * A copy of the timers by their keys, in the order in which they fire. Each has its `date`, or
   * what is left of `afterMs`. They stay as they are, unless you replace or cancel them.
   */
  readonly timers: () => Map<string, TimerOptions<string, number>>;
}

/** A name that is computed, and so isn't a literal, can be checked only when it runs. */
type Known<Given extends string, Name extends string> =
  NoCalls extends Record<Given, 0> ? Given : Name;

/**
 * A timer that may name several commands passes if one of them takes its input. The compiler
 * compares two `At` with `any` for `Given`, so each `At` can stand for every other.
 */
type TimerInput<Inputs, Given> = [keyof Inputs] extends [never]
  ? unknown
  : IsAny<Given> extends true
    ? unknown
    : [Given] extends [keyof Inputs]
      ? WithInput<Inputs[Given]>
      : unknown;
/** The conditions come last, because the compiler can't decide them for a type parameter. */
type WithInput<In> =
  | { readonly input: In }
  | ([In] extends [never] ? unknown : undefined extends In ? { readonly input?: In } : never);

/** What `at.schedule` takes. A timer has either `afterMs` or `date`. */
export type TimerOptions<
  Name extends string = string,
  // biome-ignore lint/style/noRestrictedGlobals: This is only the type, and reads no clock.
  When = number | Date,
> = {
  /** The name of the command. Nobody gets its result. */
  readonly command: Name;
  /** Its input, which is copied. No validator runs on it, so pass what the function takes. */
  readonly input?: unknown;
} & (
  | {
      /** The delay in ms of `at.time`, which stands still while the cluster has no leader. */
      readonly afterMs: number;
      readonly date?: undefined;
    }
  | {
      /** The timer fires once the leader's clock has reached this date, in ms since 1970. */
      readonly date: When;
      readonly afterMs?: undefined;
    }
);

/**
 * What `machine` takes. State, inputs and results may hold what JSON can, and Map, Set, Date,
 * bigint, Uint8Array, undefined, NaN and Infinity. Anything else is refused with its path, such as
 * `state.users[3].onClick`.
 */
interface Definition<S, C, Q> {
  /**
   * Returns the state of a new cluster, and gives the state its type. The log keeps that state, so
   * later changes need `nextVersion`. If this function gains a field without a new version, the
   * member refuses to start.
   */
  state(): S;
  /**
   * Each changes the state in place and returns what its caller needs to know. To refuse, throw
   * `Refused`. If it throws anything else, its caller gets `CommandFailed`. Either way it changes
   * nothing, unless the machine has `atomic: false` or its own `snapshot`.
   *
   * A command may depend only on its arguments: no files, no network, no variables outside. In a
   * command, `Date.now()`, `new Date()` and `Math.random()` are the same on every member. A start
   * runs old commands again, so remove, rename or change one only in a new `version`.
   */
  readonly commands: C;
  /** Each returns something about the state, and must not change it. Callers get a copy. */
  readonly queries?: Q;
  /**
   * Validators for the inputs of commands and queries, by their names: zod, valibot, arktype or any
   * other Standard Schema. Invalid input is `Refused` as `INVALID_INPUT` before it reaches the log.
   * If a validator throws anything but `Refused`, the call fails with `CommandFailed`.
   */
  readonly inputs?: Schemas | undefined;
  /** What follows if a command throws: its call fails (default), or every member stops. */
  readonly onThrow?: "fail" | "stop" | undefined;
  /**
   * By default, a command that throws or refuses changes neither the state nor the timers. With
   * `false`, its changes stay, and a command that scans a large state is much faster. A machine
   * with its own `snapshot` is never atomic. To change this, pass it to `nextVersion`.
   */
  readonly atomic?: boolean | undefined;
  /** Default 1. When the state or a command changes, raise it with `nextVersion`. */
  readonly version?: number | undefined;
  /**
   * With "manual", the cluster keeps running the previous version until `activate` is called, so
   * a finished rollout can still be rolled back. Default "automatic".
   */
  readonly activation?: "automatic" | "manual" | undefined;
  /**
   * Only for a state that holds other things than those above, or is so large that commands can't
   * wait until it is encoded. Returns the state in chunks. No command is applied until the last one
   * has been read, or until you call `resume`, because later commands can't change them.
   */
  snapshot?:
    | Method<[state: S, resume: () => void], Iterable<Uint8Array> | AsyncIterable<Uint8Array>>
    | undefined;
  /** Needed with `snapshot`: reads the chunks of this version or an older one. */
  restore?:
    | Method<[chunks: AsyncIterable<Uint8Array>, version: number], S | Promise<S>>
    | undefined;
}

/** A replicated state and what can be done with it. `machine` and `nextVersion` return one. */
export interface Machine<S, C, Q> extends Definition<S, C, Q> {
  /**
   * The machine of the version before. Only `nextVersion` sets it. The cluster runs that machine
   * until all members have this one.
   */
  readonly previous?: Machine<object, object, object> | undefined;
  /**
   * Converts the state of `previous`, at the same entry on all members. Only `nextVersion` sets it.
   * If it throws, the state stays as it was, unless the machine has its own `snapshot`.
   */
  upgrade?: Method<[old: unknown, version: number, at?: UpgradeAt], S> | undefined;
}

/** The parameters of a method are bivariant, so any machine can stand for a machine of `object`. */
type Method<Args extends unknown[], Result> = { method(...args: Args): Result }["method"];

/** Inputs are `never` here, as functions with any input can then be assigned. */
export type Commands<S, Context = At> = Readonly<
  Record<string, (state: S, input: never, at: Context) => unknown>
>;
export type Queries<S> = Readonly<Record<string, (state: S, input: never) => unknown>>;
/** The calls of a machine without commands or queries. */
export type NoCalls = Readonly<Record<never, never>>;

/** Like `NoInfer`, which needs TypeScript 5.4. */
export type Fixed<T> = [T][T extends unknown ? 0 : never];

/**
 * Gives each function the types of its parameters. `Rest` are those after the input.
 *
 * The compiler must find only this one signature for a function. Without `noImplicitAny` it doesn't
 * combine several, and makes all parameters `any`. TypeScript 5.4 also needs this type to stand
 * alone. So whatever is intersected with it vanishes until the functions have their types.
 */
type Typing<S, I, Rest extends unknown[]> = {
  readonly [Name in keyof AnyNames<I>]: (
    state: S,
    input: Name extends Validated<I> ? OutputOf<I[Name]> : Unannotated,
    ...rest: Rest
  ) => unknown;
};
/** While `T` is being inferred, a type that maps over this is evaluated for each name. */
export type AnyNames<T> = [T] extends [never] ? Record<string, 0> : Record<string, 1>;
/** Applies `Checks` once the functions `F` are inferred. Until then they are missing or unknown. */
export type OnceInferred<F, Checks> = [keyof F] extends [never]
  ? unknown
  : true extends { [Name in keyof F]-?: IsUnknown<F[Name]> }[keyof F]
    ? unknown
    : Checks;
type IsUnknown<T> = IsAny<T> extends true ? false : unknown extends T ? true : false;
export type IsAny<T> = 0 extends 1 & T ? true : false;
/**
 * An input without annotation or validator: none with `strict`, and otherwise `any`, like other
 * parameters there. The condition holds only without `strictFunctionTypes`.
 */
// biome-ignore lint/suspicious/noExplicitAny: The user's settings allow an implicit `any`.
export type Unannotated = ((one: 0) => void) extends (one: number) => void ? any : never;

/** The names that have a validator. */
type Validated<I> = string extends keyof I ? never : keyof I;
/** Checks that functions take the output of their validators as input. */
type Taking<S, I, Rest extends unknown[]> = {
  readonly [Name in Validated<I>]?: (state: S, input: OutputOf<I[Name]>, ...rest: Rest) => unknown;
};
/** The functions as callers see them: with the input of their validators. */
type Given<F, I, Rest extends unknown[]> = [Validated<I>] extends [never]
  ? F
  : {
      readonly [Name in keyof F]: Name extends keyof I
        ? Checked<F[Name], InputOf<I[Name]>, OutputOf<I[Name]>, Rest>
        : F[Name];
    };
/**
 * A function behind a validator that turns `In` into `Out`. A later version may call it directly,
 * with `Out`. `~validated` exists only in the type, where `nextVersion` finds the kept validators.
 */
export type Checked<F, In, Out, Rest extends unknown[]> = F extends unknown
  ? ([Out] extends [In] ? unknown : (state: StateOf<F>, input: Out, ...rest: Rest) => Output<F>) & {
      (state: StateOf<F>, input: In, ...rest: Rest): Output<F>;
      readonly "~validated"?: [In, Out];
    }
  : never;
export type StateOf<F> = F extends (state: infer S, ...rest: never[]) => unknown ? S : never;

/** The input that the function itself takes, which is the output of its validator. */
export type Taken<F> = "~validated" extends keyof F
  ? NonNullable<F["~validated"]> extends [unknown, infer Out]
    ? Out
    : never
  : F extends (state: never, input: infer In, at: never) => unknown
    ? In
    : never;

/**
 * Infers the functions `Typed` that have their types from the start; the others are `unknown`. The
 * compiler gives a function its types only after it has settled the type of `at`. So `at` can't
 * know the input of a function that has a parameter without a type.
 */
export type Preview<Typed> = { readonly [Name in keyof Typed]?: Typed[Name] };
/** The inputs of the functions `Typed`. `Otherwise` has those that are known in another way. */
export type InputsOf<Typed, Otherwise> = {
  [Name in TypedNames<Typed> | keyof Otherwise]: Name extends TypedNames<Typed>
    ? Taken<Typed[Name]>
    : Otherwise[Name & keyof Otherwise];
} extends infer Inputs
  ? { [Name in keyof Inputs]: Inputs[Name] }
  : never;
type TypedNames<F> = keyof {
  [Name in keyof F as F[Name] extends (...all: never[]) => unknown ? Name : never]: 0;
} &
  keyof F;
/** The arguments of a command after its input. */
type AfterInput<Name extends string, Typed, I> = [
  at: At<Fixed<Name>, Fixed<InputsOf<Typed, { [Key in Validated<I>]: OutputOf<I[Key]> }>>>,
];

/** Shows common mistakes where the command is written. */
export type Sound<C> = {
  readonly [Name in keyof C]: C[Name] extends (...all: never[]) => infer R
    ? C[Name] & ProblemOf<ResultFields<C[Name]>, [R]>
    : C[Name];
};
/**
 * TypeScript can't decide `Problem` for a type parameter, and then refuses the command. It can see
 * that the parameter's constraint has neither the `then` of a promise nor the `has` of a map.
 */
type ProblemOf<Fields, Result> = Fields extends readonly [{ then?: never; has?: never }]
  ? unknown
  : Problem<Result>;
type ResultFields<F> = F extends (...all: never[]) => infer R ? [Partial<NonNullable<R>>] : never;
/** `any` is assignable to a promise, and without `strictNullChecks` so are null and undefined. */
type Problem<Result> = Result extends readonly [null | undefined]
  ? unknown
  : Result extends readonly [PromiseLike<unknown>]
    ? "A command can't wait: wait before you call it, and pass the result as its input"
    : Result extends readonly [ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>]
      ? "A command returns what its caller needs, not a whole Map or Set"
      : unknown;

/**
 * Returns `definition` unchanged. Gives its functions their types.
 *
 * @example
 * ```ts
 * const bank = machine({
 *   state: () => ({ balances: new Map<string, number>() }),
 *   commands: {
 *     deposit({ balances }, { to, euros }: { to: string; euros: number }) {
 *       balances.set(to, (balances.get(to) ?? 0) + euros);
 *     },
 *     pay({ balances }, { from, euros }: { from: string; euros: number }) {
 *       const left = (balances.get(from) ?? 0) - euros;
 *       if (left < 0) throw new Refused(`${from} lacks ${-left} euros`);
 *       balances.set(from, left);
 *       return left;
 *     },
 *   },
 *   queries: { balance: ({ balances }, name: string) => balances.get(name) ?? 0 },
 * });
 * ```
 */
export function machine<
  // biome-ignore lint/suspicious/noExplicitAny: TypeScript 5 infers `state() {}` late.
  S extends object = any,
  // biome-ignore lint/suspicious/noExplicitAny: A definition that is `any` may have any command.
  C extends object = any,
  Q extends object = NoCalls,
  I extends Schemas = NoCalls,
  Name extends string = string,
  Typed = unknown,
>(
  definition: { state(): S; readonly inputs?: I | undefined } & Definition<
    Fixed<S>,
    Typing<Fixed<S>, I, AfterInput<Name, Typed, I>> &
      OnceInferred<
        unknown extends C ? NoCalls : C,
        C &
          Sound<C> &
          Preview<Typed> &
          Taking<Fixed<S>, I, AfterInput<Name, Typed, I>> &
          Commands<Fixed<S>, AfterInput<Name, Typed, I>[0]> & { readonly [Key in Name]?: unknown }
      >,
    | (Typing<Fixed<S>, I, []> & OnceInferred<Q, Q & Taking<Fixed<S>, I, []> & Queries<Fixed<S>>>)
    | undefined
  >,
): Machine<S, Given<C, I, [at: At]>, Given<Q, I, [at?: At]>> {
  return definition as never;
}

/** The arguments with which callers call `F`: its input, if it has one. */
export type Input<F> = F extends (state: never, ...rest: infer R) => unknown ? InputIn<R> : never;
type InputIn<R extends readonly unknown[]> = R extends readonly []
  ? []
  : [R[0]] extends [never]
    ? []
    : undefined extends R[0]
      ? [input?: R[0]]
      : [input: R[0]];

/** What callers of `F` get. */
export type Output<F> = F extends (...all: never[]) => infer R ? R : never;

/** The commands or queries of a machine, as callers see them. */
export type Calls<F> = {
  readonly [Name in keyof F]: (...input: Input<F[Name]>) => Promise<Output<F[Name]>>;
};
