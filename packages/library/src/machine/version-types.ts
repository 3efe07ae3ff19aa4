/**
 * The types of `nextVersion`. `Old`, `OldC` and `OldQ` are the state, commands and queries of the
 * previous version. `S` is what `state` returns, and `U` is what `upgrade` returns. `C`, `Q` and
 * `I` are the commands, queries and validators that change. The names in `C` and `Q` are inferred
 * separately, because the compiler needs them before it has typed the functions. `Typed` is
 * explained at `Preview`.
 */

import type { InputOf, OutputOf } from "./inputs.ts";
import type {
  AnyNames,
  At,
  Checked,
  Fixed,
  InputsOf,
  IsAny,
  Machine,
  OnceInferred,
  Output,
  Preview,
  Sound,
  StateOf,
  Taken,
  Unannotated,
  UpgradeAt,
} from "./machine.ts";

export type NewState<Old, S, U> = [S] extends [never] ? (IsUnset<U> extends true ? Old : U) : S;

/** Marks the default of `U`. */
export type Unset = { readonly [UNSET]?: never };
declare const UNSET: unique symbol;
type IsUnset<U> = typeof UNSET extends keyof U ? true : false;

/**
 * The compiler checks functions that have their types already before it has inferred `U`. They must
 * pass that first check, or it never gets to the second. `Field` is the fields that are given.
 */
type Unchecked<S, U, Field> = [S, IsUnset<U>, "upgrade"] extends [never, true, Field]
  ? object
  : never;

/** The second argument of `nextVersion`. */
export type Changes<
  Old,
  OldC,
  OldQ,
  S,
  U,
  C,
  Q,
  I,
  CName extends string,
  QName extends string,
  Field extends string,
  Typed,
> = { readonly [Name in Field]?: unknown } & {
  /** The state of a new cluster. Default: that of the previous version, after `upgrade`. */
  readonly state?: (() => S) | undefined;
  /** Converts the state of the previous version. Default: the state stays as it is. */
  readonly upgrade?:
    | ([S] extends [never]
        ? Upgrade<Old, U, keyof OldC | CName>
        : Upgrade<Old, Fixed<S>, keyof OldC | CName>)
    | undefined;
  /** New and replaced commands. `null` removes a command. */
  readonly commands?:
    | (OnceInferred<C, Sound<Fixed<C>> & Preview<Typed>> &
        Group<
          C,
          NewState<Old, S, U>,
          OldC,
          I,
          CName,
          [
            at: At<
              Fixed<(keyof OldC & string) | CName>,
              Fixed<InputsOf<Typed, KnownInputs<OldC, I, CName>>>
            >,
          ]
        >)
    | Unchecked<S, U, Field>
    | undefined;
  /** New and replaced queries. `null` removes a query. */
  readonly queries?:
    | Group<Q, NewState<Old, S, U>, OldQ, I, QName, []>
    | Unchecked<S, U, Field>
    | undefined;
  /** New and replaced validators. `null` removes a validator. */
  readonly inputs?: I | undefined;
  /** Default: one above the previous version. Set it to skip a version whose upgrade has failed. */
  readonly version?: number | undefined;
} & Pick<
    Machine<Fixed<NewState<Old, S, U>>, C, Q>,
    "onThrow" | "atomic" | "activation" | "snapshot" | "restore"
  > &
  ([Old] extends [NewState<Old, S, Old>] ? unknown : { readonly upgrade: unknown }) &
  Demand<"commands", Misfits<NewState<Old, S, U>, Omit<OldC, CName>, I>> &
  Demand<"queries", Misfits<NewState<Old, S, U>, Omit<OldQ, QName>, I>> &
  ([keyof OldC & CName] extends [never] ? ItemCheck<Old, NewState<Old, S, U>> : unknown);

/** The commands or queries of the new version, as callers see them. */
export type Merged<Old, New, I> = Omit<Old, keyof New> & New extends infer All
  ? {
      readonly [Name in keyof All as IsNull<All[Name]> extends true ? never : Name]: Revalidated<
        All[Name],
        Validation<Old, I, Name>
      >;
    }
  : never;

type Upgrade<Old, New, Name> = (
  old: Fixed<Old>,
  version: number,
  at: UpgradeAt<Fixed<Name & string>>,
) => New;

/**
 * Gives the functions `F` the new state, and the output of their validators as input. `Typing` in
 * machine.ts explains why the checks come later.
 */
type Group<F, S, Old, I, Names extends string, Rest extends unknown[]> = {
  readonly [Name in keyof AnyNames<I>]: Call<
    S,
    Valid<Validation<Old, I, Name>, Unannotated>,
    Rest
  > | null;
} & OnceInferred<
  F,
  F & { readonly [Name in Names]?: unknown } & {
    readonly [Name in Validated<Old, I>]?: Call<S, Valid<Validation<Old, I, Name>>, Rest> | null;
  }
>;
type Call<S, In, Rest extends unknown[]> = (state: Fixed<S>, input: In, ...rest: Rest) => unknown;

/** Without `strictNullChecks`, the compiler infers `any` for a property that is null. */
type IsNull<T> =
  IsAny<T> extends true ? (null extends 0 ? true : false) : T extends null ? true : false;

/** The input and output of the validator for a name, or else "none" or "removed". */
type Validation<Old, I, Name> = string extends keyof I
  ? "none"
  : Name extends keyof I
    ? IsNull<I[Name]> extends true
      ? "removed"
      : [InputOf<I[Name]>, OutputOf<I[Name]>]
    : Name extends keyof Old
      ? ValidationOf<Old[Name]>
      : "none";
type ValidationOf<F> = "~validated" extends keyof F ? NonNullable<F["~validated"]> : "none";
type Valid<V, Otherwise = never> = V extends [unknown, infer Out] ? Out : Otherwise;
type Validated<Old, I, Name = keyof Old | keyof I> = Name extends string
  ? Validation<Old, I, Name> extends unknown[]
    ? Name
    : never
  : never;

/** The inputs of the commands that are kept, and of the new commands that have a validator. */
type KnownInputs<Old, I, New> = {
  [Name in Exclude<keyof Old, New> | Validated<Old, I>]: Name extends Exclude<keyof Old, New>
    ? Taken<Old[Name]>
    : Valid<Validation<Old, I, Name>>;
};
type RestOf<F> = F extends (state: never, input: never) => unknown ? [at?: At] : [at: At];
type Revalidated<F, V> = V extends [infer In, infer Out]
  ? Checked<F, In, Out, RestOf<F>>
  : V extends "removed"
    ? (state: StateOf<F>, input: Taken<F>, ...rest: RestOf<F>) => Output<F>
    : F;

/** The names of kept functions that can't take the new state, or a new validator's output. */
type Misfits<S, Kept, I> = {
  [Name in keyof Kept]: [S, Valid<Validation<Kept, I, Name>>] extends [
    StateOf<Kept[Name]>,
    Taken<Kept[Name]>,
  ]
    ? true extends LosesField<StateOf<Kept[Name]>, S>
      ? Name
      : never
    : Name;
}[keyof Kept];

/**
 * A state that has lost an optional field is still assignable to the old type, so the names are
 * compared too. The depth is limited, because the type of a state may be recursive.
 */
type LosesField<Old, New, Depth extends 0[] = []> = Depth["length"] extends 5
  ? false
  : IsSame<Old, New> extends true
    ? false
    : [Old, New] extends [object, object]
      ? [Old, New] extends [Items<infer A>, Items<infer B>]
        ? LosesField<A, B, [...Depth, 0]>
        : {
            [Key in keyof Old & string]: Key extends keyof New
              ? LosesField<NonNullable<Old[Key]>, NonNullable<New[Key]>, [...Depth, 0]>
              : string extends Key
                ? false
                : true;
          }[keyof Old & string]
      : false;
/** Unlike other conditions, the compiler can decide this one for a type parameter. */
type IsSame<A, B> =
  (<X>() => X extends A ? 1 : 2) extends <X>() => X extends B ? 1 : 2 ? true : false;
type Items<T> = { values(): Iterable<T> };

/** The compiler reports a missing property, so the name of that property is the message. */
type Demand<Kind extends string, Name> = [Name] extends [never]
  ? unknown
  : {
      [Message in `${Kind}.${Name & string} doesn't fit the new state or validator: replace it, or remove it with null`]: never;
    };

/**
 * If the items of a collection gain a required field, the old commands can still read them, but one
 * of those commands adds items without it. Types don't show which, so any replacement will do.
 */
type ItemCheck<Old, New> =
  true extends HasNewItems<Old, New>
    ? { "The items of a collection have changed: replace the commands that add them": never }
    : unknown;
type HasNewItems<Old, New> = [Old] extends [New]
  ? false
  : Old extends Iterable<unknown> & object
    ? true
    : string extends keyof Old
      ? true
      : { [Key in keyof Old & keyof New]: HasNewItems<Old[Key], New[Key]> }[keyof Old & keyof New];
