/** Follows the packets that are worth drawing. Most are heartbeats, which say nothing new. */

import type { AppendResponse, Raft } from "@holdfast/raft";
import type { TraceMessage } from "@holdfast/trace";
import type { Cell, Draft, Flight } from "./history.ts";
import { cellOf } from "./letters.ts";

/** One direction between two members. */
interface Route {
  /** What the last packet of each kind said, if saying it again would be no news. */
  readonly said: Map<string, string>;
  /** What was lost since the last delivery. */
  readonly lost: Set<string>;
  /** The request that the sender has last used to confirm a read. */
  askedSeq: number;
  /** The sender has refused a read, and hasn't led since. */
  isRefusing: boolean;
  /** The last AppendEntries, if it was a heartbeat that is not drawn. */
  heartbeat: Flight | undefined;
}

export class FlightLog {
  readonly flights: Draft<Flight>[] = [];
  readonly #inFlight = new Map<number, Draft<Flight>>();
  readonly #routes = new Map<string, Route>();

  /** `raft` is the state of the sender. */
  sent(packet: number, at: number, message: TraceMessage, raft: Raft): void {
    const entries = entriesIn(message, raft);
    const letters = entries.map(({ letter }) => letter).join("");
    const flight = { at, endAt: undefined, message, entries, letters, isLost: false };
    const isNews = this.#isNews(message, raft);
    this.#inFlight.set(packet, flight);
    if (message.kind === "append-request") {
      this.#route(message.from, message.to).heartbeat = isNews ? undefined : flight;
    }
    if (!isNews) return;
    if (message.kind === "append-response") this.#reveal(message);
    this.flights.push(flight);
  }

  ended(packet: number, at: number, isLost: boolean): void {
    const flight = this.#inFlight.get(packet);
    if (flight === undefined) return;
    this.#inFlight.delete(packet);
    Object.assign(flight, { endAt: at, isLost });
    const { from, to, kind, term } = flight.message;
    const { lost } = this.#route(from, to);
    const gist = `${kind} ${term} ${flight.letters}`;
    if (!isLost) lost.clear();
    else if (!this.flights.includes(flight)) return;
    else if (lost.has(gist)) this.flights.splice(this.flights.lastIndexOf(flight), 1);
    else lost.add(gist);
  }

  /** An answer that is drawn makes no sense without the heartbeat that it answers. */
  #reveal({ from, to, seq }: AppendResponse): void {
    const route = this.#route(to, from);
    const { heartbeat } = route;
    if (heartbeat?.message.kind !== "append-request" || heartbeat.endAt === undefined) return;
    // The answer to a leader of an earlier term has no number.
    if (seq !== 0 && seq !== heartbeat.message.seq) return;
    route.heartbeat = undefined;
    this.flights.splice(
      this.flights.findLastIndex(({ at }) => at <= heartbeat.at) + 1,
      0,
      heartbeat,
    );
  }

  #isNews(message: TraceMessage, raft: Raft): boolean {
    const route = this.#route(message.from, message.to);
    const isChange = (topic: string, gist: string): boolean => {
      const before = route.said.get(topic);
      route.said.set(topic, gist);
      return before !== gist;
    };
    if (message.kind === "append-request") {
      route.isRefusing = false;
      if (message.entries.length > 0) return true;
      const read = raft.reads.at(-1);
      if (read === undefined || !isChange("read", `${message.term} ${read.id}`)) return false;
      route.askedSeq = message.seq;
      return true;
    }
    // A follower asks again and again for as long as its old leader refuses to confirm a read.
    if (message.kind === "read-request") return !this.#route(message.to, message.from).isRefusing;
    if (message.kind === "read-response") {
      const wasRefusing = route.isRefusing;
      route.isRefusing = message.index === 0;
      return !(wasRefusing && route.isRefusing);
    }
    if (message.kind !== "append-response") return true;
    const { accepted, term, index, seq } = message;
    const isAsked = seq > 0 && seq === this.#route(message.to, message.from).askedSeq;
    return isChange(`answer ${accepted}`, `${term} ${index}`) || isAsked;
  }

  #route(from: number, to: number): Route {
    const name = `${from} ${to}`;
    const route = this.#routes.get(name) ?? {
      said: new Map(),
      lost: new Set(),
      askedSeq: 0,
      isRefusing: false,
      heartbeat: undefined,
    };
    this.#routes.set(name, route);
    return route;
  }
}

function entriesIn(message: TraceMessage, { log }: Raft): readonly Cell[] {
  if (message.kind !== "append-request") return [];
  return message.entries
    .flatMap(([first, count]) => log.slice(first, Math.min(log.lastIndex, first + count - 1)))
    .map(cellOf);
}
