/**
 * The functions of the core that take values from a driver, with a check of their types.
 *
 * The core checks what its inputs mean, but trusts their types: Holdfast's own driver is compiled
 * with it and decodes each message itself. A user's driver may be plain JavaScript, or may send
 * messages as JSON, which turns bytes into plain objects. The core would replicate such a value, or
 * stall without a word. The checks are here so that Holdfast's own driver doesn't pay for them.
 */

import type {
  ConfigOptions,
  Input,
  Members,
  Message,
  NodeId,
  Raft,
  RaftConfig,
  Restored,
} from "@holdfast/raft";
import * as core from "@holdfast/raft";
import { ConfigError } from "@holdfast/raft";

/** Throws `ConfigError` if the value has the wrong type. `field` names the value in the message. */
type Check = (value: unknown, field: string) => void;

/** Returns the members of a cluster that these voters found. Throws `ConfigError`. */
export function membersOf(voters: readonly NodeId[]): Members {
  IDS(voters, "voters");
  return core.membersOf(voters);
}

/** Adds the defaults and checks every option. Throws `ConfigError`. */
export function makeConfig(options: ConfigOptions): RaftConfig {
  OPTIONS(options, "options");
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(OPTION_FIELDS, name));
  if (unknown !== undefined) {
    const known = Object.keys(OPTION_FIELDS).join(", ");
    throw new ConfigError(`options.${unknown}`, `is not an option, expected one of ${known}`);
  }
  const flaw = options.members.voters.length === 0 ? "" : core.flawOf(options.members);
  if (flaw !== "") throw new ConfigError("options.members", flaw);
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return core.makeConfig(Object.fromEntries(given) as ConfigOptions);
}

/**
 * Creates a member as it is after a start at the time `now`, in ms: a follower that knows no
 * leader. Throws `ConfigError` for an invalid option, or if `restored` contradicts itself.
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
 * a refusal if the input can't be carried out. Throws `ConfigError` for a value of the wrong type,
 * and then leaves `raft` as it was.
 */
export function step(raft: Raft, input: Input, now: number): core.StepResult {
  RAFT(raft, "raft");
  INPUT(input, "input");
  NUMBER(now, "now");
  return core.step(raft, input, now);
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

/** Checks a union of objects with a `kind`. The compiler demands the fields of every kind. */
function unionOf<T extends { readonly kind: string }>(
  kinds: Readonly<Record<T["kind"], Readonly<Record<string, Check>>>>,
): Check {
  const hasKind = objectWith({ kind: oneOf(Object.keys(kinds)) });
  const all = Object.entries<Readonly<Record<string, Check>>>(kinds);
  const checks = new Map(all.map(([kind, fields]) => [kind, objectWith(fields)]));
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
const OPTIONS = objectWith(OPTION_FIELDS);

const RESTORED = objectWith({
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

const INPUT = unionOf<Input>({
  received: { message: MESSAGE },
  tick: { successors: optional(IDS) },
  propose: {
    commands: listOf(BYTES),
    entryKind: optional(oneOf(["command", "service"])),
    forwardedBy: optional(COUNT),
  },
  read: { id: NUMBER },
  persisted: { seq: COUNT },
  applied: { index: COUNT },
  "snapshot-taken": { index: COUNT, neededAfter: optional(COUNT) },
  "snapshot-checked": { index: COUNT, term: COUNT, ok: FLAG },
  "snapshot-unreadable": { to: ID, index: COUNT },
  founded: { id: ID, members: MEMBERS },
  "change-members": { voters: IDS, learners: IDS, nodes: NODES, ifVersion: optional(COUNT) },
  transfer: { to: optional(ID) },
  unreachable: { peer: ID, isDown: optional(FLAG) },
});
