/**
 * Finds where a server waits for a reply instead of sending. On the course's network many calls are
 * slow, so a slow call is a clue only if its caller neglects a connected peer for the whole time.
 */

import type { Call, Demand, EventOf, Run } from "../world/run.ts";
import { rpcOf } from "./rpc.ts";

/** A leader sends heartbeats more often than this, and a candidate asks all its peers at once. */
const SILENCE_MS_MIN = { leader: 350, candidate: 100 };
/** After a call has returned, its caller may sleep until the next heartbeat is due. */
const HEARTBEAT_MS = 160;

/** A time in which a leader or candidate sends a connected peer nothing, and has an open call. */
export interface Silence {
  readonly state: EventOf<"state">;
  readonly peer: number;
  readonly ms: number;
  /** The open call, and how long its caller has waited for it in all. */
  readonly send: EventOf<"send">;
  readonly waitedMs: number;
}

/** The silences during a demand, the longest first. */
export function silencesOf({ events }: Run, demand: Demand): Silence[] {
  const ends = new Map<Call, number>();
  for (const event of events) {
    if (event.kind === "return" || event.kind === "lost") ends.set(event.call, event.at);
  }
  const endOf = ({ call }: EventOf<"send">): number => ends.get(call) ?? demand.until;
  const silences = demand.servers.flatMap((id) => {
    const local = events.filter(({ on }) => on === id);
    const sends = local.filter((event): event is EventOf<"send"> => event.kind === "send");
    const states = local.filter((event) => event.kind === "state");
    const gaps = states.flatMap((state, k) =>
      gapsOf(state, states[k + 1]?.at ?? demand.until, sends, demand),
    );
    return gaps.flatMap(({ state, peer, from, to }): Silence[] => {
      const open = sends.filter(
        (send) =>
          send.at < Math.min(to, from + HEARTBEAT_MS) &&
          endOf(send) > Math.max(from, to - HEARTBEAT_MS),
      );
      const toPeer = open.filter(({ call }) => state.isLeader && call.to === peer);
      // A new leader often has a vote request open, but that rarely holds up its heartbeats.
      const append = toPeer.findLast(({ call }) => rpcOf(call)?.kind === "append");
      const send = append ?? toPeer.at(-1) ?? open.findLast(({ at }) => at >= state.at);
      return send ? [{ state, peer, ms: to - from, send, waitedMs: endOf(send) - send.at }] : [];
    });
  });
  return silences.sort((a, b) => b.ms - a.ms);
}

/** The long times without a message to a peer, while a server stays in one term and role. */
function gapsOf(
  state: EventOf<"state">,
  end: number,
  sends: readonly EventOf<"send">[],
  { since, servers }: Demand,
): { state: EventOf<"state">; peer: number; from: number; to: number }[] {
  const sent = sends.filter(({ at }) => at >= state.at && at < end);
  const begin = state.isLeader ? state.at : sent[0]?.at;
  if (begin === undefined) return [];
  const minMs = state.isLeader ? SILENCE_MS_MIN.leader : SILENCE_MS_MIN.candidate;
  return servers
    .filter((peer) => peer !== state.on)
    .flatMap((peer) => {
      const times = sent.filter(({ call }) => call.to === peer).map(({ at }) => at);
      // A candidate needs to ask each peer only once.
      const starts = state.isLeader ? [begin, ...times] : [begin];
      return starts.map((from, k) => ({ state, peer, from, to: times[k] ?? end }));
    })
    .filter(({ from, to }) => to - Math.max(from, since) > minMs);
}
