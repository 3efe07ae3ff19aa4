/**
 * A member of a restored cluster asks the other addresses of its deployment whether the cluster
 * that its data came from still works (restore-11). It asks before it opens, and then for as long
 * as it runs, because that cluster may only be paused or cut off. Members that are connected aren't
 * asked, so a complete cluster makes no calls.
 */

import { JoinedSignal } from "@holdfast/cluster/internal";
import { receiversOf } from "@holdfast/raft/internal";
import { type Clock, OldClusterAliveError, type Replica } from "@holdfast/replica";
import { Backoff, type RestoredNode, type WatchOrigin } from "@holdfast/replica/internal";
import type { PeerAccess } from "../administration.ts";
import type { Survey } from "../discovery/survey.ts";
import { addressFlaw, isHidden } from "../membership/address.ts";
import { type Asker, isRival, type Life, lifeIn, type View, verdictOn } from "./origin-rule.ts";

interface WatchHost {
  readonly clock: Clock;
  /** Sends a request as it is. Credentials must not go to another cluster. */
  readonly call: PeerAccess["call"];
  /** Undefined with a list of members. */
  readonly survey?: Pick<Survey, "addresses"> | undefined;
}

interface Watch extends WatchHost {
  readonly replica: Replica<unknown>;
  readonly node: RestoredNode;
}

/** A silent address delays a start by this long. */
const REPLY_MS = 2000;
const PAUSE_MS = 100;
const PAUSE_MS_MAX = 2000;
/** A leader without a quorum steps down within two, and its followers notice within one more. */
const LASTING_TIMEOUTS = 5;
/** The other cluster may have longer election timeouts than this one. */
const LASTING_MS_MIN = 10_000;

/** The hook `watchOrigin` of a replica on this host. */
export function originWatch(host: WatchHost): WatchOrigin {
  return (replica, node) =>
    new Promise((resolve) => {
      void poll({ replica, node, ...host }, resolve)
        .catch((error: Error) => replica.broken(error))
        .finally(resolve);
    });
}

async function poll(watch: Watch, onServe: () => void): Promise<void> {
  const { replica, node, clock } = watch;
  const backoff = new Backoff(clock, PAUSE_MS, PAUSE_MS_MAX);
  const lastingMs = Math.max(LASTING_MS_MIN, LASTING_TIMEOUTS * node.electionTimeoutMaxMs);
  let last: { sign: Life["sign"] | undefined; at: number; forMs: number } | undefined;
  while (replica.status().state === "running" && node.isRestored) {
    const life = await findLife(watch);
    const [sign, at] = [life?.sign, clock.now()];
    // The step is limited, because the others may have been paused together with this process.
    const forMs = last && last.sign === sign ? last.forMs + Math.min(at - last.at, REPLY_MS) : 0;
    if (last?.sign !== sign) backoff.reset();
    last = { sign, at, forMs };
    const verdict = verdictOn(life, forMs >= lastingMs);
    if (verdict === "serve") onServe();
    if (verdict === "stop" && life !== undefined) {
      return node.fail(new OldClusterAliveError(life.clusterId, life.answering, !node.isUnused));
    }
    await replica.pause(backoff.next(), undefined);
  }
}

async function findLife(watch: Watch): Promise<Life | undefined> {
  const { replica, node, survey } = watch;
  const found = survey ? await inTime(replica, () => survey.addresses()) : node.addresses;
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
  const views = await viewsAt(addresses, watch);
  // The other cluster may have more voters than this member lists, or spell them differently.
  const voters = new Set(views.flatMap((view) => (isRival(view, asker) ? view.voters : [])));
  const further = [...voters].filter((one) => isWorthAsking(one) && !addresses.includes(one));
  return lifeIn([...views, ...(await viewsAt(further, watch))], asker);
}

/** The views of other clusters. Releases since 0.3 answer both calls, even with auth enabled. */
async function viewsAt(addresses: readonly string[], { replica, call }: Watch): Promise<View[]> {
  const views = addresses.map((address) =>
    inTime(replica, async (signal): Promise<View | undefined> => {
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

/** Resolves with undefined if the question fails or takes too long, or if the replica stops. */
async function inTime<T>(
  replica: Replica<unknown>,
  ask: (signal: JoinedSignal) => Promise<T>,
): Promise<T | undefined> {
  const signal = new JoinedSignal();
  const late = replica.pause(REPLY_MS, signal).then(() => undefined);
  const answer = await Promise.race([ask(signal).catch(() => undefined), late]);
  signal.fire();
  return answer;
}
