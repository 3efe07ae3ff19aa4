/** The network loses, delays and reorders messages. Like the lab's, it never duplicates one. */

import { Random, type Scheduler } from "@holdfast/virtual";
import type { Plan } from "./plan.ts";

/** The time that a message takes without faults. */
export const LATENCY_MS = 2;
/** Calls that repeat without end would use up a run's steps, so a calm network slows down. */
const CONGESTION = { afterPackets: 1000, delayMs: 10 };

/** A request or a reply in flight. Exactly one of its functions is called. */
export interface Packet {
  readonly leg: "request" | "reply";
  readonly from: number;
  readonly to: number;
  arrive(): void;
  lose(): void;
}

/** The network of one run. */
export class Network {
  /** A call whose request or reply is lost returns false after this long. */
  readonly lossNoticedMs: number = 50;
  /** These servers reach each other, and so do all others. */
  side: readonly number[] = [];
  /** Selects packets to hold, although no partition stops them. */
  holds: ((packet: Packet) => boolean) | undefined;
  /** A calm network has no random losses or delays. */
  isCalm = false;
  #calmPackets = 0;
  readonly #plan: Plan;
  readonly #scheduler: Scheduler;
  readonly #held: Packet[] = [];
  /** Each link has its own random stream, so that removing a move disturbs few other messages. */
  readonly #streams = new Map<string, Random>();

  constructor(plan: Plan, scheduler: Scheduler) {
    this.#plan = plan;
    this.#scheduler = scheduler;
  }

  carry(packet: Packet): void {
    const { seed, lossPercent, heldPercent, jitterMs } = this.#plan;
    const link = `${seed}/${packet.leg}/${packet.from}/${packet.to}`;
    const random = this.#streams.get(link) ?? new Random(link);
    this.#streams.set(link, random);
    const isLost = random.chance(lossPercent, 100) && !this.isCalm;
    const survivesPartition = random.chance(heldPercent, 100);
    const calmMs =
      this.isCalm && ++this.#calmPackets > CONGESTION.afterPackets ? CONGESTION.delayMs : 0;
    const delayMs = this.isCalm ? calmMs : random.below(random.below(jitterMs));
    this.#scheduler.after(LATENCY_MS + delayMs, () => {
      const isCut = this.side.includes(packet.from) !== this.side.includes(packet.to);
      if (isLost || (isCut && !survivesPartition)) packet.lose();
      else if (isCut || this.holds?.(packet)) this.#held.push(packet);
      else packet.arrive();
    });
  }

  /** Delivers the held packets, even across a partition. */
  release(order: "oldest-first" | "newest-first"): void {
    if (order === "newest-first") this.#held.reverse();
    for (const packet of this.#held.splice(0)) this.#scheduler.after(0, () => packet.arrive());
  }
}
