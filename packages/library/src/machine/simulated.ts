/** A declared machine in the form that `simulate` of `@holdfast/sim` tests. */

import { EMPTY } from "@holdfast/raft";
import {
  type Machine as BytesMachine,
  combineMachines,
  crc32,
  type Moment,
} from "@holdfast/replica";
import { isRefused } from "../errors.ts";
import { shown } from "../known-options.ts";
import { decodeList, decodeValue, encodeValue } from "../values/value-codec.ts";
import type { Purpose } from "../values/value-errors.ts";
import { encodeRefusal, textOf } from "./answer-bytes.ts";
import { ApplicationMachine } from "./application-machine.ts";
import { decodeCall, encodeCall, type Keyed } from "./call-bytes.ts";
import { addedField } from "./check-code.ts";
import type { AnyMachine } from "./check-machine.ts";
import { OWNING_FORMAT } from "./command-context.ts";
import type { Beginning } from "./first-state.ts";
import { MEDIUM_BYTES } from "./guarded-state.ts";
import { checkedIdempotency, type Idempotency, termsOf } from "./idempotency/keys.ts";
import { validatedNow } from "./inputs.ts";
import type { Proposal } from "./ledger.ts";
import type { Input, Machine } from "./machine.ts";
import type { MachineEvent } from "./machine-events.ts";

/**
 * A command with its input, such as `{ add: 5 }`. The input is undefined if it needs none. The call
 * may also have an idempotency key.
 */
export type NamedInput<C> = {
  readonly [Name in keyof C]: { readonly [Same in Name]: Input<C[Name]>[0] };
}[keyof C] & { readonly idempotency?: Idempotency | undefined };

/** The name and the input of such a command, and its key. */
export function callIn(
  command: unknown,
): [name: string, input: unknown, idempotency?: Idempotency] {
  const { idempotency, ...rest } = Object(command);
  const [named] = Object.entries(rest);
  // A machine may have a command with that name.
  return named ? [...named, idempotency] : (Object.entries(Object(command))[0] ?? ["", undefined]);
}

/** See {@link simulated}. */
export interface SimulatedMachine<S, C> {
  readonly machine: BytesMachine<unknown>;
  encode(command: NamedInput<C>): Uint8Array;
  state(): S;
}

/** The entry that upgrades a machine which has restored the snapshot of its previous version. */
export const SWITCH_VERSION: Uint8Array = Uint8Array.of(0);

/** Learns of a command at entry `index`. `problem` is undefined once the command has succeeded. */
type Listener = (name: string, problem: string | undefined, index: number) => void;

/** The key of a machine's probe. A spread copies it, and all copies of the package share it. */
const PROBE = Symbol.for("holdfast.probe");
const FIRST_STATES = new WeakMap<AnyMachine, Beginning>();
const ANSWER: Purpose = { root: "answer", refusal: "", remedy: "" };
const INVALID = ["The input is invalid", "refused"];
const START = { index: 0, term: 0, time: 0 };
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * Makes a copy of a machine over bytes, as `simulate` of `holdfast/sim` does for each member. It
 * throws if a command throws or leaves the state unstorable. Give `simulate` the machine itself,
 * unless your test needs the copies: with a function that makes them, it can't test `upgrade`.
 *
 * @example
 * ```ts
 * await simulate({
 *   machine: () => simulated(counter),
 *   workload: (random) => ({ add: random.below(10) }),
 *   seed: 1,
 * });
 * ```
 */
export function simulated<S extends object, C extends object, Q extends object>(
  declared: Machine<S, C, Q>,
): SimulatedMachine<S, C> {
  const probe = new Probe(declared);
  const { application } = probe;
  const whole = combineMachines({ app: application, ledger: application.ledger(() => EMPTY) });
  const copy: SimulatedMachine<S, C> = {
    machine: {
      apply: (command, at) => probe.apply(command, at),
      get deadline() {
        return application.deadline;
      },
      expire: (at) => application.expire(at),
      snapshot: (resume) => whole.snapshot(resume),
      restore: (chunks, at) => whole.restore(chunks, at),
      results: { encode: (answer) => encodeValue(answer, ANSWER), decode: decodeValue },
    },
    encode: (command) => probe.encode(command),
    state: () => application.state as S,
  };
  return Object.assign(copy, { [PROBE]: probe });
}

/** Undefined unless the object comes from `simulated`. */
export function probeOf(made: object): Probe | undefined {
  return Reflect.get(made, PROBE);
}

/** Runs a declared machine as a new cluster does, and shows `simulate` what happens inside it. */
export class Probe {
  readonly declared: AnyMachine;
  readonly application: ApplicationMachine;
  #listener: Listener = () => {};
  /** Why the validator has refused the input that was encoded last, if it has. */
  inputProblem: string | undefined;
  #failedUpgrade: MachineEvent | undefined;

  constructor(declared: AnyMachine) {
    this.declared = declared;
    this.application = new ApplicationMachine(declared, {
      isChecked: true,
      checksScans: true,
      // The log time serves as the date.
      dateOffset: () => 0,
      observe: (event) => {
        if (event.kind === "upgrade-failed") this.#failedUpgrade = event;
      },
      onRunning: (name, index) => {
        if (name !== undefined) this.#listener(name, "threw", index);
      },
      onOutcome: (name, { kind, answer }, _input, index) => {
        const refusal = kind === "done" ? undefined : `refused (${decodeList(answer)?.[0]})`;
        this.#listener(name, refusal, index);
      },
    });
    this.#beginNewest(START, 0);
  }

  /** The listener gets each command before it runs, as one that threw, and then its outcome. */
  listen(listener: Listener): void {
    this.#listener = listener;
  }

  /** The commands that pending timers will run. */
  pendingCommands(): ReadonlySet<string> {
    const timers = this.application.timers.values();
    return new Set(Array.from(timers, ({ call }) => decodeCall(call)?.name ?? ""));
  }

  /** Returns the decoded answer, so that a failure can show it. */
  apply(command: Uint8Array, at: Moment): unknown {
    if (command.length === 0) return INVALID;
    if (command.length > SWITCH_VERSION.length) {
      return decodeValue(this.application.apply(command, at));
    }
    this.#beginNewest(at, at.time);
    return [undefined];
  }

  /** An input that its validator refuses becomes an entry that changes nothing. */
  encode(command: object): Uint8Array {
    const { number: version, commands, inputs } = this.application.newest;
    const [name, given, idempotency] = callIn(command);
    if (!commands.has(name)) throw this.application.missing("command", name);
    this.inputProblem = undefined;
    let keyed: Keyed | undefined;
    try {
      keyed = idempotency && this.#keyed(name, given, idempotency);
      const call = { name, input: validatedNow(inputs.get(name), given), version, keyed };
      // Any date that follows from the call, as the run must be repeatable.
      const date = crc32(encodeCall({ ...call, date: 0 })) % DAY_MS;
      return encodeCall({ ...call, date });
    } catch (error) {
      if (!isRefused(error)) throw error;
      this.inputProblem = `refused (${error.message})`;
      if (keyed === undefined) return EMPTY;
      const search = { ...keyed, otherwise: encodeRefusal(error) };
      return encodeCall({ name, input: undefined, version, date: 0, keyed: search });
    }
  }

  #keyed(name: string, input: unknown, idempotency: Idempotency): Keyed | undefined {
    const terms = termsOf(checkedIdempotency(idempotency));
    const hashes = terms && this.application.keyHashes?.of(name, terms, input);
    return (
      hashes && { hashes, rememberMs: idempotency.rememberMs, bytesMax: Number.POSITIVE_INFINITY }
    );
  }

  /**
   * Asks each query without an input, and throws if one tries to change the state. Any other error
   * may be due to the missing input, so it doesn't count.
   */
  checkQueries(): void {
    for (const name of this.application.current.version.queries.keys()) {
      try {
        this.application.ask(name, undefined);
      } catch (error) {
        if (textOf(error).startsWith(`Query ${shown(name)} changes the state`)) throw error;
      }
    }
  }

  /** All copies begin with one result of `state()`, as the members of a cluster do. */
  #beginning(proposal: Proposal): Beginning | undefined {
    const { declared, application } = this;
    if (!FIRST_STATES.has(declared) && application.logVersion === 0)
      FIRST_STATES.set(declared, application.beginningFor(proposal, MEDIUM_BYTES));
    return FIRST_STATES.get(declared);
  }

  /** Applies the ledger's entry for the declared version. Throws if `upgrade` fails. */
  #beginNewest(at: Moment, date: number): void {
    const { newest, agreed } = this.application;
    const { number: version, commands, wantsAtomic, fields } = newest;
    const mistake = addedField(newest, agreed, true);
    if (mistake !== undefined) throw mistake;
    const rules = {
      format: OWNING_FORMAT,
      seed: "simulated",
      date,
      fields,
    };
    const atomic = wantsAtomic && { isAtomic: true as const };
    const release = { version, commands: new Set(commands.keys()), ...rules, ...atomic };
    this.application.agree({ ...release, ...this.#beginning(release) }, at);
    if (this.#failedUpgrade === undefined) return;
    const { thrown, text } = this.#failedUpgrade;
    throw thrown ?? new Error(`The cluster ${text}`);
  }
}
