/** Planted bugs in how members compare and repair their states. */

import type { Change, PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const LOST = "members: no repair replaces the true state";
const NOT_KEPT = "members: a replaced state is kept";
const ANSWERS = "members: a halted one answers nothing";
const READY = "members: a changed replay isn't ready";

function change(file: string, find: string, put: string): Change {
  return { file: `member/${file}.js`, find, put };
}

export const LIBRARY_DIFFERENCE_BUGS: readonly PlantedBug[] = [
  {
    name: "difference-never-repaired",
    title: "A member that differs from the majority doesn't take its copy",
    cites: ["application-12"],
    changes: [change("consistency/copies", "application.take(shadow.application);", ";")],
    ...inLibrary("differences", ["members:"]),
  },
  {
    name: "snapshot-is-a-vote",
    title: "A state that came by snapshot or copy counts as a second vote",
    cites: ["application-14"],
    changes: [
      change(
        "consistency/lineage",
        '!== "changed")\n            this.#basis[part] = "copied"',
        '!== "changed")\n            this.#basis[part] = "replayed"',
      ),
    ],
    ...inLibrary("differences", [LOST, NOT_KEPT]),
  },
  {
    name: "restart-makes-a-copy-a-vote",
    title: "After a restart, a member takes the leader's snapshot for its own",
    cites: ["application-14"],
    changes: [change("consistency/lineage", "author === self", "true")],
    ...inLibrary("differences", [LOST, NOT_KEPT]),
  },
  {
    name: "restarted-members-outvote",
    title: "Members that have all replayed their logs outvote one that never stopped",
    cites: ["application-14"],
    changes: [change("consistency/tally", "isMajority && votes.some(isLive)", "isMajority")],
    ...inLibrary("differences", [LOST, NOT_KEPT, READY]),
    seedsMax: 2000,
    coveredBy: {
      file: "packages/member/test/repair.test.ts",
      name: "application-14 members that restart with a changed command outvote no one, and aren't ready",
    },
  },
  {
    name: "changed-replay-is-ready",
    title: "A member whose replay has differed reports no trouble, and keeps its vote",
    cites: ["application-14"],
    changes: [
      change("consistency/verdicts", "this.#unlike.get(self)", "undefined"),
      change("consistency/verdicts", "noted = this.#contradicted", "noted = undefined"),
      change("consistency/verdicts", "this.#isBehind = true;", ""),
      change("consistency/verdicts", "|| tally.isSuspect", ""),
    ],
    ...inLibrary("differences", [READY]),
  },
  {
    name: "changed-replay-is-repaired",
    title: "A member whose replay has differed takes a copy, so the rollout goes on",
    cites: ["application-14"],
    changes: [
      change("consistency/verdicts", "this.#options.lineage.failReplay();", ""),
      change("consistency/verdicts", 'lineage.clear("state");', ";"),
      change("consistency/verdicts", 'isChanged === this.#differences.has("replay")', "true"),
    ],
    ...inLibrary("differences", [READY]),
  },
  {
    name: "ready-before-the-check",
    title: "A member is ready before it has compared its replay with the others",
    cites: ["application-14"],
    changes: [change("upkeep/upkeep", "calls.replica.releases.size > 0", "false")],
    ...inLibrary("differences", [READY]),
    seedsMax: 2000,
    coveredBy: {
      file: "packages/member/test/repair.test.ts",
      name: "application-14 after a start, a member is ready only once all slices are compared",
    },
  },
  {
    name: "outvoted-state-answers",
    title: "A member answers queries from a state that is outvoted",
    cites: ["application-15"],
    changes: [change("consistency/verdicts", "store ?? state ??", "store ??")],
    ...inLibrary("differences", [ANSWERS]),
  },
  {
    name: "outvoted-store-answers",
    title: "A member answers reads from a store that is outvoted",
    cites: ["application-15"],
    changes: [change("consistency/verdicts", "store.set(store)", "store.set(undefined)")],
    ...inLibrary("differences", [ANSWERS]),
  },
  {
    name: "outvoted-member-keeps-clients",
    title: "The clients of a member that is outvoted stay with it",
    cites: ["application-15"],
    changes: [
      change("peer-port/served-client", "why === undefined || isOperator", "true || isOperator"),
      change("peer-port/served-client", "?? this.#whyNoClients", ""),
    ],
    ...inLibrary("differences", ["members: a halted one loses its clients"]),
  },
  {
    name: "outvoted-member-leads",
    title: "A leader that is outvoted doesn't hand over",
    cites: ["application-15"],
    changes: [change("upkeep/quarantine-transfer", "successors.some(", "[].some(")],
    ...inLibrary("differences", ["members: a halted one stops leading"]),
  },
  {
    name: "first-replaced-state-removed",
    title: "Later repairs remove the state that the first one has replaced",
    cites: ["application-16"],
    changes: [change("consistency/replaced-copies", " && one.endsWith(suffix)", "")],
    ...inLibrary("differences", [NOT_KEPT]),
  },
  {
    name: "snapshot-keeps-nothing",
    title: "A snapshot replaces a state that isn't known to differ, and no file keeps it",
    cites: ["application-16"],
    changes: [change("consistency/agreement", "!hasData[part]", "!verdicts.isDisputed(part)")],
    ...inLibrary("differences", [NOT_KEPT]),
  },
  {
    name: "unconfirmed-snapshot-trusted",
    title: "The file from before a snapshot is removed when all merely have the same state",
    cites: ["application-16"],
    changes: [change("consistency/replaced-copies", "if (isConfirmed)", "if (true)")],
    ...inLibrary("differences", [NOT_KEPT]),
  },
  {
    name: "difference-reported-forever",
    title: "A member goes on reporting a difference after all agree",
    cites: ["application-11"],
    changes: [change("consistency/verdicts", "!tallies.every(isAgreed)", "known !== undefined")],
    ...inLibrary("differences", ["members: a report of a difference ends"]),
  },
];
