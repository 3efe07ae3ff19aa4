/** Planted bugs in restores with discovery, for `npm run sim -- --discovery --recipe restore`. */

import type { Disaster } from "../discovery/restore-plan.ts";
import type { Change, PlantedBug } from "./bug.ts";

const PHASE = "replica/store/phase.js";
const TWICE = "member/origin/rival-rule.js";
const OWNER = "member/backups/backup-owner.js";
const SECOND = "founding: no second cluster";
const ASKS = "restore: asks";
const NEWEST = "restore: has the newest";

function bug(
  [name, rule, title]: readonly [name: string, rule: string, title: string],
  [recipe, ...expect]: readonly [Disaster, ...string[]],
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  const changes: Change[] = [{ file, find, put }];
  const hunt = { engine: "discovery-engine.js", recipe, seedsMax: 200 };
  return { name, title, cites: [rule, "fault:all-disks-lost"], changes, expect, ...hunt };
}

export const DISCOVERY_RESTORE_BUGS: readonly PlantedBug[] = [
  bug(
    ["restores-beside-silence", "restore-5", "Replicas restore although an address is silent"],
    ["survivor", SECOND],
    [PHASE, "!facts.areAllEmpty", '(!facts.areAllEmpty && veto === "none")'],
  ),
  bug(
    ["restores-without-seats", "restore-5", "Replicas restore although a seat is missing"],
    ["survivor", SECOND, NEWEST],
    [PHASE, "!hasFounders(facts)", '(!hasFounders(facts) && veto === "none")'],
  ),
  bug(
    ["seats-ignore-backups", "restore-5", "The seats found an empty cluster beside backups"],
    ["automatic", NEWEST],
    [
      "replica/identity/entrance.js",
      'finding, this.#veto ? this.#vetoAge : "none"',
      '{ ...finding, areAllWilling: true }, "none"',
    ],
  ),
  bug(
    ["replica-restores-its-own", "restore-6", "The lowest replica restores, whoever is ahead"],
    ["automatic", NEWEST],
    ["member/backups/offers.js", "able.flatMap(", "able.slice(0, 1).flatMap("],
  ),
  bug(
    ["slow-offer-is-canceled", "restore-6", "A founder without a leader ends a slow call"],
    ["automatic", "restore: the cluster comes back"],
    [
      "member/peer-port/served-client.js",
      "!operatorCall(operatorRequest(call)).needsLeader",
      "false",
    ],
  ),
  bug(
    ["two-clusters-no-question", "restore-4", "Of two deployments, the later one is restored"],
    ["foreign", ASKS],
    ["member/backups/offers.js", "if (another !== undefined)", "if (false)"],
  ),
  bug(
    ["stranger-is-restored", "restore-7", "Backups under another DNS name are restored"],
    ["foreign", ASKS],
    [OWNER, "return parts.deployment !== deployment;", "return false;"],
  ),
  bug(
    ["running-stranger-is-restored", "restore-7", "A cluster with the same name is copied"],
    ["foreign", ASKS],
    [OWNER, "clusters.indexOf(clusterId)", "-1"],
  ),
  bug(
    ["restored-serves-at-once", "restore-3", "A restored replica serves before its survey"],
    ["on-several", SECOND, "restore: of several"],
    [PHASE, "if (!isUnused)", "if (true)"],
  ),
  bug(
    ["restored-serves-beside-silence", "restore-3", "A restored replica overlooks a silent one"],
    ["survivor", SECOND],
    [PHASE, "facts.areAllEmpty && facts.areAllNeighbors", "facts.areAllNeighbors"],
  ),
  bug(
    ["older-restored-stays", "restore-3", "The replica with the older backup is kept"],
    ["on-several", "restore: of several"],
    [TWICE, "other.index - one.index", "one.index - other.index"],
  ),
  {
    ...bug(
      ["restorer-is-forgotten", "restore-10", "The seats restore again once the restorer is gone"],
      ["automatic", SECOND],
      ["member/backups/restorer.js", "this.#restorers.add(restorer);", ""],
    ),
    coveredBy: {
      file: "packages/member/test/discovery-restore.test.ts",
      name: "restore-10 the seats wait for a replica that has restored a backup and then left DNS",
    },
  },
];
