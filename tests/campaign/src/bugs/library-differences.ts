/** Planted bugs in how members compare their states, and stop when those differ. */

import type { Change, PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const STAYS = "members: a compared write stays";
const NOT_KEPT = "members: a replaced state is kept";
const ANSWERS = "members: a halted one answers nothing";
const READY = "members: a changed replay isn't ready";
const ORDER = "disputes: no accepted order is lost";

function change(file: string, find: string, put: string): Change {
  return { file: `member/${file}.js`, find, put };
}

/** For a bug that needs a history which is too rare for the simulator. */
function coveredBy(file: string, name: string): Pick<PlantedBug, "seedsMax" | "coveredBy"> {
  return { seedsMax: 2000, coveredBy: { file: `packages/member/test/${file}.test.ts`, name } };
}

export const LIBRARY_DIFFERENCE_BUGS: readonly PlantedBug[] = [
  {
    name: "adopted-state-not-taken",
    title: "A member keeps its own state although an operator has chosen another",
    cites: ["application-12"],
    changes: [change("consistency/copies", "application.take(shadow.application);", ";")],
    ...inLibrary("differences", ["members:"]),
  },
  {
    name: "majority-serves-on",
    title: "Only the odd member stops, and the majority serves on without its write",
    cites: ["application-11"],
    changes: [
      change(
        "consistency/verdicts",
        "this.#dispute(aspect, place, [view.self, ...rivals]);",
        'rivals.length > 1 && this.#halt(part, place, "peer", view, rivals);',
      ),
      change("consistency/agreement", "this.disputes.findIn(check, self);", ";"),
    ],
    ...inLibrary("differences", [STAYS]),
  },
  {
    name: "snapshot-ends-a-dispute",
    title: "A snapshot doesn't keep the open dispute, so a restart ends it",
    cites: ["application-11"],
    changes: [change("consistency/agreement", "restore(savedDisputes,", "restore(undefined,")],
    ...inLibrary("differences", [STAYS, "members: states are equal"]),
    ...coveredBy(
      "disputes",
      "application-11 neither snapshots nor restarts nor an emptied directory end a dispute",
    ),
  },
  {
    name: "dispute-names-the-wrong-member",
    title: "The message of a dispute recommends a member that has acknowledged nothing",
    cites: ["application-11"],
    changes: [
      change("consistency/dispute-text", "acknowledged.size !== 0", "acknowledged.size === 0"),
    ],
    ...inLibrary("disputes", [ORDER]),
  },
  {
    name: "dispute-costs-locks",
    title: "In a dispute, all members turn their clients away",
    cites: ["application-15"],
    changes: [change("consistency/agreement", "isFinal = dispute !== undefined ||", "isFinal =")],
    ...inLibrary("disputes", ["disputes:"]),
  },
  {
    name: "changed-replay-is-ready",
    title: "A member whose replay has differed reports no trouble",
    cites: ["application-14"],
    changes: [
      change("consistency/replay", "    foundBy(self) {", "    foundBy(self) { return undefined;"),
      change("consistency/verdicts", "if (this.halts.has(part))", "if (this.isChecking)"),
      change("consistency/verdicts", "this.#judgeStart(check.index, tally, view);", ";"),
    ],
    ...inLibrary("differences", [READY, STAYS]),
  },
  {
    name: "ready-before-the-check",
    title: "A member is ready before it has compared its replay with the others",
    cites: ["application-14"],
    changes: [change("self-checks/upkeep", "hasData && view.peers.length > 0", "false")],
    ...inLibrary("differences", [READY, STAYS]),
    ...coveredBy(
      "halts",
      "application-14 after a start, a member is ready only once all slices are compared",
    ),
  },
  {
    name: "disputed-state-answers",
    title: "A member answers queries from a state that is disputed",
    cites: ["application-15"],
    changes: [change("consistency/agreement", "set(dispute ?? halt?.text", "set(halt?.text")],
    ...inLibrary("differences", [ANSWERS]),
  },
  {
    name: "disputed-store-answers",
    title: "A member answers reads from a store that is disputed",
    cites: ["application-15"],
    changes: [change("consistency/agreement", "set(storeDispute ?? storeHalt", "set(storeHalt")],
    ...inLibrary("differences", [ANSWERS]),
  },
  {
    name: "halted-member-keeps-clients",
    title: "The clients of a member that has stopped alone stay with it",
    cites: ["application-15"],
    changes: [
      change("peer-port/served-client", "why === undefined || isOperator", "true || isOperator"),
      change("peer-port/served-client", "?? this.#whyNoClients", ""),
    ],
    ...inLibrary("differences", ["members: a halted one loses its clients"]),
  },
  {
    name: "halted-member-leads",
    title: "A leader that has stopped alone doesn't hand over",
    cites: ["application-15"],
    changes: [change("self-checks/quarantine-transfer", "successors.some(", "[].some(")],
    ...inLibrary("differences", ["members: a halted one stops leading"]),
  },
  {
    name: "disputed-state-not-kept",
    title: "A member says that it has kept its state in a file, but writes none",
    cites: ["application-16"],
    changes: [change("consistency/copy-files", "await this.#write(part, name, machines);", ";")],
    ...inLibrary("differences", [NOT_KEPT]),
  },
  {
    name: "dispute-outlasts-adoption",
    title: "A member goes on reporting a dispute after an operator has ended it",
    cites: ["application-11"],
    changes: [change("consistency/disputes", "this.open.delete(part);", ";")],
    ...inLibrary("differences", ["members: recover after the faults", "members: states are equal"]),
  },
];
