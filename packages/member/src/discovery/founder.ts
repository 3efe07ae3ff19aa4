/**
 * Founds a cluster among replicas that have no list: seat 1 does so with the two other seats
 * (discovery-4), or an operator has one replica do it alone (discovery-7). Replicas are never
 * counted, because three that are added while the first three are down would found a second one.
 */

import type { Clock, Replica } from "@holdfast/replica";
import type { DiscoveringNode } from "@holdfast/replica/internal";
import { listed } from "@holdfast/replica/internal";
import type { Restorer } from "../backups/restorer.ts";
import { MembersError, notYet } from "../membership/members-error.ts";
import { backupsElsewhere, foundingAdvice, ONLY_FIRST_FOUNDS } from "./advice.ts";
import { DRAWN_MIN, SEATS } from "./numbers.ts";
import { type Obstacle, obstacleTo } from "./obstacles.ts";
import type { Survey } from "./survey.ts";
import type { Who } from "./who.ts";

export interface FounderOptions {
  /** The name that has an address for each replica, as `host:port`. */
  readonly name: string;
  readonly clock: Clock;
  /** The command that makes the replica at this address found a cluster. */
  readonly initCommand?: (address: string) => string;
  /** Gets a line for the log, as the predicate of a sentence about this replica. */
  readonly report?: (text: string) => void;
}

interface FounderParts {
  readonly node: DiscoveringNode;
  readonly survey: Survey;
  readonly who: () => Who;
}

/** Time for replicas that have just started, and for DNS to have them. */
const INIT_MS_MAX = 12_000;
const POLL_MS = 20;

export class Founder {
  /** `init` is in progress. The other replicas must not count this one as empty meanwhile. */
  isInitializing = false;
  /** Undefined without the option `backup`. */
  restorer: Restorer | undefined;
  readonly #options: FounderOptions;
  readonly #parts: FounderParts;

  constructor(options: FounderOptions, parts: FounderParts) {
    this.#options = options;
    this.#parts = parts;
  }

  /** What this empty replica waits for, as the predicate of a sentence. */
  get trouble(): string {
    const obstacle = this.#obstacle;
    if (obstacle !== undefined && obstacle.kind !== "brief") return obstacle.text;
    const [own, { neighbors }] = [this.#parts.who(), this.#parts.survey];
    const backups = { hasBackups: this.#holder !== undefined, veto: this.restorer?.veto };
    return foundingAdvice({ own, neighbors, ...backups, ...this.#options });
  }

  /**
   * The addresses of all other replicas, while the seats could found a cluster with them. Any of
   * them may then restore a backup in its place (restore-5).
   */
  get otherFounders(): readonly string[] | undefined {
    const all = [this.#parts.who(), ...this.#parts.survey.neighbors];
    const hasSeats = SEATS.every((seat) => all.some(({ number }) => number === seat));
    return hasSeats ? this.#emptyOthers : undefined;
  }

  /** Called after each round of the survey. */
  foundWithSeats(): void {
    const { survey, who } = this.#parts;
    const own = who();
    if (own.number !== 1 || own.state !== "empty" || this.#obstacle !== undefined) return;
    const others = survey.neighbors.filter(({ number }) => SEATS.includes(number));
    if (others.length === SEATS.length - 1 && !this.#holder) this.#found(others);
  }

  /** Makes this replica a cluster of one. Rejects with `MembersError` if nothing was changed. */
  async init(replica: Pick<Replica<unknown>, "pause" | "status">): Promise<void> {
    if (this.isInitializing) throw notYet("busy", "another holdfast init is running here");
    const isRunning = (): boolean => replica.status().state === "running";
    this.isInitializing = true;
    try {
      await this.#foundAlone(isRunning);
    } finally {
      this.isInitializing = false;
    }
    while (this.#parts.node.identity.founding === undefined) {
      if (!isRunning()) throw new Error("This replica has stopped while it founded the cluster");
      await replica.pause(POLL_MS, undefined);
    }
  }

  async #foundAlone(isRunning: () => boolean): Promise<void> {
    const { clock } = this.#options;
    const until = clock.now() + INIT_MS_MAX;
    this.#checkMayInit();
    for (;;) {
      // Of two replicas that get the command at once, at least one then sees the other at work.
      await this.#parts.survey.next();
      if (!isRunning()) throw notYet("other", "this replica has stopped");
      this.#checkMayInit();
      const obstacle = this.#obstacle;
      if (obstacle === undefined) return this.#holder ? await this.#restore() : this.#found([]);
      if (obstacle.kind === "lasting" || clock.now() >= until) {
        throw notYet("other", `this replica ${obstacle.text}`);
      }
    }
  }

  async #restore(): Promise<void> {
    await this.restorer?.restoreHere(() => this.#emptyOthers);
    if (this.#parts.node.joining.isDone) return;
    const why = this.restorer?.veto;
    if (why !== undefined) throw notYet("other", `this replica ${why}`);
    throw notYet("other", backupsElsewhere(this.#parts.who(), this.#holder?.address));
  }

  /** A replica that doesn't allow an empty cluster, because it may have a backup to restore. */
  get #holder(): Who | undefined {
    return [this.#parts.who(), ...this.#parts.survey.answers].find((one) => one.hasBackups);
  }

  get #emptyOthers(): readonly string[] | undefined {
    if (this.#obstacle !== undefined) return undefined;
    return this.#parts.survey.answers.map(({ address }) => address);
  }

  #checkMayInit(): void {
    const { node, survey } = this.#parts;
    const { clusterId, number } = node.identity;
    if (clusterId !== 0 || node.joining.isDone) {
      throw new MembersError("This replica belongs to a cluster already, so nothing was changed");
    }
    // Seat 1 may found a cluster at any time, and can't know of a command that another one gets.
    const numbers = [number, ...survey.answers.map((who) => who.number)];
    if (number === 1 || numbers.every((one) => one >= DRAWN_MIN)) return;
    throw notYet("other", ONLY_FIRST_FOUNDS);
  }

  get #obstacle(): Obstacle | undefined {
    const { name, clock } = this.#options;
    return obstacleTo(this.#parts.who(), this.#parts.survey, name, clock.now());
  }

  /** The others take the founding record when this replica calls them. */
  #found(others: readonly Who[]): void {
    const founders = [this.#parts.who(), ...others]
      .map(({ number: id, storeId, address }) => ({ id, storeId, address }))
      .sort((a, b) => a.id - b.id);
    this.#parts.node.joining.found(founders);
    const how = others.length === 0 ? "of one" : `with ${listed(others.map((one) => one.number))}`;
    this.#options.report?.(`founds a new cluster ${how}`);
  }
}
