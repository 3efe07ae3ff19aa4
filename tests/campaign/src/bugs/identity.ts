/** Planted bugs in the identity of nodes and the protection against operator mistakes. */

import type { PlantedBug } from "./bug.ts";
import { STORE, STUCK, WRONG } from "./checks.ts";

const HANDSHAKES = "replica/identity/handshakes.js";
const PEERS = "replica/identity/known-peers.js";
const IDENTITY = "replica/store/identity.js";
const RECORDS = "replica/identity/member-records.js";
const MEETING = "replica/identity/founding-meeting.js";
const LISTENING = "replica/identity/listening.js";
const START = "replica/store/open-store.js";
const ALL = [...WRONG, ...STORE, ...STUCK];

export const IDENTITY_BUGS: readonly PlantedBug[] = [
  {
    name: "lost-directory-keeps-its-id",
    title: "A new directory takes part under the id of the one that was lost",
    cites: ["fault:directory-lost", "D7"],
    changes: [
      {
        file: IDENTITY,
        find: "return mayBeFounder ? number : joinedId(number, storeId);",
        put: "return number;",
      },
      {
        file: RECORDS,
        find: "namesakes.some((node) => node.storeId === storeId)",
        put: "namesakes.length > 0",
      },
      {
        file: PEERS,
        find: "record !== undefined && record.storeId !== storeId",
        put: "false",
      },
    ],
    expect: ALL,
    seedsMax: 500,
  },
  {
    name: "damaged-directory-keeps-its-id",
    title: "A node with damaged data begins again with an empty log, but with its old id",
    cites: ["fault:bit-rot", "H9"],
    changes: [
      {
        file: IDENTITY,
        find: "{ number, founding }, random) {\n    const storeId = drawId(random);",
        put: "{ number, founding, storeId }, random) {",
      },
      {
        file: IDENTITY,
        find: "storeId, founding: cluster, starts: 0",
        put: "storeId, founding, starts: 0",
      },
    ],
    expect: ALL,
    recipe: "damage-minority",
    seedsMax: 100,
  },
  {
    name: "founding-without-all",
    title: "A cluster is founded without the members that are missing",
    cites: ["fault:directory-lost"],
    changes: [
      { file: MEETING, find: "met.length === others.length", put: "true" },
      { file: MEETING, find: "present?.knowsMe", put: "present?.knowsMe !== false" },
    ],
    expect: ALL,
    seedsMax: 100,
  },
  {
    name: "every-founder-founds",
    title: "Every member founds the cluster, not only the one with the lowest id",
    cites: ["fault:directory-lost"],
    changes: [{ file: MEETING, find: "id > nodeId", put: "true" }],
    expect: ALL,
    seedsMax: 200,
  },
  {
    name: "second-cluster-goes-on",
    title: "A wiped founder keeps its new cluster when the members of the old one call",
    cites: ["fault:founder-wiped"],
    changes: [{ file: HANDSHAKES, find: "this.#refuse(new SecondClusterError(hello));", put: "" }],
    expect: ["cluster: two clusters"],
    seedsMax: 500,
  },
  {
    name: "founder-serves-at-once",
    title: "A wiped founder serves before the members of its old cluster could call",
    cites: ["fault:founder-wiped"],
    changes: [{ file: LISTENING, find: "network.calledWithinMs ?? 0", put: "0" }],
    expect: ["cluster: a founder serves"],
    seedsMax: 200,
  },
  {
    name: "founder-listens-once",
    title: "A wiped founder that crashed while it listened doesn't listen at its next start",
    cites: ["fault:founder-wiped"],
    changes: [
      { file: LISTENING, find: "restored.hardState.term === 0", put: "!identity.wasStarted" },
    ],
    expect: ["cluster: a founder serves"],
    seedsMax: 1000,
  },
  {
    name: "paused-founder-has-listened",
    title: "The time in which a wiped founder is paused counts as listening",
    cites: ["fault:founder-wiped", "fault:process-pause"],
    changes: [
      {
        file: LISTENING,
        find: "wasDeaf ? 0 : this.#heardMs + STEP_MS",
        put: "this.#heardMs + this.#clock.now() - since",
      },
    ],
    expect: ["cluster: a founder serves"],
    seedsMax: 1000,
  },
  {
    name: "older-copy-accepted",
    title: "The log of a returning node isn't compared with what its peers remember",
    cites: ["fault:directory-outdated", "D7"],
    changes: [
      {
        file: HANDSHAKES,
        find: "if (memory === undefined)\n            return true;",
        put: "return true;",
      },
    ],
    expect: ALL,
    recipe: "older-copy",
    seedsMax: 50,
  },
  {
    name: "acknowledgements-not-remembered",
    title: "Peers remember the term of a follower, but not the entries that it acknowledged",
    cites: ["fault:directory-outdated", "D7"],
    changes: [{ file: PEERS, find: "message.accepted ? message.index : 0", put: "0" }],
    expect: ALL,
    recipe: "older-copy",
    seedsMax: 50,
  },
  {
    name: "leader-not-remembered",
    title: "Peers don't remember how much of a leader's log was on disk",
    cites: ["fault:directory-outdated", "D7"],
    changes: [{ file: PEERS, find: "return message.durable;", put: "return 0;" }],
    expect: ALL,
    recipe: "older-copy",
    seedsMax: 100,
  },
  {
    name: "lost-log-starts-empty",
    title: "A node whose log is gone starts with an empty one",
    cites: ["fault:directory-lost", "H9"],
    changes: [{ file: START, find: "identity.wasStarted && ", put: "false && " }],
    expect: ALL,
    seedsMax: 1000,
  },
  {
    name: "cut-log-not-noticed",
    title: "A log file that is too short isn't noticed",
    cites: ["fault:file-cut", "H9"],
    changes: [
      {
        file: "replica/store/wal/recovery.js",
        find: "this.#bytes.length < allocatedBytes",
        put: "false",
      },
    ],
    expect: ALL,
    recipe: "damage-minority",
    seedsMax: 500,
  },
  {
    name: "identity-before-sync",
    title: "The identity file gets its final name before its bytes are on disk",
    cites: ["H2", "fault:restart-quick"],
    changes: [{ file: IDENTITY, find: "await file.sync();", put: "" }],
    expect: ALL,
    seedsMax: 100,
  },
  {
    name: "vote-in-32-bits",
    title: "The id in a vote is truncated to 32 bits",
    cites: ["A3"],
    changes: [
      {
        file: "replica/store/wal/record.js",
        find: "writer.count(state.vote);",
        put: "writer.count(state.vote >>> 0);",
      },
    ],
    expect: ALL,
    seedsMax: 100,
  },
];
