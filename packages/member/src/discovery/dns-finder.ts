/**
 * What a replica without a list says about itself, and what the answers of the others amount to.
 * `replica/src/store/phase.ts` decides what follows from that.
 */

import { receiversOf } from "@holdfast/raft";
import type { Clock, DiscoveringNode, Finder, Finding } from "@holdfast/replica";
import { MEMBERS_MAX } from "../autopilot/policy.ts";
import { DRAWN_MIN, SEATS } from "../survey/numbers.ts";
import type { Survey } from "../survey/survey.ts";
import type { Who } from "../survey/who.ts";
import { ANSWER_MS, type Obstacle, obstacleTo } from "./obstacles.ts";

interface FinderParts {
  readonly name: string;
  readonly clock: Clock;
  readonly node: DiscoveringNode;
  readonly survey: Survey;
  /** See `Who.token`. */
  readonly token: number;
}

/**
 * By then, nothing counts any more that an earlier directory of this replica has answered. The
 * margin is for clocks that run at different rates.
 */
const STARTING_MS = 1.1 * ANSWER_MS;

export class DnsFinder implements Finder {
  readonly #parts: FinderParts;
  readonly #startedAt: number;

  constructor(parts: FinderParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
  }

  who(): Who {
    const { node, survey, token } = this.#parts;
    const { identity, raft, entrance } = node;
    const { number, clusterId, nodeId } = identity;
    return {
      number,
      id: clusterId === 0 ? identity.joinedId : nodeId,
      clusterId,
      storeId: clusterId === 0 ? identity.storeId : 0,
      start: identity.start.number,
      token,
      state: this.#state,
      address: survey.address,
      answer: survey.answer,
      isFull: new Set([nodeId, ...receiversOf(raft.log.members)]).size >= MEMBERS_MAX,
      hasBackups: entrance.veto !== undefined,
      ...(node.proofRule.isClosed && { needsProof: true }),
    };
  }

  get obstacle(): Obstacle | undefined {
    const { name, clock, survey } = this.#parts;
    return obstacleTo(this.who(), survey, name, clock.now());
  }

  find(isChosen = false): Finding & { readonly by: "dns" } {
    const [own, { answers, neighbors }] = [this.who(), this.#parts.survey];
    const seats = [own, ...neighbors].filter(({ number }) => SEATS.includes(number));
    const founders = isChosen ? [own] : seats;
    return {
      by: "dns",
      isChosen,
      isAlone: answers.length === 0,
      areAllEmpty: this.obstacle === undefined,
      areAllWilling: !answers.some(({ hasBackups }) => hasBackups),
      areAllNeighbors: neighbors.length === answers.length,
      isFirst: own.number === 1,
      hasSeats: SEATS.every((seat) => seats.filter(({ number }) => number === seat).length === 1),
      isNumbered: [own, ...answers].some(({ number }) => number < DRAWN_MIN),
      founders: founders.map(({ number: id, storeId, address }) => ({ id, storeId, address })),
      others: answers.map(({ address }) => address),
    };
  }

  get #state(): Who["state"] {
    const { node, clock } = this.#parts;
    if (node.identity.clusterId !== 0) return "member";
    if (node.entrance.is("entering")) return "founding";
    if (clock.now() - this.#startedAt <= STARTING_MS) return "starting";
    return node.entrance.is("initializing") ? "founding" : "empty";
  }
}
