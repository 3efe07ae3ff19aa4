/** A declared machine in the form that `simulate` of `@holdfast/sim` tests. */

import { EMPTY } from "@holdfast/raft";
import { type Machine as BytesMachine, combineMachines, crc32 } from "@holdfast/replica";
import { isRefused } from "../errors.ts";
import { decodeValue, encodeValue } from "../values/value-codec.ts";
import type { Purpose } from "../values/value-errors.ts";
import { ApplicationMachine } from "./application-machine.ts";
import { encodeCall } from "./call-bytes.ts";
import { ATOMIC_FORMAT } from "./command-context.ts";
import { validatedNow } from "./inputs.ts";
import type { Input, Machine } from "./machine.ts";

/** A command with its input, such as `{ add: 5 }`. The input is undefined if it needs none. */
export type NamedInput<C> = {
  readonly [Name in keyof C]: { readonly [Same in Name]: Input<C[Name]>[0] };
}[keyof C];

/** See {@link simulated}. */
export interface SimulatedMachine<S, C> {
  readonly machine: BytesMachine<unknown>;
  encode(command: NamedInput<C>): Uint8Array;
  state(): S;
}

const ANSWER: Purpose = { root: "answer", refusal: "", remedy: "" };
const INVALID = ["The input is invalid", "refused"];
const START = { index: 0, term: 0, time: 0 };
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * Lets `simulate` of `@holdfast/sim` run a machine on clusters with faults. Also reports
 * commands that throw, that change the state before they refuse, or that leave it unstorable.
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
  const application = new ApplicationMachine(declared, { isChecked: true, checksScans: true });
  const { number: version, commands, inputs } = application.newest;
  const rules = {
    format: ATOMIC_FORMAT,
    ...(application.newest.wantsAtomic && { isAtomic: true as const }),
  };
  application.agree({ version, commands: new Set(commands.keys()), ...rules }, START);
  const whole = combineMachines({ app: application, ledger: application.ledger(() => EMPTY) });
  return {
    machine: {
      // Decoded, so that a failure shows the results.
      apply: (command, at) =>
        command.length === 0 ? INVALID : decodeValue(application.apply(command, at)),
      get deadline() {
        return application.deadline;
      },
      expire: (at) => application.expire(at),
      snapshot: (resume) => whole.snapshot(resume),
      restore: (chunks, at) => whole.restore(chunks, at),
      results: { encode: (answer) => encodeValue(answer, ANSWER), decode: decodeValue },
    },
    encode: (command) => {
      const [[name, given] = ["", undefined]] = Object.entries(command);
      if (!commands.has(name)) throw application.missing("command", name);
      try {
        const call = { name, input: validatedNow(inputs.get(name), given), version };
        // Any date that follows from the call, as the run must be repeatable.
        const date = crc32(encodeCall({ ...call, date: 0 })) % DAY_MS;
        return encodeCall({ ...call, date });
      } catch (error) {
        if (isRefused(error)) return EMPTY;
        throw error;
      }
    },
    state: () => application.state as S,
  };
}
