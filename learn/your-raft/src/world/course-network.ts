/** The network of the course's tests. A call that gets no reply can take seconds to return. */

import { Random, type Scheduler } from "@holdfast/virtual";
import { Network, type Packet } from "./network.ts";
import type { Plan } from "./plan.ts";

/** The course's servers share a process, so a message takes almost no time. */
const LATENCY_MS = 0.2;
const CUT_OFF_MS_MAX = 7000;
const REQUEST_DELAY_MS_MAX = 27;
const SLOW_REPLY = { minMs: 200, spreadMs: 2000 };

/** The servers in `side` reach no server at all, not even each other. */
export class CourseNetwork extends Network {
  /** The delay of a lost packet is all the time that its caller waits. */
  override readonly lossNoticedMs: number = 0;
  /** Whether a tenth of the messages is lost, and requests are delayed a little. */
  isUnreliable = false;
  /** Whether two thirds of the replies take 0.2 to 2.2 s. */
  hasSlowReplies = false;
  readonly #random: Random;
  readonly #scheduler: Scheduler;

  constructor(plan: Plan, scheduler: Scheduler) {
    super(plan, scheduler);
    this.#random = new Random(plan.seed).fork("network");
    this.#scheduler = scheduler;
  }

  override carry(packet: Packet): void {
    const isCut = this.side.includes(packet.from) || this.side.includes(packet.to);
    const isLost = isCut || (this.isUnreliable && this.#random.chance(1, 10));
    const delayMs = packet.leg === "request" ? this.#requestMs(isCut) : this.#replyMs(isLost);
    this.#scheduler.after(LATENCY_MS + delayMs, () => (isLost ? packet.lose() : packet.arrive()));
  }

  #requestMs(isCut: boolean): number {
    if (isCut) return this.#random.below(CUT_OFF_MS_MAX);
    return this.isUnreliable ? this.#random.below(REQUEST_DELAY_MS_MAX) : 0;
  }

  #replyMs(isLost: boolean): number {
    const random = this.#random;
    if (isLost || !this.hasSlowReplies || random.chance(1, 3)) return 0;
    return SLOW_REPLY.minMs + random.below(1 + random.below(SLOW_REPLY.spreadMs));
  }
}
