/**
 * A member that finds the others by one DNS name, instead of a list. The host creates it, so that
 * programs without discovery, such as the playground, don't carry its code.
 */

import type { NodeId } from "@holdfast/raft";
import { assert } from "@holdfast/raft";
import type { Replica } from "@holdfast/replica";
import {
  crc32,
  type DiscoveringNode,
  FORMATS,
  listed,
  type Neighborhood,
  numberOf,
} from "@holdfast/replica";
import { Votes, type VotesParts } from "../autopilot/votes.ts";
import type { Restorer } from "../backups/restorer.ts";
import { parseAddress } from "../basics/address.ts";
import { guardTask } from "../basics/guard.ts";
import type { Meetings } from "../origin/meetings.ts";
import { isClaim } from "../origin/rival-rule.ts";
import { DRAWN_MIN, numberTaken, SEATS } from "../survey/numbers.ts";
import { Survey, type SurveyOptions, type SurveyParts } from "../survey/survey.ts";
import type { Who } from "../survey/who.ts";
import { foundingAdvice, missedVoters } from "./advice.ts";
import { creationDateOf } from "./created-file.ts";
import { DnsFinder } from "./dns-finder.ts";
import { heldAdvice } from "./held-advice.ts";
import { giveHints } from "./hints.ts";
import { initCluster } from "./init.ts";

export interface DiscoveryOptions extends SurveyOptions, Pick<VotesParts, "forgetAfterMs"> {
  /** The name that has an address for each replica, as `host:port`. */
  readonly name: string;
  /** The command that makes the replica at this address found a cluster. */
  readonly initCommand?: (address: string) => string;
  /** Gets a line for the log, as the predicate of a sentence about this replica. */
  readonly report?: (text: string) => void;
  /** Returns 32 random bits. */
  readonly random: () => number;
}

interface DiscoveryParts extends Pick<VotesParts, "preferred"> {
  readonly machine: VotesParts["machine"] & { readonly release: Uint8Array };
  readonly replica: Replica<unknown>;
  /** Sends a request as it is. Credentials must not go to an address that may be a stranger's. */
  readonly call: SurveyParts["call"];
  readonly restorer?: Restorer | undefined;
  readonly meetings: Meetings | undefined;
}

export class Discovery implements Neighborhood {
  readonly survey: Survey;
  /** A checksum of the name, by which backups show whose they are (restore-7). */
  readonly deployment: string;
  /** Undefined before the start. */
  votes: Votes | undefined;
  readonly #options: DiscoveryOptions;
  readonly #token: number;
  #attached: { node: DiscoveringNode; finder: DnsFinder } | undefined;
  #started: Pick<DiscoveryParts, "replica" | "restorer" | "meetings"> | undefined;
  #release: Uint8Array | undefined;
  #createdAt: number | undefined;
  /** The other cluster that it has last warned of. */
  #warnedOf = 0;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#token = options.random();
    this.survey = new Survey(options);
    const name = Uint8Array.from(options.name.toLowerCase(), (char) => char.charCodeAt(0));
    this.deployment = crc32(name).toString(16).padStart(8, "0");
  }

  get trouble(): string {
    const [{ entrance }, { obstacle }] = [this.#parts.node, this.finder];
    if (entrance.is("held")) return heldAdvice(this.survey, obstacle);
    if (obstacle !== undefined && obstacle.kind !== "brief") return obstacle.text;
    const [own, { answers, neighbors }] = [this.who(), this.survey];
    const hasBackups = [own, ...answers].some((one) => one.hasBackups);
    return foundingAdvice({ own, neighbors, hasBackups, veto: entrance.veto, ...this.#options });
  }

  get otherCluster(): string | undefined {
    const other = this.#neighborOfOtherCluster;
    if (other === undefined) return this.#missedVoters;
    const { clusterId } = this.#parts.node.identity;
    const remedy = "stop this replica, move its directory away, and start it again";
    const has = `the replica at ${other.address} has cluster ${other.clusterId}`;
    return other.restored?.from === clusterId
      ? `${has}, which was restored from this one: to join it, ${remedy}`
      : `${has} instead of ${clusterId}: if that is the right one, ${remedy}`;
  }

  /** See `Votes.departed`. */
  get departed(): readonly NodeId[] | undefined {
    return this.votes?.departed;
  }

  get finder(): DnsFinder {
    return this.#parts.finder;
  }

  attach(node: DiscoveringNode): void {
    const { survey } = this;
    const finder = new DnsFinder({ node, survey, token: this.#token, ...this.#options });
    this.#attached = { node, finder };
    giveHints(node, survey);
  }

  addressOf(id: NodeId, clusterId: number): string | undefined {
    return this.survey.neighbors.find((one) => one.id === id && one.clusterId === clusterId)
      ?.address;
  }

  addressAt(ip: string): string {
    return `${ip.includes(":") ? `[${ip}]` : ip}:${parseAddress(this.#options.name).port}`;
  }

  /** Call it once the replica is open. */
  async start(parts: DiscoveryParts): Promise<void> {
    const { replica, call, machine, preferred, restorer, meetings } = parts;
    const { node } = this.#parts;
    const { proofRule } = node;
    this.#started = { replica, restorer, meetings };
    this.#release = machine.release;
    if (node.identity.number >= DRAWN_MIN)
      this.#createdAt = await creationDateOf(replica, machine.date());
    const found = { survey: this.survey, createdAtOf: (id: NodeId) => this.#createdAtOf(id) };
    this.votes = new Votes({ ...this.#options, replica, machine, preferred, proofRule, ...found });
    this.survey.start({
      call,
      token: this.#token,
      isCurrent: ({ id, clusterId, start, address }) =>
        clusterId !== 0 &&
        clusterId === node.identity.clusterId &&
        replica.startOf(id) === start &&
        replica.announcedBy(id) === address &&
        (id === node.identity.nodeId || (replica.releases.has(id) && replica.reaches(id))),
      onRound: () =>
        guardTask(replica, () => {
          if (replica.status().state !== "running") return this.survey.close();
          giveHints(node, this.survey, replica);
          this.#meetNeighbors(machine);
        }),
    });
  }

  /** The answer to the call `who`. */
  who(): Who {
    const restored = this.#started?.meetings?.restored?.claim;
    const who = { createdAt: this.#createdAt, ...this.finder.who(), ...(restored && { restored }) };
    return who.clusterId === 0 ? { format: FORMATS.newest, release: this.#release, ...who } : who;
  }

  /**
   * Carries out `holdfast init`. Resolves with the cluster whose backup it has restored, if any.
   * Rejects with `MembersError` if nothing was changed.
   */
  async init(): Promise<{ readonly restoredFrom: number | undefined }> {
    assert(this.#started !== undefined, "discovery: a call before the start");
    await initCluster({ survey: this.survey, ...this.#options, ...this.#parts, ...this.#started });
    return { restoredFrom: this.#started.replica.origin?.clusterId };
  }

  close(): void {
    this.votes?.close();
    this.survey.close();
  }

  /** Makes the next move, unless a neighbor has this replica's number or was restored too. */
  #meetNeighbors(machine: DiscoveryParts["machine"]): void {
    const { node } = this.#parts;
    const [own, { neighbors }] = [this.who(), this.survey];
    const error = numberTaken(own, neighbors);
    if (error !== undefined) node.fail(error);
    else if (this.#givesWay(neighbors)) return;
    else if (node.entrance.isEmpty || node.entrance.is("held")) this.#advance();
    else this.#warnOfOtherCluster(own, machine);
  }

  #givesWay(neighbors: readonly Who[]): boolean {
    const member = this.#started?.meetings?.restored;
    if (member === undefined) return false;
    const claims = neighbors.map(({ restored, clusterId, number }) => ({
      ...restored,
      clusterId,
      number,
    }));
    member
      .yieldsTo(claims.filter(isClaim), this.survey.answer.length)
      .catch((error: Error) => member.replica.broken(error));
    return !member.isRunning;
  }

  /** Empty replicas exchange no hellos, so their answers stand in for these. */
  #notePrograms(): void {
    const { programs } = this.#parts.node.meeting;
    for (const { number, clusterId, storeId, format, release } of this.survey.neighbors) {
      if (clusterId !== 0 || !SEATS.includes(number)) continue;
      if (typeof format === "number" && release instanceof Uint8Array)
        programs.set(number, { storeId, formats: { ...FORMATS, newest: format }, release });
      else programs.delete(number);
    }
  }

  #advance(): void {
    this.#notePrograms();
    const [{ entrance, identity }, finding] = [this.#parts.node, this.finder.find()];
    if (entrance.advance(finding) !== "found") return;
    const others = finding.founders.map(({ id }) => id).filter((id) => id !== identity.number);
    this.#options.report?.(`founds a new cluster with ${listed(others)}`);
  }

  #warnOfOtherCluster(own: Who, machine: DiscoveryParts["machine"]): void {
    const other = this.#neighborOfOtherCluster;
    if (own.clusterId === 0 || other === undefined || other.clusterId === this.#warnedOf) return;
    this.#warnedOf = other.clusterId;
    const text =
      `belongs to cluster ${own.clusterId}, but the replica at ${other.address} has cluster ` +
      `${other.clusterId}, and clients may reach either: stop the replicas of the wrong one, ` +
      "move their directories away, and start them again";
    machine.observe({ kind: "other-cluster", subject: "", text });
  }

  #createdAtOf(id: NodeId): number | undefined {
    if (numberOf(id) < DRAWN_MIN) return undefined;
    if (id === this.#parts.node.identity.nodeId) return this.#createdAt;
    const who = this.survey.answers.find((one) => one.id === id);
    return who && (Number(who.createdAt) || 0);
  }

  /** Before the first round of the survey, the others have had no time to connect. */
  get #missedVoters(): string | undefined {
    const { identity, raft } = this.#parts.node;
    const ids = [identity.nodeId, ...this.survey.answers.map(({ id }) => id)];
    const isThere = (id: NodeId): boolean =>
      ids.includes(id) || this.#started?.replica.reaches(id) === true;
    return this.survey.round && missedVoters(raft.log.members, isThere);
  }

  get #neighborOfOtherCluster(): Who | undefined {
    const own = this.#parts.node.identity.clusterId;
    return this.survey.neighbors.find(
      ({ clusterId, restored }) => ![0, own].includes(clusterId) && restored?.stage !== "held",
    );
  }

  get #parts(): { node: DiscoveringNode; finder: DnsFinder } {
    assert(this.#attached !== undefined, "discovery: no replica is attached");
    return this.#attached;
  }
}
