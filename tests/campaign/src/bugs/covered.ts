/**
 * Planted bugs that the simulator finds rarely or never. Each names the test that fails with it. If
 * a better workload finds one within its `seedsMax`, move it to the file of its topic.
 */

import type { PlantedBug } from "./bug.ts";
import { inLibrary, STORE, STUCK, WRONG } from "./checks.ts";

const CHANGES = "raft/member-changes.js";
const ELECTION = "raft/election.js";
const READS = "raft/reads.js";
const LEASE = "library/locks/lease.js";

const IN_SIMULATOR = { expect: [...WRONG, ...STORE, ...STUCK], seedsMax: 2000 };

export const COVERED_BUGS: readonly PlantedBug[] = [
  {
    name: "commit-recalled-without-term",
    title: "A restart knows a commit, but not the term of the leader that it was learned from",
    cites: ["Fig. 8"],
    changes: [{ file: "replica/machine/local-state.js", find: "note?.term ?? 0", put: "0" }],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/replica/test/deposed-leader.test.ts",
      name: "local-reads-4 a deposed leader doesn't stop a node that restarts after a kill",
    },
  },
  {
    name: "snapshot-saved-before-term",
    title: "A snapshot is durable before the term in which its entries were learned as committed",
    cites: ["Fig. 8"],
    changes: [
      { file: "replica/machine/local-snapshots.js", find: "this.#note.isTermSaved", put: "true" },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/replica/test/deposed-leader.test.ts",
      name: "local-reads-4 a deposed leader doesn't stop a node that restarts after a snapshot and a power failure",
    },
  },
  {
    name: "members-change-forgotten",
    title: "Only the leader that was asked completes a change",
    cites: ["D3", "thesis §4.3"],
    changes: [
      {
        file: CHANGES,
        find: "if (!canAppendMembers(raft))\n        return;",
        put: "if (!canAppendMembers(raft) || raft.log.membersIndex < leader.firstIndex) return;",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "D3 §6 a change survives its leader, whenever it crashes (members-5)",
    },
  },
  {
    name: "members-silenced-by-any",
    title: "A node believes a voter that is behind and says that it was removed",
    cites: ["thesis §4.2.3"],
    changes: [
      {
        file: ELECTION,
        find: "response.removedAt > raft.log.membersIndex",
        put: "response.removedAt > 0",
      },
      { file: "raft/state.js", find: "removedAt <= log.membersIndex", put: "removedAt === 0" },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "members-9 a voter that is behind can't silence the server that has the newest members",
    },
  },
  {
    name: "members-unsafe-request",
    title: "A leader accepts a request for voters of which no majority can be reached",
    cites: ["D9"],
    changes: [{ file: CHANGES, find: "!isSafe(raft, role, wanted.goal)", put: "false" }],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "members-8 a request is refused if its majority can't be reached",
    },
  },
  {
    name: "members-vote-at-once",
    title: "New voters count before they have caught up",
    cites: ["D14", "thesis §4.2.1"],
    changes: [
      { file: "raft/membership.js", find: "added.filter((id) => !isCaughtUp(id))", put: "[]" },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "D14 thesis §4.2.1 a new server first catches up, then votes (members-6)",
    },
  },
  {
    name: "members-reads-of-peers",
    title: "The answers of nodes without a vote confirm reads",
    cites: ["F5", "thesis §6.4"],
    changes: [
      {
        file: READS,
        find: "reachedByMajority(log.members,",
        put: "reachedByMajority({ voters: [...log.members.voters, ...log.members.learners], outgoing: [] },",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/reads.test.ts",
      name: "B6 reads-4 thesis §4.3 while members change, a read needs a majority of the old and of the new voters",
    },
  },
  {
    name: "members-removed-peer-kept-out",
    title: "A node that was removed gets no entry that says so, and learns it from no voter",
    cites: ["D15", "thesis §4.2.3"],
    changes: [
      { file: ELECTION, find: "response.removedAt > raft.log.membersIndex", put: "false" },
      {
        file: "raft/peers.js",
        find: "(match < log.membersIndex && heardAt > since)",
        put: "false",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "C10 §6 a removed server learns it, and doesn't disturb the others (members-9)",
    },
  },
  {
    name: "members-learner-ahead",
    title: "Learners get entries that aren't committed, and then refuse to vote for any voter",
    cites: ["thesis §4.2.1"],
    changes: [
      { file: "raft/state.js", find: "hasVote ? log.lastIndex : commit", put: "log.lastIndex" },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/member-changes.test.ts",
      name: "members-11 a learner with the newest log can't keep the voters from electing a leader",
    },
  },
  {
    name: "read-by-majority-of-receivers",
    title: "A majority of all who receive the log confirms a read, whichever votes they have",
    cites: ["F5", "thesis §6.4"],
    changes: [
      {
        file: READS,
        find: "reachedByMajority(log.members,",
        put: "reachedByMajority({ voters: [config.id, ...leader.peers.map(({ id }) => id)], outgoing: [] },",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/reads.test.ts",
      name: "B6 reads-4 thesis §4.3 while members change, a read needs a majority of the old and of the new voters",
    },
  },
  {
    name: "read-asker-ignores-old-voters",
    title:
      "While the members change, a follower's request confirms its read without the old voters",
    cites: ["F5", "thesis §4.3"],
    changes: [
      {
        file: READS,
        find: "isMajority(raft.log.members,",
        put: "isMajority({ ...raft.log.members, outgoing: [] },",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/reads.test.ts",
      name: "reads-7 a request needs a round unless its sender and the leader are a majority",
    },
  },
  {
    name: "replaced-entry-counts-as-durable",
    title: "The first entry after a truncation is acknowledged while the disk holds the old one",
    cites: ["B15"],
    changes: [
      { file: "raft/log.js", find: "this.durable = from - 1;", put: "this.durable = from;" },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/catalogue-commit.test.ts",
      name: "B1 Figure 8 (d): S5 overwrites an entry of an earlier term, though a majority had it",
    },
  },
  {
    name: "read-off-by-one",
    title: "The answer to the last request before a read confirms it",
    cites: ["F1"],
    changes: [{ file: READS, find: "after >= answered", put: "after > answered" }],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/reads.test.ts",
      name: "F1 reads-2 an answer to a request from before the read doesn't confirm it",
    },
  },
  {
    name: "read-by-deposed-leader",
    title: "A leader that steps down confirms the reads that are waiting",
    cites: ["F3", "F8"],
    changes: [
      {
        file: READS,
        find: "reads.splice(0))\n            outbox.failedReads.push(id);",
        put: "reads.splice(0)) outbox.reads.push({ id, index: raft.commit });",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/raft/test/reads.test.ts",
      name: "F8 F3 reads-6 when a leader steps down its reads fail, even if a majority has answered in the same turn",
    },
  },
  {
    name: "kept-state-saved-early",
    title: "After a restart, a state that is ahead of the applied index is saved as a snapshot",
    cites: ["I1"],
    changes: [
      {
        file: "replica/machine/apply-pump.js",
        find: "isInStep = this.#at.index >= this.#options.machineHas;",
        put: "isInStep = true;",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/replica/test/apply-pump.test.ts",
      name: "ApplyPump: a machine that has kept its state gets only later commands, and no snapshot is taken before",
    },
  },
  {
    name: "settled-and-applied",
    title: "Settling a command isn't stored, so it may still be applied",
    cites: ["I5", "fault:packet-delayed"],
    changes: [
      {
        file: "replica/sessions/sessions.js",
        find: "session.answers.set(command.seq, SETTLED);",
        put: ";",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/replica/test/sessions.test.ts",
      name: "sessions-9 settling makes an outcome certain: whichever entry comes first decides",
    },
  },
  {
    name: "forgotten-command-repeated",
    title: "After its session has ended, a node repeats a command that may have been applied",
    cites: ["I3", "thesis §6.3"],
    changes: [
      {
        file: "replica/requests/outcomes.js",
        find: "if (proposal.isMissed) {",
        put: "if (false) {",
      },
    ],
    ...IN_SIMULATOR,
    coveredBy: {
      file: "packages/replica/test/exactly-once.test.ts",
      name: "sessions-11 after its session has ended, a node reports that earlier tries may have been applied",
    },
  },
  {
    name: "lease-ignores-drift",
    title: "A holder forgets that clocks run at different speeds",
    cites: ["locks-2"],
    changes: [
      {
        file: "library/locks/lease-terms.js",
        find: "SPEED_RATIO = 1.25",
        put: "SPEED_RATIO = 0.9",
      },
    ],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
    coveredBy: {
      file: "packages/library/test/locks.test.ts",
      name: "locks-1 locks-2 a lease of 10 s is relied on for 7.2 s from when its renewal was sent",
    },
  },
  {
    name: "lease-age-from-answer",
    title: "The age of a lease counts from the answer to its renewal",
    cites: ["locks-1"],
    changes: [
      {
        file: LEASE,
        find: "Math.max(this.#confirmedMs, sentMs - lackingMs)",
        put: "this.#ageMs()",
      },
    ],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
    coveredBy: {
      file: "packages/library/test/locks.test.ts",
      name: "locks-1 locks-2 a lease of 10 s is relied on for 7.2 s from when its renewal was sent",
    },
  },
  {
    name: "read-outlives-guard",
    title: "A member that learns of auth while a client's read waits still answers it",
    cites: ["SECURITY.md"],
    changes: [
      {
        file: "member/peer-port/served-client.js",
        find: "!QUERIES.includes(word) || !this.#forbids(call)",
        put: "true",
      },
    ],
    ...inLibrary("server", ["access: connect"]),
    coveredBy: {
      file: "packages/member/test/served-client.test.ts",
      name: "a read is refused if the member learns of auth while the read waits",
    },
  },
  {
    name: "schedule-stays-removed",
    title: "A process that still has a removed schedule never starts it again",
    cites: ["schedules-3"],
    changes: [
      { file: "library/schedules/schedule.js", find: "planner.firstAt - now", put: "NEVER" },
    ],
    ...inLibrary("schedules", ["schedule:"]),
    coveredBy: {
      file: "packages/sim/test/many-schedules.test.ts",
      name: "a removed schedule starts again in a process that keeps it, but not in one that follows",
    },
  },
  {
    name: "renewals-queued",
    title: "The renewals of a client wait behind its other calls",
    cites: ["overload-3"],
    changes: [
      { file: "library/client/pacing.js", find: "deadline.hedgeMs !== undefined", put: "false" },
    ],
    ...inLibrary("overload", ["overload:"]),
    coveredBy: {
      file: "packages/member/test/slow-members.test.ts",
      name: "overload-3 a renewal doesn't wait behind the other calls of its client",
    },
  },
  {
    name: "joined-grant-beyond-quota",
    title: "The quota overlooks the lease that a transaction grants",
    cites: ["locks-15"],
    changes: [{ file: "member/space/quota.js", find: "? command.grant :", put: "? undefined :" }],
    ...inLibrary("jobs", ["once:"]),
    coveredBy: {
      file: "packages/member/test/quota-kinds.test.ts",
      name: "leases of transactions are refused at the quota, and other kinds still have their reserve",
    },
  },
  {
    name: "once-overlooks-late-mark",
    title: "A job runs although a late run of its handle has just marked it",
    cites: ["locks-16"],
    changes: [{ file: "library/locks/jobs.js", find: "this.#lateMarks++;", put: "" }],
    ...inLibrary("jobs", ["once:"]),
    coveredBy: {
      file: "packages/library/test/shared-entries.test.ts",
      name: "locks-16 a call reads the mark if a late run of its handle may have passed it",
    },
  },
  {
    name: "mark-frees-before-signal",
    title: "The mark of a job frees the name before the signal has fired",
    cites: ["locks-17"],
    changes: [{ file: "library/locks/jobs.js", find: 'lease.fire("was released");', put: "" }],
    ...inLibrary("jobs", ["once:"]),
    coveredBy: {
      file: "packages/library/test/shared-entries.test.ts",
      name: "locks-17 the signal of a job fires before its mark frees the name",
    },
  },
  {
    name: "own-mark-unrecognized",
    title: "After a lost answer, a job takes its own mark for that of another process",
    cites: ["locks-17"],
    changes: [{ file: "library/locks/jobs.js", find: "tries > 1", put: "false" }],
    ...inLibrary("jobs", ["once:"]),
    coveredBy: {
      file: "packages/library/test/shared-entries.test.ts",
      name: "locks-17 a job is done here although the answer to its mark is lost",
    },
  },
];
