/** Checks the options of `simulate`, and draws the plan. */

import { ConfigError } from "@holdfast/raft";
import { hostPump, type Pump, Random, type RandomStream } from "@holdfast/virtual";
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
import type { Plan as WholePlan } from "./plan/plan.ts";
import { PlanError } from "./plan/plan-error.ts";
import { checkPlan, planFromJson } from "./plan/plan-json.ts";
import type { Knobs } from "./plan/settings.ts";
import { SimulateOptionError } from "./simulate-errors.ts";
import { Results } from "./user/calls.ts";
import { type CodeOptions, codeOf } from "./user/user-code.ts";
import type {
  CommandOf,
  DeclaredMachine,
  EarlierOf,
  SubjectOf,
  UserMachine,
} from "./user/user-machine.ts";
import type { Plan } from "./user/user-plan.ts";
import type { UserCode } from "./user/user-run.ts";

/** What to simulate, and how. Wrong values are rejected with `SimulateOptionError`. */
export interface SimulateOptions<M extends UserMachine | DeclaredMachine> {
  /**
   * The machine, from `machine` or `nextVersion`. Or a function that creates a machine over bytes
   * in its initial state, which is called for each start of a node.
   */
  readonly machine: M | (() => M);
  /**
   * Returns the next call, such as `{ add: 5 }`. `nth` counts from 0, and `earlier` has the calls
   * that have succeeded so far. Use no randomness except `random`, and keep nothing between calls.
   */
  readonly workload: (random: RandomStream, nth: number, earlier: EarlierOf<M>) => CommandOf<M>;
  /**
   * Workloads for earlier versions, by their numbers. They fill the state that `upgrade` gets.
   * Default: a version gets those calls of the next version's workload that a rollout would run.
   */
  readonly oldWorkloads?: Readonly<Record<number, OldWorkload | undefined>> | undefined;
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
  /**
   * Gets the state after each command, timer and upgrade. Throws or returns false if something is
   * wrong. If `machine` is a function, it gets what that has made, and must throw.
   */
  readonly invariant?: ((subject: SubjectOf<M>) => void) | undefined;
  /**
   * The data by which replicas are compared and which a snapshot must restore. It gets the same as
   * `invariant`. Default: the whole state, or the bytes of a snapshot for a machine over bytes.
   */
  readonly state?: ((subject: SubjectOf<M>) => unknown) | undefined;
  /** Maximum number of runs for shrinking a failing plan. Default 200; 0 turns it off. */
  readonly shrinkRuns?: number | undefined;
  /** Runs pending promise jobs between two events. Default: that of the host. */
  readonly pump?: Pump | undefined;
}

/** The type of a machine doesn't have its earlier versions, so their calls aren't checked. */
// biome-ignore lint/suspicious/noExplicitAny: The workload of any machine must fit.
type OldWorkload = (random: RandomStream, nth: number, earlier: any) => object;

/** Everything that is needed for a run. */
export interface Setup {
  readonly plan: WholePlan;
  /** The seed as given. */
  readonly seed: number | string;
  readonly code: UserCode;
  readonly shrinkRuns: number;
}

const DURATION_MS = 10_000;
const SHRINK_RUNS = 200;

type Field = keyof SimulateOptions<UserMachine>;
/** The options, for any machine. */
export type AnyOptions = Omit<SimulateOptions<UserMachine>, keyof CodeOptions> & CodeOptions;

const aFunction: Check = (value, field) =>
  need(typeof value === "function", field, "must be a function", value);
const anObject: Check = (value, field) =>
  need(typeof value === "object" && value !== null, field, "must be an object", value);

const OPTIONS: Readonly<Record<Field, Check>> = {
  machine: either("must come from machine()", anObject, aFunction),
  workload: aFunction,
  oldWorkloads: optional(anObject),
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
export function readOptions(options: AnyOptions): Setup {
  checkFields(options);
  const { shrinkRuns = SHRINK_RUNS, pump = hostPump } = options;
  const code = codeOf(options, pump);
  const plan = planOf(options, sizeOf(code.ask));
  return { plan, seed: options.seed ?? plan.seed, code, shrinkRuns };
}

function checkFields(options: AnyOptions): void {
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
    for (let nth = 0; nth < SAMPLES; nth++) {
      most = Math.max(most, ask(random, nth, new Results()).bytes.length);
    }
  } catch (cause) {
    throw threw("workload", "must give commands", cause);
  }
  return most;
}

function planOf(options: AnyOptions, valueBytes: number): WholePlan {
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

function refused(options: AnyOptions, cause: unknown): unknown {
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
