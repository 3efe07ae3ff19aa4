/** Planted bugs that remove a guard against a rare order of events. A test provokes each order. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary, STUCK, WRONG } from "./checks.ts";

const IN_REPLICAS = { expect: [...WRONG, ...STUCK], seedsMax: 2000 };
const IN_DEPLOYS = inLibrary("deploys", ["deploy:"]);

export const RARE_GUARD_BUGS: readonly PlantedBug[] = [
  {
    name: "loaded-run-outlives-truncation",
    title: "Entries that were read ahead stay when a leader replaces them",
    cites: ["space-7"],
    changes: [
      {
        file: "replica/housekeeping/entry-loader.js",
        find: " && log.matches(last.index, last.term)",
        put: "",
      },
    ],
    ...IN_REPLICAS,
    coveredBy: {
      file: "packages/replica/test/replaced-entries.test.ts",
      name: "space-7 entries that were read ahead are not applied once a leader has replaced them",
    },
  },
  {
    name: "stale-entry-stops-resend",
    title: "A command isn't sent again because an entry of an earlier term has it",
    cites: ["sessions-14"],
    changes: [
      { file: "replica/requests/logged-commands.js", find: "log.lastTerm === term", put: "true" },
    ],
    ...IN_REPLICAS,
    coveredBy: {
      file: "packages/replica/test/replaced-entries.test.ts",
      name: "sessions-14 a deposed leader sends a command again whose entry the new leader replaces",
    },
  },
  {
    name: "reserve-ignores-reports",
    title: "A saved state wins although the log shows that later commands were served",
    cites: ["application-20"],
    changes: [
      {
        file: "member/consistency/saved-state.js",
        find: "check > this.#followedFrom",
        put: "false",
      },
    ],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/deploys.test.ts",
      name: "application-20 after a power failure, the reports in the log rule out an older saved state",
    },
  },
  {
    name: "state-saved-before-its-version",
    title: "A member saves a state of a version that the log doesn't have",
    cites: ["application-20"],
    changes: [
      {
        file: "member/state/snapshot-gate.js",
        find: '["unversioned", "converted"]',
        put: "[]",
      },
    ],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/deploys.test.ts",
      name: "application-20 a rollout that was given up leaves no saved state of its version",
    },
  },
  {
    name: "deposed-leader-lets-leave",
    title: "A closing member leaves with the permission of an earlier leader",
    cites: ["votes-5"],
    changes: [{ file: "member/autopilot/closing.js", find: " && term === replica.term", put: "" }],
    engine: "discovery-engine.js",
    expect: ["votes:"],
    seedsMax: 500,
    coveredBy: {
      file: "packages/member/test/closing-answers.test.ts",
      name: "votes-5 the permission to leave doesn't count if another leader was elected meanwhile",
    },
  },
  {
    name: "run-starts-after-its-lease",
    title: "The task of a schedule starts although its lease may have ended",
    cites: ["schedules-1"],
    changes: [{ file: "library/schedules/runner.js", find: " && !lease.fired.aborted", put: "" }],
    ...inLibrary("schedules", ["schedule:"]),
    coveredBy: {
      file: "packages/member/test/schedules.test.ts",
      name: "a task doesn't start if its host has slept beyond the lease while the run was being stored",
    },
  },
  {
    name: "only-last-input-sampled",
    title: "A replay is compared only with what the last command has named",
    cites: ["application-19"],
    changes: [
      {
        file: "member/consistency/answer-record.js",
        find: "this.spans.differsAt(index)",
        put: "false",
      },
    ],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/named-items.test.ts",
      name: "application-19 a changed fee of an earlier command is refused after traffic and a kill",
    },
  },
  {
    name: "span-crosses-snapshot",
    title: "The hash of named items begins before the snapshot of a replay",
    cites: ["application-19"],
    changes: [
      { file: "member/state/application-part.js", find: "agreement.record.spans.cut();", put: "" },
    ],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/named-items.test.ts",
      name: "application-19 a changed fee of an earlier command is refused after a snapshot and a kill",
    },
  },
  {
    name: "span-crosses-saved-state",
    title: "The hash of named items begins before the saved state",
    cites: ["application-19"],
    changes: [{ file: "member/self-checks/state-saver.js", find: "record.spans.cut();", put: "" }],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/named-items.test.ts",
      name: "application-19 a changed fee of an earlier command is refused after a saved state and a kill",
    },
  },
  {
    name: "only-named-items-sampled",
    title: "The record of answers has neither the whole state nor its outline",
    cites: ["application-19"],
    changes: [
      { file: "member/consistency/answer-record.js", find: "this.#hashStateIfCheap();", put: "" },
    ],
    ...IN_DEPLOYS,
    coveredBy: {
      file: "packages/member/test/large-deploys.test.ts",
      name: "application-19 after a kill, a changed total, last record or record of the input is refused",
    },
  },
];
