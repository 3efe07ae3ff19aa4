/** Checks the options of `simulate`, and draws the plan. */

import { ConfigError } from "@holdfast/raft";
import { hostPump, type Pump, Random } from "@holdfast/virtual";
import type { FaultKind } from "./faults/faults.ts";
import { Dice } from "./plan/dice.ts";
import { drawPlan } from "./plan/draw.ts";
import {
  anyText,
  type Check,
  either,
  listOf,
  need,
  oneOf,
  optional,
  shape,
  whole,
} from "./plan/fields.ts";
import type { Plan } from "./plan/plan.ts";
import { PlanError } from "./plan/plan-error.ts";
import { checkPlan, planFromJson } from "./plan/plan-json.ts";
import type { Knobs } from "./plan/settings.ts";
import { SimulateOptionError } from "./simulate-errors.ts";
import { type CommandOf, HeldMachine, type UserMachine } from "./user/user-machine.ts";
import type { UserCode } from "./user/user-run.ts";

/** What to simulate, and how. Wrong values are rejected with `SimulateOptionError`. */
export interface SimulateOptions<M extends UserMachine> {
  /** Creates a machine in its initial state. Called for each start of a node. */
  readonly machine: () => M;
  /** Returns the next command. `nth` counts from 0. Use no randomness except `random`. */
  readonly workload: (random: Random, nth: number) => CommandOf<M>;
  /** Determines everything that the other options leave open. Needed unless `plan` is given. */
  readonly seed?: number | string | undefined;
  /** A plan to replay, or its JSON: see `SimulationFailedError`. Replaces `seed`. */
  readonly plan?: Plan | string | undefined;
  /** Size of the cluster, 1 to 9. Default: by the seed, mostly 3 or 5. */
  readonly nodes?: number | undefined;
  /** Simulated time with faults, in ms. Default 10,000. */
  readonly durationMs?: number | undefined;
  /** Kinds of faults, or `all` or `none`. Default: some, by the seed. */
  readonly faults?: readonly FaultKind[] | "all" | "none" | undefined;
  /** One of `RECIPE_NAMES`, or `none`. Default: sometimes one, by the seed. */
  readonly recipe?: string | undefined;
  /** Number of clients, and mean pause between two commands of a client, in ms. */
  readonly clients?: number | undefined;
  readonly thinkMs?: number | undefined;
  /** Fixed options of the core and the replica. */
  readonly knobs?: { readonly [Name in keyof Knobs]?: Knobs[Name] | undefined } | undefined;
  /** Called after each command. Throws if something is wrong with the machine. */
  readonly invariant?: ((machine: M) => void) | undefined;
  /**
   * The data by which replicas are compared and which a snapshot must restore. Default: the
   * machine's `state()` if it has one, or the bytes of its snapshot.
   */
  readonly state?: ((machine: M) => unknown) | undefined;
  /** Maximum number of runs for shrinking a failing plan. Default 200; 0 turns it off. */
  readonly shrinkRuns?: number | undefined;
  /** Runs pending promise jobs between two events. Default: that of the host. */
  readonly pump?: Pump | undefined;
}

/** Everything that is needed for a run. */
export interface Setup {
  readonly plan: Plan;
  /** The seed as given. */
  readonly seed: number | string;
  readonly code: UserCode;
  readonly shrinkRuns: number;
}

const DURATION_MS = 10_000;
const SHRINK_RUNS = 200;

type Field = keyof SimulateOptions<UserMachine>;

const aFunction: Check = (value, field) =>
  need(typeof value === "function", field, "must be a function", value);
const anObject: Check = (value, field) =>
  need(typeof value === "object" && value !== null, field, "must be an object", value);

const OPTIONS: Readonly<Record<Field, Check>> = {
  machine: aFunction,
  workload: aFunction,
  seed: optional(either("must be a whole number or text", anyText, whole(-(2 ** 53) + 1))),
  plan: optional(either("must be a plan or its JSON", anyText, anObject)),
  nodes: optional(whole(1)),
  durationMs: optional(whole(1)),
  faults: optional(
    either("must be all, none, or a list of kinds", oneOf(["all", "none"]), listOf(anyText)),
  ),
  recipe: optional(anyText),
  clients: optional(whole(1)),
  thinkMs: optional(whole(1)),
  knobs: optional(anObject),
  invariant: optional(aFunction),
  state: optional(aFunction),
  shrinkRuns: optional(whole(0)),
  pump: optional(aFunction),
};

/** These can't be combined with `plan`. */
const OF_PLAN: readonly Field[] = [
  "seed",
  "nodes",
  "durationMs",
  "faults",
  "recipe",
  "clients",
  "thinkMs",
  "knobs",
];

/** Throws `SimulateOptionError` with the field and its value. */
export function readOptions<M extends UserMachine>(options: SimulateOptions<M>): Setup {
  checkFields(options);
  const { machine, invariant, state, shrinkRuns = SHRINK_RUNS, pump = hostPump } = options;
  const make = (): HeldMachine =>
    new HeldMachine(machine(), state as ((machine: never) => unknown) | undefined);
  const first = checkMachine(make);
  const ask = asking(options, first);
  const code: UserCode = {
    make,
    ask,
    // `made` came from the user's `machine` function, so it is an `M`.
    invariant: invariant === undefined ? undefined : (held) => invariant(held.made as M),
    pump,
  };
  const plan = planOf(options, sizeOf(ask));
  return { plan, seed: options.seed ?? plan.seed, code, shrinkRuns };
}

function checkFields<M extends UserMachine>(options: SimulateOptions<M>): void {
  try {
    shape(OPTIONS)(options, "plan");
  } catch (cause) {
    throw cause instanceof PlanError ? wrongOption(cause) : cause;
  }
  const { plan, seed } = options;
  if (plan === undefined && seed === undefined) {
    throw new SimulateOptionError("seed", "or plan is needed", seed);
  }
  const twice = OF_PLAN.find((field) => plan !== undefined && options[field] !== undefined);
  if (twice !== undefined) {
    throw new SimulateOptionError(twice, "can't be combined with plan", options[twice]);
  }
}

const PARTS = ["apply", "snapshot", "restore"] as const;

function checkMachine(make: () => HeldMachine): HeldMachine {
  let held: HeldMachine;
  try {
    held = make();
  } catch (cause) {
    throw threw("machine", "must make a machine", cause);
  }
  const missing = PARTS.find((part) => typeof held.machine?.[part] !== "function");
  if (missing === undefined) return held;
  throw new SimulateOptionError("machine", `must make a machine with ${missing}`, held.made);
}

/** Encodes the commands of the workload. */
function asking<M extends UserMachine>(
  { workload }: SimulateOptions<M>,
  first: HeldMachine,
): UserCode["ask"] {
  const { made } = first;
  const encode = "machine" in made ? made.encode.bind(made) : undefined;
  return (random, nth) => {
    const command: unknown = workload(random, nth);
    const bytes: unknown = encode === undefined ? command : encode(command as never);
    if (bytes instanceof Uint8Array) return { command, bytes };
    throw new TypeError("a command must be a Uint8Array, or the machine must have encode");
  };
}

function wrongOption(cause: PlanError): SimulateOptionError {
  return new SimulateOptionError(cause.field, cause.rule, cause.value, { cause });
}

function threw(field: Field, rule: string, cause: unknown): SimulateOptionError {
  return new SimulateOptionError(field, rule, cause, { cause });
}

const SAMPLES = 32;

/** Largest size of some sample commands, in bytes. Windows and loads are drawn to fit it. */
function sizeOf(ask: UserCode["ask"]): number {
  let most = 0;
  try {
    const random = new Random("size of commands");
    for (let nth = 0; nth < SAMPLES; nth++) most = Math.max(most, ask(random, nth).bytes.length);
  } catch (cause) {
    throw threw("workload", "must give commands", cause);
  }
  return most;
}

function planOf<M extends UserMachine>(options: SimulateOptions<M>, valueBytes: number): Plan {
  const { plan, seed = "", nodes, faults, recipe, clients, thinkMs, knobs = {} } = options;
  const fixed = Object.entries(knobs).filter(([, value]) => value !== undefined);
  try {
    if (typeof plan === "string") return planFromJson(plan);
    if (plan !== undefined) return checkPlan(plan);
    const drawn = drawPlan(seed, {
      nodes,
      faults,
      recipe,
      // So that messages and schedules can refer to nodes by id.
      isPlain: true,
      safetyMs: options.durationMs ?? DURATION_MS,
      load: {
        // The state may grow with every command.
        keys: Number.MAX_SAFE_INTEGER,
        valueBytes,
        ...(clients === undefined ? {} : { clients }),
        ...(thinkMs === undefined ? {} : { thinkMs }),
      },
      knobs: { ...drawUserKnobs(seed), ...Object.fromEntries(fixed) },
    });
    // Sized disks test the replica, and end with a snapshot that the user's knobs may rule out.
    const { isSized: _isSized, ...disks } = drawn.disks;
    return { ...drawn, disks };
  } catch (error) {
    throw refused(options, error);
  }
}

/** Frequent snapshots, as users often get them wrong, and space for commands of any size. */
function drawUserKnobs(seed: number | string): Knobs {
  const dice = new Dice(new Random(seed).fork("simulate"));
  return {
    snapshotEveryEntries: dice.pick([4, 10, 30, 100]),
    trailingEntries: dice.pick([0, 2, 20]),
    snapshotChunkBytes: dice.pick([4096, 1 << 16, 256 << 10]),
    commandBytesMax: 8 << 20,
    uncommittedBytesMax: 64 << 20,
    snapshotsKept: dice.pick([1, 2]),
  };
}

function refused<M extends UserMachine>(options: SimulateOptions<M>, cause: unknown): unknown {
  if (!(cause instanceof PlanError || cause instanceof ConfigError)) return cause;
  const { field } = cause;
  const option = options.plan !== undefined ? "plan" : optionOf(field);
  const value = options[option];
  return new SimulateOptionError(option, `is refused (${cause.message})`, value, { cause });
}

/** The core refuses only knobs. */
function optionOf(field: string): Field {
  return Object.hasOwn(OPTIONS, field) ? (field as Field) : "knobs";
}
