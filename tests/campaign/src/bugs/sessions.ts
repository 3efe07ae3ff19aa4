/** Planted bugs in sessions and forwarded commands (thesis §6.3; catalogue section I). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const SESSIONS = "replica/sessions/sessions.js";
const LOCAL = "replica/requests/local-session.js";
const PART = "replica/sessions/snapshot-part.js";

export const SESSION_BUGS: readonly PlantedBug[] = [
  {
    name: "forward-applied-twice",
    title: "A forwarded command is applied each time that it is in the log",
    cites: ["I3", "fault:packet-repeated"],
    changes: [
      {
        file: SESSIONS,
        find: "const kept = answers.get(seq);",
        put: "const kept = undefined;",
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "lost-forward-retried",
    title: "A command that is sent again gets a new number",
    cites: ["I3", "fault:answer-lost", "thesis §6.3"],
    changes: [{ file: LOCAL, find: "if (proposal.seq === 0) {", put: "if (true) {" }],
    expect: [...WRONG, ...STUCK],
    seedsMax: 200,
  },
  {
    name: "session-reused-after-restart",
    title: "A restarted node continues with its earlier session, from number 1",
    cites: ["F1", "F2"],
    changes: [
      {
        file: "replica/replica-parts.js",
        find: "new LocalSession(start.word)",
        put: "new LocalSession(store.identity.storeId)",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "answer-of-another-session",
    title: "A node takes the answer to another node's command with the same number",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: LOCAL,
        find: "return session === this.#id ? this.#open.get(seq) : undefined;",
        put: "return this.#open.get(seq);",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "floor-above-missing-answer",
    title: "The floor is the next free number, although answers are missing",
    cites: ["thesis §6.3"],
    changes: [
      { file: LOCAL, find: "const floor = this.#floor;", put: "const floor = this.#next;" },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 100,
  },
  {
    name: "sessions-not-in-snapshot",
    title: "A node that is restored from a snapshot has no sessions",
    cites: ["I9", "§7"],
    changes: [
      { file: SESSIONS, find: "this.#sessions = new Map(part.sessions);", put: "void part;" },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "answers-not-in-snapshot",
    title: "A snapshot has the sessions without the answers that their clients still need",
    cites: ["I9", "§7"],
    changes: [
      {
        file: PART,
        find: "return [id, { client, nth, ttlMs, usedAt, floor, answers, resultBytes }];",
        put: "return [id, { client, nth, ttlMs, usedAt, floor, answers: new SerialMap(), resultBytes: 0 }];",
      },
    ],
    // A member that installs such a snapshot may also wait forever for the answers to its commands.
    expect: [...WRONG, "liveness: something is never released"],
    seedsMax: 1000,
  },
  {
    name: "session-deadline-not-restored",
    title: "A node that is restored from a snapshot ends sessions later than the others",
    cites: ["I8", "I9"],
    changes: [
      {
        file: SESSIONS,
        find: `this.deadline = firstDeadline(this.#sessions);
        this.terms`,
        put: "this.terms",
      },
    ],
    expect: WRONG,
    seedsMax: 2000,
  },
];
