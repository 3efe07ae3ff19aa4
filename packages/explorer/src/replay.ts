/** Replays a history move by move, and describes what happened. */

import { assert, type Message, narrate, narrateMessage } from "@holdfast/raft";
import type { Invariant, Violation } from "./invariants.ts";
import { type Move, moveOf } from "./move.ts";
import type { Scope } from "./scope.ts";
import { CORE, type Core } from "./server.ts";
import { perform, type Turn } from "./turn.ts";
import { beginning, type World } from "./world.ts";

/** A history, and the options of the search that found it. */
export interface ReplayOptions {
  readonly scope: Scope;
  /** From `Finding.moves`. */
  readonly moves: readonly number[];
  /** As given to `explore`. */
  readonly core?: Core;
  /** As given to `explore`. */
  readonly ignored?: readonly Invariant[];
}

/** The end of a history, and how it got there. */
export interface Replay {
  readonly world: World;
  /** The invariant that the last move broke, if any. */
  readonly violation: Violation | undefined;
  /** A line for each move, followed by indented lines for its effects. */
  readonly story: readonly string[];
}

/** Replays the moves from the start up to the first violation. */
export function replay({ scope, moves, core = CORE, ignored = [] }: ReplayOptions): Replay {
  const rules = { scope, core, ignored };
  const story: string[] = [];
  let world = beginning(scope);
  for (const code of moves) {
    const move = moveOf(code);
    story.push(describeMove(world, move));
    const turn = perform(world, move, rules);
    for (const line of describeOutcome(turn, move, world)) story.push(`    ${line}`);
    const { wire } = turn.world;
    const left = turn.sent.filter((_, at) => (move.lost & (1 << at)) === 0);
    world = { ...turn.world, wire: [...wire, ...left] };
    if (turn.violation !== undefined) {
      story.push(`broken: ${turn.violation.invariant}: ${turn.violation.detail}`);
      return { world, violation: turn.violation, story };
    }
  }
  return { world, violation: undefined, story };
}

function describeMove({ wire }: World, { kind, target, detail }: Move): string {
  switch (kind) {
    case "deliver": {
      const message = wire[target];
      assert(message !== undefined, "replay: no such message");
      return `${detail === 1 ? "arrives, and a copy stays in flight" : "arrives"}: ${narrateMessage(message)}`;
    }
    case "timeout":
      return `${target}: election timeout`;
    case "propose":
      return `${target}: a client proposes a command`;
    case "persist":
      return `${target}: the oldest write is on disk`;
    case "crash":
      return `${target}: crashes with ${detail} of its pending writes on disk, and restarts`;
    case "heartbeat":
      return `${target}: heartbeat timer`;
    case "give-up":
      return `${target}: gives up on unanswered requests`;
    case "unreachable":
      return `${target}: its transport reports ${detail} as unreachable`;
    case "quiet":
      return `${target}: has not heard from its leader for a while`;
    default:
      return `${target}: has not heard from a majority for too long`;
  }
}

/** What the server did, and which of its messages are lost. */
function describeOutcome({ events, sent, world }: Turn, move: Move, before: World): string[] {
  const at = (before.wire[move.kind === "deliver" ? move.target : -1]?.to ?? move.target) - 1;
  const writes =
    (world.servers[at]?.pending.length ?? 0) - (before.servers[at]?.pending.length ?? 0);
  return [
    ...events.map(narrate),
    ...(writes > 0 && move.kind !== "crash" ? ["queues a write"] : []),
    ...sent.map((message, index) => describeSent(message, (move.lost & (1 << index)) !== 0)),
  ];
}

function describeSent(message: Message, isLost: boolean): string {
  return `${isLost ? "sends, but it is lost" : "sends"}: ${narrateMessage(message)}`;
}
