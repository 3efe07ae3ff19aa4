/** The verdict while no server leads: an election, a start, or a missing majority. */

import type { Cluster, KnownServer } from "./cluster.ts";
import type { Verdict } from "./verdict.ts";
import { capitalized, formatDuration, listed, members, numberWord, sentence } from "./words.ts";

/** Elections take less than half a second. After this long something prevents them. */
const ELECTION_MS = 3000;

export function judgeStopped(cluster: Cluster): Verdict {
  const gone = cluster.servers.filter(({ fault }) => fault !== undefined);
  const goneVoters = gone.filter(({ id }) => cluster.voters.includes(id));
  const isFewer = cluster.voters.length - goneVoters.length < cluster.majority;
  if (isFewer && goneVoters.some(({ fault }) => fault?.isStarting !== true))
    return judgeMinority(cluster, goneVoters);
  if (isFewer && cluster.voters.length === 1) {
    const headline = `Member ${cluster.voters[0]} is starting.`;
    return { headline, reason: "Writes begin when it is running." };
  }
  if (isFewer) {
    const needed = `${numberWord(cluster.majority)} of ${numberWord(cluster.voters.length)}`;
    return {
      headline: "The members are starting.",
      reason: `Writes begin when ${needed} are running.`,
    };
  }
  const founding = cluster.servers.find(({ view }) => view.status?.clusterId === 0);
  if (founding !== undefined) {
    const reason = founding.view.status?.trouble ?? "A new cluster starts with all its members.";
    return { headline: "The cluster hasn't started yet.", reason: sentence(reason) };
  }
  const leaderlessMs = cluster.at - (cluster.leaderlessSince ?? cluster.at);
  if (leaderlessMs > ELECTION_MS) return judgeNoLeader(cluster, leaderlessMs);
  const missing = `${capitalized(members(gone.map(({ id }) => id)))} ${gone.length > 1 ? "are" : "is"} missing.`;
  return {
    headline:
      gone.length > 0 ? `${missing} The others elect a leader.` : "The members elect a leader.",
    reason: "Writes wait until then, usually for less than a second.",
  };
}

function judgeMinority(cluster: Cluster, gone: readonly KnownServer[]): Verdict {
  const { voters, servers } = cluster;
  const size = `${numberWord(voters.length)} ${voters.length < servers.length ? "voters" : "members"}`;
  const verb = gone.length === 1 ? "is" : "are";
  const broken = gone.filter(({ fault }) => fault?.isStarting !== true);
  const must = capitalized(numberWord(cluster.majority));
  const step = broken.find(({ fault }) => fault?.step)?.fault?.step;
  if (voters.length === 1) {
    return {
      headline: `Writes have stopped: the only ${servers.length > 1 ? "voter" : "member"} is missing.`,
      reason: `If member ${voters[0]} is restarting, this page goes on by itself. Otherwise, start it.`,
      isTrouble: true,
      ...(step && { step }),
    };
  }
  return {
    headline: `Writes have stopped: ${numberWord(gone.length)} of ${size} ${verb} missing.`,
    reason: `${must} must agree on each write. Bring back member ${listed(
      broken.map(({ id }) => id),
      "or",
    )}.`,
    isTrouble: true,
    ...(step && { step }),
  };
}

function judgeNoLeader(cluster: Cluster, leaderlessMs: number): Verdict {
  const parted = cluster.servers
    .filter(({ fault }) => fault === undefined)
    .map((server) => ({
      server,
      unreachable: (server.view.status?.peers ?? []).filter(
        ({ id, roundTripMs }) =>
          roundTripMs === null && !cluster.servers.some((one) => one.id === id && one.fault),
      ),
    }))
    .find(({ unreachable }) => unreachable.length > 0);
  const since = `There has been no leader for ${formatDuration(leaderlessMs)}.`;
  const lost = parted?.unreachable.map(({ id }) => id) ?? [];
  const why = parted
    ? `Member ${parted.server.id} doesn't reach ${members(lost)}: check the network between them.`
    : "The status of each member says what it waits for.";
  const address = (parted?.server ?? cluster.servers[0])?.view.address;
  return {
    headline: "Writes have stopped: no member wins an election.",
    reason: `${since} ${why}`,
    isTrouble: true,
    step: { kind: "command", text: `holdfast status --members ${address}` },
  };
}
