/**
 * Draws the options of the core and the replica, with extreme values, as most planted bugs need
 * one (fault:options-differ). Fig. 8, for example, needs one entry per message.
 */

import { makeConfig, membersOf, type NodeId } from "@holdfast/raft";
import type { Dice } from "./dice.ts";
import { commandBytes, operationsPerSecond, stateBytes } from "./draw-load.ts";
import type { Pace } from "./pace.ts";
import type { Knobs, Load, Settings } from "./settings.ts";

/** Settings that the options must fit. */
export interface KnobFrame {
  readonly pace: Pace;
  readonly load: Load;
  readonly seconds: number;
  /** Options fixed by the recipe or the profile. */
  readonly fixed: Knobs;
}

/** Common options, and the options of nodes that differ from them. */
export function drawKnobs(
  dice: Dice,
  ids: readonly NodeId[],
  frame: KnobFrame,
): { readonly knobs: Knobs; readonly nodeKnobs: Record<NodeId, Knobs> } {
  const knobs = drawAll(dice.fork("all"), frame);
  const nodeKnobs: Record<NodeId, Knobs> = {};
  const differs = dice.fork("differs").chance(25);
  for (const id of ids) {
    const own = differs ? drawDifferences(dice.fork(id), frame) : {};
    for (const field of Object.keys(frame.fixed)) delete own[field];
    if (Object.keys(own).length > 0) nodeKnobs[id] = own;
  }
  return { knobs, nodeKnobs };
}

/** Groups of options that may differ between nodes. */
const GROUPS: readonly (readonly (keyof Knobs)[])[] = [
  ["preVote"],
  ["checkQuorum"],
  ["noop", "proposalsMax"],
  [
    "messageBytesMax",
    "windowMessages",
    "windowBytes",
    "retransmitMs",
    "coalesceMs",
    "commitIndexDelayMs",
  ],
  ["segmentBytes", "preallocate"],
  ["snapshotEveryEntries", "snapshotEveryBytes"],
  ["trailingEntries", "trailingBytes", "snapshotsKept"],
  ["snapshotChunkBytes", "snapshotBytesPerSecond"],
  ["applySliceMs"],
];

function drawDifferences(dice: Dice, frame: KnobFrame): Record<string, unknown> {
  const other: Knobs = drawAll(dice.fork("other"), frame);
  const own: Record<string, unknown> = {};
  for (const group of GROUPS) {
    if (!dice.chance(25)) continue;
    for (const field of group) own[field] = other[field];
  }
  return own;
}

function drawAll(dice: Dice, frame: KnobFrame): Knobs {
  return {
    ...frame.pace.timing,
    ...drawRules(dice.fork("rules")),
    ...drawReplication(dice.fork("replication"), frame),
    ...drawStorage(dice.fork("storage"), frame),
    ...frame.fixed,
  };
}

function drawRules(dice: Dice): Knobs {
  const rules = {
    preVote: dice.chance(80),
    checkQuorum: dice.chance(75),
    noop: dice.chance(85),
    applySliceMs: dice.pick([0.1, 1, 5, 50]),
    proposalsMax: dice.chance(70) ? 10_000 : dice.spreadWhole(1, 64),
  };
  // Without a no-op, only a new command commits what a leader has from earlier terms (§8). If those
  // already reach its limit, it refuses every new one (seed 95022185 with 3 nodes).
  return rules.noop ? rules : { ...rules, proposalsMax: 10_000 };
}

/** From one entry at a time to everything at once. */
function drawReplication(dice: Dice, { pace, load, ...frame }: KnobFrame): Knobs {
  const { timing } = pace;
  const command = commandBytes(load);
  const answerMs = 2 * pace.packetMs + pace.syncMs;
  const isCoalescing = dice.chance(25);
  // On a network without order, a follower may take only one message of each turn (seed 5006223 of
  // the store).
  const turnMax = 500 / operationsPerSecond(load);
  const coalesceMax = Math.max(1, Math.floor(Math.min(pace.shortMs / 20, turnMax)));
  const coalesceMs = isCoalescing ? dice.spreadWhole(1, coalesceMax) : 0;
  const window = widened({ pace, load, ...frame }, Math.max(answerMs, coalesceMs), {
    messageBytesMax: dice.pick([1, 1, 64, 512, 4096, 1 << 16, 1 << 20]),
    windowMessages: dice.pick([1, 2, 4, 16, 64, 256]),
    windowBytes: dice.pick([1, 200, 2000, 1 << 16, 8 << 20, 8 << 20]),
  });
  return {
    ...window,
    coalesceMs: timing.heartbeatMs + coalesceMs < timing.electionTimeoutMs ? coalesceMs : 0,
    commitIndexDelayMs: dice.fork("news").pick([0, 5, 5, 2 * timing.heartbeatMs]),
    // Longer than a response takes, or everything would count as lost.
    retransmitMs: dice.spreadWhole(
      Math.ceil(2 * answerMs + 2),
      Math.max(3 * answerMs, pace.longMs),
    ),
    commandBytesMax: Math.max(2 * command, dice.pick([1, 1 << 16, 8 << 20])),
    uncommittedBytesMax: Math.max(4 * command, dice.pick([1, 64 * command, 1 << 20, 64 << 20])),
  };
}

interface Window {
  readonly messageBytesMax: number;
  readonly windowMessages: number;
  readonly windowBytes: number;
}

/**
 * Enlarges the window until it can carry the load, and the whole log within a few election
 * timeouts. Otherwise the plan would only show a growing backlog.
 */
function widened(frame: KnobFrame, turnMs: number, window: Window): Window {
  const { load, seconds, pace } = frame;
  const rate = operationsPerSecond(load);
  const all = rate * seconds * (1 - load.reads / 1000);
  const least = Math.max(4 * rate, (1000 * all) / (4 * pace.longMs));
  const entry = commandBytes(load);
  let { messageBytesMax, windowMessages, windowBytes } = window;
  for (;;) {
    const perMessage = Math.max(1, Math.floor(messageBytesMax / entry));
    const inFlight = Math.min(windowMessages, Math.ceil(windowBytes / (perMessage * entry)));
    if ((inFlight * perMessage * 1000) / turnMs >= least) break;
    if (inFlight < windowMessages) windowBytes *= 4;
    else if (windowMessages < 64) windowMessages *= 2;
    else messageBytesMax = Math.max(entry, messageBytesMax) * 2;
  }
  return { messageBytesMax, windowMessages, windowBytes };
}

/** From one batch per segment and a snapshot every three entries upwards. */
function drawStorage(dice: Dice, { pace, load, seconds }: KnobFrame): Knobs {
  const state = stateBytes(load, seconds);
  const isHeavy = state > 8000 || operationsPerSecond(load) > 60;
  const every = dice.pick([...(isHeavy ? [] : [3, 10, 10]), 40, 40, 150, 150, 1000, 0, 0]);
  const chunkMs = 2 * pace.packetMs + 0.5;
  const chunksMax = Math.max(4, Math.min(400, Math.floor((3 * pace.longMs) / chunkMs)));
  const leastChunk = Math.ceil(state / chunksMax);
  const isSlow = dice.fork("rate").chance(15);
  const chunks = [1, 7, 64, 512, 4096, 1 << 16, 256 << 10];
  return {
    segmentBytes: dice.chance(4) ? 512 : 4096 * dice.pick([1, 1, 4, 4, 16, 64]),
    preallocate: dice.chance(50),
    snapshotChunkBytes: Math.max(leastChunk, dice.pick(chunks)),
    // Slow enough that the pauses add up to an election timeout.
    snapshotBytesPerSecond: isSlow ? Math.ceil((1000 * state) / pace.longMs) : 0,
    snapshotEveryEntries: every,
    snapshotEveryBytes: dice.chance(isHeavy ? 97 : 85) ? 0 : dice.spreadWhole(500, 20_000),
    trailingEntries: dice.pick([0, 0, 1, 10, 10, 100, 5000]),
    trailingBytes: dice.chance(50) ? 64 << 20 : dice.spreadWhole(100, 20_000),
    // Mostly one: more make the log longer, so that fewer snapshots are sent.
    snapshotsKept: dice.pick([1, 1, 1, 1, 2, 2, 2, 3]),
    ...drawLogMemory(dice.fork("log memory")),
  };
}

/** From a single entry to a few dozen. With the default, no run would unload any. */
function drawLogMemory(dice: Dice): Knobs {
  return dice.chance(20) ? { logMemoryBytes: dice.spreadWhole(1, 10_000) } : {};
}

/** The options of one node. */
export function knobsOf(plan: Pick<Settings, "knobs" | "nodeKnobs">, id: NodeId): Knobs {
  return { ...plan.knobs, ...plan.nodeKnobs[id] };
}

/** Throws `ConfigError` if the core refuses the options of this node. */
export function checkKnobs(
  plan: Pick<Settings, "nodes" | "knobs" | "nodeKnobs">,
  id: NodeId,
): void {
  const voters = Array.from({ length: plan.nodes }, (_, at) => at + 1);
  const { knobs, nodeKnobs } = plan;
  makeConfig({ id, members: membersOf(voters), ...knobsOf({ knobs, nodeKnobs }, id) });
}
