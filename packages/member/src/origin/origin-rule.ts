/**
 * Decides whether a member of a restored or recovered cluster may serve (restore-11). Its origin is
 * the cluster that its data came from. If the origin still works, both would grant the same locks.
 *
 * Silence must count as a loss, because lost machines are silent. A minority that has survived must
 * not stop the restore either, although it names its former leader for a few seconds. So there are
 * two signs of life: a majority of the voters answers, and a voter names a leader. Together they
 * are proof. One alone is a reason to ask again.
 */

import { areOtherNames, isSameAddress } from "@holdfast/replica";

/** What the member at an address says about its cluster. */
export interface View {
  readonly address: string;
  readonly clusterId: number;
  /** The addresses of the voters, each once. Empty if the member has no data. */
  readonly voters: readonly string[];
  readonly hasLeader: boolean;
}

/** What the restored member knows without asking. */
export interface Asker {
  /** The id of the origin. Undefined if release 0.4 or earlier has restored the cluster. */
  readonly origin: number | undefined;
  /** It also gives way to other clusters of several voters, which may descend from the origin. */
  readonly yieldsToAny: boolean;
  /** Where it expects the other members of its deployment. */
  readonly addresses: readonly string[];
  readonly hasDiscovery: boolean;
}

/** The signs of life, the strongest first. */
const SIGNS = ["both", "leader", "majority"] as const;

export interface Life {
  readonly sign: (typeof SIGNS)[number];
  readonly clusterId: number;
  /** The addresses of the voters that have answered. */
  readonly answering: readonly string[];
}

/** The strongest sign of a cluster that the asker must give way to. No view is of its own. */
export function lifeIn(views: readonly View[], asker: Asker): Life | undefined {
  const lives = views.flatMap((view): Life | [] => {
    const { clusterId, voters } = view;
    const cluster = views.filter((one) => one.clusterId === clusterId && one.voters.length > 0);
    if (!isRival(view, asker) || !isSameDeployment(view, cluster, asker)) return [];
    // An answer doesn't say who gives it. Only those from the recorded addresses of voters count,
    // so no member counts twice, and no learner does, which remembers a dead leader forever.
    const answers = cluster.filter(({ address }) => voters.includes(address));
    const found = { clusterId, answering: answers.map(({ address }) => address) };
    const isMajority = 2 * answers.length > voters.length;
    const isLed = answers.some((one) => one.hasLeader && one.voters.includes(one.address));
    if (isLed) return { sign: isMajority ? "both" : "leader", ...found };
    return isMajority ? { sign: "majority", ...found } : [];
  });
  return lives.sort((a, b) => SIGNS.indexOf(a.sign) - SIGNS.indexOf(b.sign))[0];
}

/**
 * `hasLasted` says that the sign has stayed the same for several election timeouts. A leader that
 * lasts so long has a quorum, even if the asker can't reach it. A majority that elects no leader in
 * that time doesn't work.
 */
export function verdictOn(life: Life | undefined, hasLasted: boolean): "serve" | "ask" | "stop" {
  if (life === undefined) return "serve";
  if (life.sign !== "both" && !hasLasted) return "ask";
  return life.sign === "majority" ? "serve" : "stop";
}

/** Whether the asker must give way to this cluster, provided that the cluster works. */
export function isRival({ clusterId, voters }: View, { origin, yieldsToAny }: Asker): boolean {
  return clusterId === origin || (yieldsToAny && voters.length > 1);
}

/**
 * A copy in another deployment runs beside its origin on purpose. A late answer of DNS can still
 * lead it to one member of the origin, which has inherited an IP address (identity-14).
 */
function isSameDeployment({ voters }: View, cluster: readonly View[], asker: Asker): boolean {
  const known = [...voters, ...cluster.map(({ address }) => address)];
  const [shared, another] = asker.addresses.filter((own) =>
    known.some((address) => isSameAddress(address, own)),
  );
  if (shared === undefined) return false;
  if (another !== undefined) return true;
  if (asker.hasDiscovery) return voters.length === 1;
  return voters.some((address) => !areOtherNames(address, shared));
}
