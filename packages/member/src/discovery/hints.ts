/** Tells the replica where the survey has found the members (discovery-3). */

import type { NodeId } from "@holdfast/raft";
import type { DiscoveringNode, Replica } from "@holdfast/replica";
import type { Survey } from "../survey/survey.ts";

/** `starts` is undefined before the replica has heard any other node. */
export function giveHints(
  { identity, raft, contacts, records }: DiscoveringNode,
  survey: Survey,
  starts?: Pick<Replica<unknown>, "startOf">,
): void {
  const { nodes } = raft.log.members;
  // Members that still have a list check certificates against the host names in it (discovery-9).
  const keepsNames = survey.isInDns(survey.address) !== true || survey.refusing.length > 0;
  const addressFor = (id: NodeId, found: string): string => {
    const recorded = nodes.find((node) => node.id === id)?.address ?? "";
    return keepsNames && /^[^[]*[a-z]/i.test(recorded) ? recorded : found;
  };
  const members = survey.answers.filter(({ clusterId, address }) => {
    return clusterId !== 0 && clusterId === identity.clusterId && survey.isInDns(address);
  });
  // An empty directory comes last, so that it is the one which is tried for a member that is gone.
  const empty = survey.neighbors.filter(({ clusterId }) => clusterId === 0);
  const listed = new Map([...members, ...empty].map(({ number, address }) => [number, address]));
  const own = addressFor(identity.nodeId, survey.address);
  if (own !== contacts.announcedBy(identity.nodeId)) records.recheck(identity.nodeId);
  contacts.relist(listed.set(identity.number, own));
  for (const { id, address, start } of members) {
    // It may have moved since it has answered, and have said so in a hello.
    const isOutdated = start < (starts?.startOf(id) ?? 0);
    if (isOutdated || nodes.every((node) => node.id !== id)) continue;
    if (contacts.heard(id, addressFor(id, address))) records.recheck(id);
  }
}
