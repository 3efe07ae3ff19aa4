/**
 * A member of a restored cluster asks the other addresses of its deployment whether the cluster
 * that its data came from still works (restore-11). It asks before it opens, and then for as long
 * as it runs, because that cluster may only be paused or cut off. Members that are connected aren't
 * asked, so a complete cluster makes no calls.
 */

import { receiversOf } from "@holdfast/raft";
import { Backoff } from "@holdfast/replica";
import { addressFlaw, isHidden } from "../basics/address.ts";
import { type Asker, isRival, type Life, lifeIn, type View, verdictOn } from "./origin-rule.ts";
import { catchesUp, REPLY_MS, type RestoredMember } from "./restored-member.ts";

const PAUSE_MS = 100;
const PAUSE_MS_MAX = 2000;
/** A leader without a quorum steps down within two, and its followers notice within one more. */
const LASTING_TIMEOUTS = 5;
/** The other cluster may have longer election timeouts than this one. */
const LASTING_MS_MIN = 10_000;

/**
 * Resolves when the member may serve, or has stopped. `remembered` are the addresses at which an
 * earlier process has found the origin.
 */
export function watchOrigin(member: RestoredMember, remembered: readonly string[]): Promise<void> {
  return new Promise((resolve) => {
    void poll(member, remembered, resolve)
      .catch((error: Error) => member.replica.broken(error))
      .finally(resolve);
  });
}

async function poll(
  member: RestoredMember,
  remembered: readonly string[],
  onServe: () => void,
): Promise<void> {
  const { replica, node } = member;
  const { clock } = member.host;
  // The member already votes, so it doesn't wait for silent addresses if these ones are enough.
  const known = remembered.length > 0 ? await findLife(member, remembered) : undefined;
  if (known?.sign === "both") return await stopFor(known, member);
  const backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  const lastingMs = Math.max(LASTING_MS_MIN, LASTING_TIMEOUTS * node.electionTimeoutMaxMs);
  let last: { sign: Life["sign"] | undefined; at: number; forMs: number } | undefined;
  while (member.isRunning && node.isRestored) {
    const life = await findLife(member, [...(await addressesOf(member)), ...remembered]);
    const [sign, at] = [life?.sign, clock.now()];
    // The step is limited, because the others may have been paused together with this process.
    const forMs = last && last.sign === sign ? last.forMs + Math.min(at - last.at, REPLY_MS) : 0;
    if (last?.sign !== sign) backoff.reset();
    last = { sign, at, forMs };
    const verdict = verdictOn(life, forMs >= lastingMs);
    if (verdict === "serve") onServe();
    if (verdict === "stop" && life !== undefined) return await stopFor(life, member);
    await replica.pause(backoff.next(), undefined);
  }
}

async function addressesOf(member: RestoredMember): Promise<readonly string[]> {
  const { survey } = member.host;
  return survey ? ((await member.inTime(() => survey.addresses())) ?? []) : member.node.addresses;
}

/** Only a member that has caught up can say that its side has no writes. */
async function stopFor({ clusterId, answering }: Life, member: RestoredMember): Promise<void> {
  const { replica, node, host, fork } = member;
  // The log of any other cluster than the origin can't be compared with this one.
  const asked = clusterId === replica.origin?.clusterId ? answering : [];
  const [isCurrent, ...answers] = await Promise.all([
    node.isUnused || member.hasWrites || catchesUp(replica),
    ...asked.map((at) =>
      member.inTime((signal) => host.call(at, { call: "writes", signal, ...fork })),
    ),
  ]);
  const theirs = [true, false].find((one) => answers.includes(one));
  const ours = isCurrent ? member.hasWrites : undefined;
  member.giveWay({ to: "origin", clusterId, addresses: answering, ours, theirs });
}

async function findLife(
  member: RestoredMember,
  found: readonly string[],
): Promise<Life | undefined> {
  const { replica, node } = member;
  const { survey } = member.host;
  const { id: own } = replica.status();
  const connected = receiversOf(replica.members).filter((id) => replica.reaches(id));
  const taken = [own, ...connected].map((id) => replica.announcedBy(id));
  const isWorthAsking = (address: string): boolean =>
    !taken.includes(address) && addressFlaw(address) === undefined && !isHidden(address);
  const addresses = [...new Set(found)].filter(isWorthAsking);
  const origin = replica.origin?.clusterId;
  // With discovery, a restored replica waits until any other cluster has gone (restore-3).
  const yieldsToAny = origin === undefined || (node.isUnused && survey === undefined);
  const asker: Asker = { origin, yieldsToAny, addresses, hasDiscovery: survey !== undefined };
  const views = await viewsAt(addresses, member);
  // The other cluster may have more voters than this member lists, or spell them differently.
  const voters = new Set(views.flatMap((view) => (isRival(view, asker) ? view.voters : [])));
  const further = [...voters].filter((one) => isWorthAsking(one) && !addresses.includes(one));
  return lifeIn([...views, ...(await viewsAt(further, member))], asker);
}

/** The views of other clusters. Members answer both calls, even with auth enabled. */
async function viewsAt(addresses: readonly string[], member: RestoredMember): Promise<View[]> {
  const [{ replica }, { call }] = [member, member.host];
  const views = addresses.map((address) =>
    member.inTime(async (signal): Promise<View | undefined> => {
      const { clusterId } = Object(await call(address, { call: "roster", signal }));
      if (!(clusterId > 0) || clusterId === replica.status().clusterId) return undefined;
      const members = await call(address, { call: "members", signal });
      if (!Array.isArray(members)) return undefined;
      const voting = members.filter(({ part }) => part === "voter" || part === "leaving");
      const voters = [...new Set(voting.map((one) => String(one.address)))];
      return { address, clusterId, voters, hasLeader: members.some((one) => one.isLeader) };
    }),
  );
  return (await Promise.all(views)).flatMap((view) => view ?? []);
}
