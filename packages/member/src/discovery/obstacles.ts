/**
 * What forbids an empty replica to found a cluster (discovery-5). DNS can't show that no cluster
 * exists: three empty replicas that see only each other look like a new deployment. So it may
 * forbid a founding, but never permits one.
 */

import { unprovenText } from "@holdfast/replica";
import { MEMBERS_MAX } from "../autopilot/policy.ts";
import { DRAWN_MIN, SEATS } from "../survey/numbers.ts";
import type { Survey } from "../survey/survey.ts";
import type { Who } from "../survey/who.ts";

export interface Obstacle {
  /** The predicate of a sentence about this replica. */
  readonly text: string;
  /**
   * - `lasting`: there is a cluster, or an operator must act.
   * - `passing`: it may end soon, or last if something is broken.
   * - `brief`: it is part of every start.
   */
  readonly kind: "lasting" | "passing" | "brief";
}

/** An answer counts for this long from the question, in ms (discovery-6). */
export const ANSWER_MS = 5000;

/** Undefined if every address of the name has just answered that it is empty. */
export function obstacleTo(
  own: Who,
  survey: Survey,
  name: string,
  now: number,
): Obstacle | undefined {
  const { round, answers } = survey;
  if (round === undefined) return { kind: "passing", text: `waits for DNS to answer for ${name}` };
  const passing = (text: string): Obstacle => ({ kind: "passing", text });
  if (round.failure !== undefined) {
    return passing(`can't find the others: ${round.failure}; it goes on once DNS answers`);
  }
  const lasting = twinsIn(own, survey.neighbors) ?? clusterIn(own, survey, name);
  if (lasting !== undefined) return { kind: "lasting", text: lasting };
  const allSilent = round.replies.filter((one) => one.kind === "silent");
  const itself = allSilent.find(({ address }) => survey.isOwn(address));
  if (itself !== undefined) {
    return passing(
      `gets no answer from ${itself.address}, which is its own address (${itself.why}): each ` +
        "replica must reach itself, so let its port bypass any sidecar or firewall",
    );
  }
  const [silent] = allSilent;
  // Such a replica runs, and the network's reason has the remedy.
  if (silent?.why.includes("HOLDFAST_SECRET") === true) {
    return passing(
      `waits for ${silent.address}, which is an address of ${name}, but ${silent.why}`,
    );
  }
  if (silent !== undefined) {
    return passing(
      `waits for ${silent.address}, which is an address of ${name} and may have data, but ` +
        `doesn't answer (${silent.why}): start that replica, or take it out of DNS; if it runs, ` +
        "let its port bypass any sidecar or firewall; if it is another program, set " +
        "HOLDFAST_DISCOVER to a name that has only the replicas",
    );
  }
  if (survey.isInDns(own.address) !== true) {
    return passing(
      `isn't among the addresses of ${name} (${survey.answer.join(", ") || "there are none"}): ` +
        "the name must have the address of each replica, also of those that aren't ready",
    );
  }
  const starting = [own, ...answers].find(({ state }) => state === "starting");
  if (starting !== undefined || now - round.askedAt > ANSWER_MS) {
    return { kind: "brief", text: `has yet to hear that all replicas of ${name} are empty` };
  }
  return undefined;
}

/** Twins in a seat could found two clusters. Others only wait until one of them is gone. */
function twinsIn(own: Who, neighbors: readonly Who[]): string | undefined {
  const twin = neighbors.find(({ number }) => number === own.number);
  if (twin !== undefined) {
    const remedy =
      own.number >= DRAWN_MIN
        ? "one of the two stops, and draws another at its next start"
        : "give each replica a HOLDFAST_ID of its own";
    return `has the same number as the replica at ${twin.address}: ${remedy}`;
  }
  if (neighbors.some(({ clusterId }) => clusterId !== 0)) return undefined;
  const seat = SEATS.find((one) => neighbors.filter(({ number }) => number === one).length > 1);
  if (seat === undefined) return undefined;
  return `finds two replicas with the number ${seat}: give each a HOLDFAST_ID of its own`;
}

function clusterIn(own: Who, survey: Survey, name: string): string | undefined {
  const [refusing] = survey.refusing;
  if (refusing !== undefined) {
    return (
      `waits for ${refusing}, which has a list of members or an earlier version: a cluster admits ` +
      "replicas once all its members use discovery"
    );
  }
  const member = survey.neighbors.find(({ state }) => state === "member");
  if (member?.needsProof === true) {
    return `has found a cluster at ${member.address}, but ${unprovenText(own.number)}`;
  }
  if (member?.isFull === true) {
    return (
      `has found a cluster at ${member.address}, which takes at most ${MEMBERS_MAX} members: ` +
      "run further replicas as clients; one that was scaled away makes way after replaceAfterMs"
    );
  }
  if (member !== undefined) {
    return (
      `has found a cluster at ${member.address}, and waits for its leader to admit it: ` +
      "if that lasts, do what the log of that member says"
    );
  }
  for (const reply of survey.round?.replies ?? []) {
    if (reply.kind !== "answered" || !survey.answers.includes(reply.who)) continue;
    if (reply.who.state === "founding") return `waits for ${reply.address}, which founds a cluster`;
    if (reply.who.state !== "member") continue;
    return (
      `has found a cluster at ${reply.address}, and waits until DNS gives both replicas both ` +
      `addresses for ${name}: until then it may be that of another deployment; if that lasts, ` +
      "give all replicas the same HOLDFAST_DISCOVER, with only their addresses"
    );
  }
  return undefined;
}
