/** Planted bugs in how members keep the past when their commands change. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const PAST = "deploy: what was answered stays";
const WORKS = "deploy: a saved state just works";

function bug(
  [name, title, rule]: readonly [name: string, title: string, rule: string],
  [file, find, put]: readonly [file: string, find: string, put: string],
  ...expect: readonly string[]
): PlantedBug {
  const path = file.includes("/") ? file : `consistency/${file}`;
  const changes = [{ file: `member/${path}.js`, find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("deploys", expect) };
}

function versionBug(
  ...[[name, title, rule], [file, find, put], check, ...others]: Parameters<typeof bug>
): PlantedBug {
  const changes = [{ file: `library/machine/${file}.js`, find, put }];
  return {
    name,
    title,
    cites: [rule],
    changes,
    ...inLibrary("versions", [`api: ${check}`, ...others]),
  };
}

/** `answered` replaces the last entry that a departed learner may have answered. */
function learnerBug(name: string, title: string, answered: string, check: string): PlantedBug {
  const changes = [
    { file: "member/consistency/tally.js", find: "departed.answered", put: answered },
  ];
  const hunt = { engine: "deployments-engine.js", recipe: "scale-down", seedsMax: 200 };
  return { name, title, cites: ["application-20"], changes, expect: [check], ...hunt };
}

export const LIBRARY_DEPLOY_BUGS: readonly PlantedBug[] = [
  learnerBug(
    "departed-learner-halts",
    "All members wait for a learner that was scaled away",
    "Infinity",
    "scale-down: the members serve",
  ),
  learnerBug(
    "departed-answers-lost",
    "A saved state wins that lacks what a departed learner has answered",
    "0",
    "scale-down: they wait",
  ),
  versionBug(
    ["inherited-upgrade-runs", "The next version inherits the migration", "application-22"],
    ["next-version", "upgrade: _, version = 1", "version = 1"],
    "a migration runs once",
  ),
  versionBug(
    ["failed-upgrade-stays", "A migration that throws leaves its changes", "application-9"],
    ["upgrade", "if (!needsCopy(state, target, entry?.format))", "if (true)"],
    "a migration runs once",
    // Only the member that has made the trial keeps its changes, so it stops serving.
    "library: unexpected error",
  ),
  versionBug(
    ["lacking-version-replaced", "Code that skips a version runs in its place", "application-22"],
    ["check-code", "next.number <= number ||", "true ||"],
    "a migration runs once",
    "versions: a mistake is reported",
  ),
  versionBug(
    ["validators-not-kept", "The next version loses the old validators", "application-9"],
    ["next-version", "schema !== undefined", "false"],
    "a version keeps its validators",
  ),
  versionBug(
    ["class-names-compared", "A minified build counts as changed code", "application-10"],
    ["run-command", "agreed?.format === undefined", "true"],
    "a new build is no change",
  ),
  bug(
    ["answers-not-recorded", "Only the checks in the log cover a replay", "application-19"],
    ["answer-record", "start.writeRecord(writer.view());", ""],
    PAST,
  ),
  bug(
    ["record-lacks-the-state", "A replay is compared only by its results", "application-19"],
    ["answer-record", "this.#compareState(samples);", ";"],
    PAST,
  ),
  bug(
    ["refused-replay-is-recorded", "A member notes a state that it refuses", "application-19"],
    ["answer-record", " && this.#options.isServing()", ""],
    "deploy:",
  ),
  bug(
    ["catching-up-is-served", "A member answers before its first comparison", "application-19"],
    ["agreement", "isHeld: verdicts.isHeld", "isHeld: false"],
    PAST,
    "deploy: the earlier code is a way out",
  ),
  bug(
    ["peek-before-the-verdict", "A replay is judged only once there is a leader", "application-19"],
    ["verdicts", "this.#early = electorate;", ""],
    PAST,
    "deploy: the earlier code is a way out",
  ),
  bug(
    ["close-saves-nothing", "Only a member that is idle saves its state", "application-20"],
    ["self-checks/state-saver", "maySave && this.#isDue", "false"],
    WORKS,
  ),
  bug(
    ["saved-state-hides-a-change", "Any member goes on with its saved state", "application-20"],
    ["saved-state", "this.#isAlone = start.isAlone;", "this.#isAlone = true;"],
    "deploy:",
  ),
  {
    ...bug(
      [
        "heir-lacks-answers",
        "A saved state wins although later commands were answered",
        "application-20",
      ],
      ["tally", "Math.max(1, answeredBy(all),", "Math.max(1,"],
      PAST,
    ),
    coveredBy: {
      file: "packages/member/test/deploys.test.ts",
      name: "application-20 no saved state wins if another member has answered a later command",
    },
  },
  {
    name: "backup-ends-rollback",
    title: "A backup by hand saves a state that the old code can't read",
    cites: ["application-17"],
    changes: [
      {
        file: "member/state/snapshot-gate.js",
        find: 'backup: { refuse: [...VETO, "converted"]',
        put: "backup: { refuse: VETO",
      },
    ],
    ...inLibrary("deploys", ["members: none stops"]),
  },
];
