/** Planted bugs in joining, replacing and removing members, for `npm run sim -- --deployments`. */

import type { Change, PlantedBug } from "./bug.ts";

const JOINING = "replica/identity/joining.js";
const SIGHTINGS = "replica/identity/sightings.js";
const WITHDRAWALS = "replica/identity/withdrawals.js";
const MEMBERSHIP = "member/membership/membership.js";
const FOREIGN = "deployments: a cluster has only its own";
/** By the first word of the check. */
const FAULTS: Readonly<Record<string, string>> = {
  deployments: "fault:address-inherited",
  move: "fault:address-changed",
  wait: "fault:address-changed",
};

function bug(name: string, title: string, expect: string, ...changes: Change[]): PlantedBug {
  const cites = [FAULTS[expect.replace(/:.*/, "")] ?? "fault:newcomer-lost"];
  const engine = "deployments-engine.js";
  return { name, title, cites, changes, expect: [expect], engine, seedsMax: 200 };
}

export const DEPLOYMENT_BUGS: readonly PlantedBug[] = [
  bug("caller-takes-newcomer-in", "An empty member enters the cluster that calls it", FOREIGN, {
    file: JOINING,
    find: "if (this.#isFounderOf(founding)) {",
    put: "if (this.#isFounderOf(founding) || to === identity.joinedId) {",
  }),
  bug("caller-counts-as-founder", "A founder meets any empty member that calls it", FOREIGN, {
    file: JOINING,
    find: '? this.#compare(hello) : "other-node"',
    put: '? this.#meet(hello) : "other-node"',
  }),
  bug(
    "lone-founder-obeys-stranger",
    "A lone founder stops when a cluster calls its number under another host name",
    "library: unexpected error",
    {
      file: "replica/identity/second-cluster.js",
      find: '? "another" : "perhaps"',
      put: '? "this" : "this"',
    },
  ),
  bug("moved-member-waits-for-dns", "No member is called back", "move: is ready", {
    file: SIGHTINGS,
    find: "return this.#sources.get(id);",
    put: "return undefined;",
  }),
  bug("moved-members-stay-apart", "No member reports where the others call from", "move: ", {
    file: SIGHTINGS,
    find: "id !== receiver &&",
    put: "false &&",
  }),
  bug("empty-caller-is-called-back", "A member calls back an empty directory, too", FOREIGN, {
    file: "replica/identity/handshakes.js",
    find: "from = hello.from;",
    put: "from = hello.from; this.sightings.reported(new Map([[from, ip]]));",
  }),
  bug("waiting-member-advises-add", "A member that was added again says it was removed", "wait: ", {
    file: "replica/identity/listings.js",
    find: "this.#newest = listing;",
    put: ";",
  }),
  bug("replacement-stays-open", "A replacement waits forever", "replacement: is withdrawn", {
    file: WITHDRAWALS,
    find: "if (gone.length === 0)",
    put: "if (true)",
  }),
  bug(
    "stuck-replacement-is-silent",
    "The leader reports no trouble while a replacement is stuck",
    "replacement: is trouble",
    { file: "replica/health.js", find: "= stuckReplacement(circumstances)", put: "= undefined" },
  ),
  bug(
    "slow-newcomer-is-withdrawn",
    "The time since a new directory last got an entry counts as silence",
    "replacement: a slow one",
    { file: WITHDRAWALS, find: "peer?.heardAt", put: "peer?.roundAt" },
  ),
  bug(
    "removal-is-only-recorded",
    "A removal resolves when the log has recorded it as a goal",
    "remove: resolves only",
    { file: MEMBERSHIP, find: "const held = heldByJoiner(members, id);", put: "let held;" },
    { file: MEMBERSHIP, find: "while (hasVote(this.#replica.members, id))", put: "while (false)" },
  ),
];
