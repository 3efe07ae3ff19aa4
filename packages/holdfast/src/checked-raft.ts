/**
 * The functions of the core that take values from a driver, with a check of their types.
 *
 * The core checks what its inputs mean, but trusts their types: Holdfast's own driver is compiled
 * with it and decodes each message itself. A user's driver may be plain JavaScript, or may send
 * messages as JSON, which turns bytes into plain objects. The core would replicate such a value, or
 * stall without a word. The checks are here so that Holdfast's own driver doesn't pay for them.
 *
 * The core also reads fields that only Holdfast's own driver may set. For example, `from` in a read
 * counts as that peer's confirmation, which can give a stale read. So an input, the options and the
 * restored state may only have the fields of the guide. Nested objects have no such fields.
 */

import type {
  ConfigOptions,
  Effects,
  Members,
  Message,
  NodeId,
  RaftConfig,
  StepResult,
} from "@holdfast/raft";
import * as core from "@holdfast/raft";
import { ConfigError } from "@holdfast/raft";
import type { Input, Raft, Restored } from "./raft-types.ts";

/** Throws `ConfigError` if the value has the wrong type. `field` names the value in the message. */
type Check = (value: unknown, field: string) => void;

/** What a member without stored data starts from. It is frozen, because all members share it. */
export const NOTHING_RESTORED: Restored = Object.freeze({
  ...core.NOTHING_RESTORED,
  hardState: Object.freeze({ ...core.NOTHING_RESTORED.hardState }),
  start: Object.freeze({ ...core.NOTHING_RESTORED.start }),
  entries: Object.freeze([]),
});

/** Returns the members of a cluster that these voters found. Throws `ConfigError`. */
export function membersOf(voters: readonly NodeId[]): Members {
  IDS(voters, "voters");
  return core.membersOf(voters);
}

/** Adds the defaults and checks every option. Throws `ConfigError`. */
export function makeConfig(options: ConfigOptions): RaftConfig {
  OPTIONS(options, "options");
  if (options.members.voters.length > 0) checkFounders(options.members, "options.members");
  return core.makeConfig(options);
}

/**
 * Creates a member as it is after a start at the time `now`, in ms: a follower that knows no
 * leader. Throws `ConfigError` for a wrong option or field, or if `restored` contradicts itself.
 */
export function createRaft(config: RaftConfig, restored: Restored, now: number): Raft {
  const checked = makeConfig(config);
  RESTORED(restored, "restored");
  NUMBER(now, "now");
  try {
    return core.createRaft(checked, restored, now);
  } catch (error) {
    if (!(error instanceof core.InvariantError)) throw error;
    const why = `is not what the writes have stored (${error.message})`;
    throw Object.assign(new ConfigError("restored", why), { cause: error });
  }
}

/**
 * Processes one input at the time `now`, in ms. If `now` goes back, the latest time counts. Returns
 * a refusal if the input can't be carried out. Throws `ConfigError` for a value of the wrong type
 * or an unknown field, and then leaves `raft` as it was.
 */
export function step(raft: Raft, input: Input, now: number): StepResult {
  const state = stateOf(raft);
  INPUT(input, "input");
  NUMBER(now, "now");
  return core.step(state, input, now);
}

/**
 * Returns what must be done now, each effect once. Step all waiting inputs first: their effects
 * then share one write, and one message per peer. Throws `ConfigError` if `raft` is not a member.
 */
export function takeEffects(raft: Raft): Effects {
  return core.takeEffects(stateOf(raft));
}

/**
 * Returns when to step `tick` at the latest, in ms, or Infinity if no timer is running. Ask again
 * after each `takeEffects`. Throws `ConfigError` if `raft` is not a member.
 */
export function deadlineOf(raft: Raft): number {
  return core.deadlineOf(stateOf(raft));
}

/**
 * Returns the leader that this member knows, which may be itself, or `NO_NODE`. Throws
 * `ConfigError` if `raft` is not a member.
 */
export function leaderOf(raft: Raft): NodeId {
  return core.leaderOf(stateOf(raft));
}

/** Returns the same object with the core's type, which has all fields. Throws `ConfigError`. */
function stateOf(raft: Raft): core.Raft {
  RAFT(raft, "raft");
  return raft as core.Raft;
}

function checkFounders(value: unknown, field: string): void {
  MEMBERS(value, field);
  const flaw = core.flawOf(value as Members);
  if (flaw !== "") throw new ConfigError(field, flaw);
}

function must(expected: string, isRight: (value: unknown) => boolean): Check {
  return (value, field) => {
    if (!isRight(value)) throw new ConfigError(field, `must be ${expected}, got ${shown(value)}`);
  };
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return "an array";
  if (typeof value === "object" && value !== null) return "an object";
  if (typeof value === "bigint") return `${value}n`;
  return typeof value === "string" ? JSON.stringify(value.slice(0, 40)) : String(value);
}

function oneOf(words: readonly string[]): Check {
  return must(`one of ${words.join(", ")}`, (value) => words.includes(value as string));
}

function optional(check: Check): Check {
  return (value, field) => {
    if (value !== undefined) check(value, field);
  };
}

function listOf(check: Check): Check {
  const isList = must("an array", Array.isArray);
  return (value, field) => {
    isList(value, field);
    for (const [at, item] of (value as unknown[]).entries()) check(item, `${field}[${at}]`);
  };
}

function objectWith(fields: Readonly<Record<string, Check>>, expected = "an object"): Check {
  const isObject = must(expected, (one) => typeof one === "object" && !!one && !Array.isArray(one));
  const checks = Object.entries(fields);
  return (value, field) => {
    isObject(value, field);
    const object = value as Readonly<Record<string, unknown>>;
    for (const [name, check] of checks) check(object[name], `${field}.${name}`);
  };
}

/** Like `objectWith`, but refuses all other fields. `noun` is what the message calls a field. */
function objectWithOnly(fields: Readonly<Record<string, Check>>, noun = "a field"): Check {
  const hasFields = objectWith(fields);
  return (value, field) => {
    hasFields(value, field);
    const unknown = Object.keys(value as object).find((name) => !Object.hasOwn(fields, name));
    if (unknown === undefined) return;
    const known = Object.keys(fields).join(", ");
    throw new ConfigError(`${field}.${unknown}`, `is not ${noun}, expected one of ${known}`);
  };
}

/** Checks a union of objects with a `kind`. The compiler demands the fields of every kind. */
function unionOf<T extends { readonly kind: string }>(
  kinds: Readonly<Record<T["kind"], Readonly<Record<string, Check>>>>,
  objectOf: (fields: Readonly<Record<string, Check>>) => Check = objectWith,
): Check {
  const hasKind = objectWith({ kind: oneOf(Object.keys(kinds)) });
  const all = Object.entries<Readonly<Record<string, Check>>>(kinds);
  const checks = new Map(all.map(([kind, fields]) => [kind, objectOf({ kind: TEXT, ...fields })]));
  return (value, field) => {
    hasKind(value, field);
    checks.get((value as T).kind)?.(value, field);
  };
}

const NUMBER = must("a finite number", Number.isFinite);
const COUNT = must("a whole number, 0 or more", (value) => core.isCount(value as number));
const ID = must("a positive whole number", (value) => core.isNodeId(value as number));
const FLAG = must("true or false", (value) => typeof value === "boolean");
const TEXT = must("a string", (value) => typeof value === "string");
// Unlike `instanceof`, this also accepts the arrays of another realm, such as Jest's sandbox.
const BYTES = must(
  "a Uint8Array",
  (value) => Object.prototype.toString.call(value) === "[object Uint8Array]",
);
const RAFT = must("what createRaft has returned", (value) => "outbox" in Object(value));
const IDS = listOf(ID);
const NODES = listOf(objectWith({ id: ID, storeId: NUMBER, name: TEXT, address: TEXT }));

const MEMBERS = objectWith(
  { voters: IDS, outgoing: IDS, learners: IDS, goal: IDS, version: COUNT, nodes: NODES },
  "an object like that of membersOf([1, 2, 3])",
);

const ENTRIES = listOf(
  objectWith({
    index: COUNT,
    term: COUNT,
    time: COUNT,
    kind: oneOf(["command", "noop", "members", "service"]),
    data: BYTES,
    members: optional(MEMBERS),
  }),
);

const OPTION_FIELDS: Readonly<Record<string, Check>> = Object.fromEntries([
  ["id", ID],
  ["members", MEMBERS],
  ...Object.entries(core.DEFAULTS).map(([name, value]) => [
    name,
    optional(typeof value === "boolean" ? FLAG : COUNT),
  ]),
]);
const OPTIONS = objectWithOnly(OPTION_FIELDS, "an option");

const RESTORED = objectWithOnly({
  hardState: objectWith({ term: COUNT, vote: COUNT }),
  snapshot: optional(objectWith({ index: COUNT, term: COUNT, time: COUNT, members: MEMBERS })),
  start: objectWith({ index: COUNT, term: COUNT }),
  entries: ENTRIES,
  random: NUMBER,
});

/** The core checks the numbers of a message itself, and refuses it as `malformed`. */
const MESSAGE = unionOf<Message>({
  "vote-request": { preVote: FLAG, forced: FLAG },
  "vote-response": { preVote: FLAG, granted: FLAG },
  "timeout-now": {},
  "append-request": { entries: ENTRIES },
  "append-response": { accepted: FLAG },
  "snapshot-request": { members: MEMBERS, data: BYTES, done: FLAG },
  "snapshot-response": { installed: FLAG },
});

const INPUT = unionOf<core.Input>(
  {
    received: { message: MESSAGE },
    tick: {},
    propose: { commands: listOf(BYTES) },
    read: { id: NUMBER },
    persisted: { seq: COUNT },
    applied: { index: COUNT },
    "snapshot-taken": { index: COUNT },
    "snapshot-checked": { index: COUNT, term: COUNT, ok: FLAG },
    "snapshot-unreadable": { to: ID, index: COUNT },
    founded: { id: ID, members: checkFounders },
    "change-members": { voters: IDS, learners: IDS, nodes: NODES },
    transfer: { to: optional(ID) },
    unreachable: { peer: ID, isDown: optional(FLAG) },
  },
  objectWithOnly,
);
