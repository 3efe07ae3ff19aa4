/** Planted bugs in leases and the log time that they end by (catalogue section J). */

import type { PlantedBug } from "./bug.ts";
import { BY_STORE } from "./checks.ts";

const LEASES = "kv/store/leases.js";

export const LEASE_BUGS: readonly PlantedBug[] = [
  {
    name: "keep-alive-without-effect",
    title: "Keeping a lease alive is answered, but doesn't renew it",
    cites: ["J13"],
    changes: [
      {
        file: LEASES,
        find: `return 0;
        this.#renew(lease, timeMs);`,
        put: "return 0;",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "ended-lease-kept-alive",
    title: "A lease whose time is over is kept alive, if the replica hasn't removed it yet",
    cites: ["J13"],
    changes: [
      {
        file: "kv/store/store.js",
        find: "if (timeMs >= this.#leases.deadlineMs)",
        put: "if (false)",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "lease-takes-other-keys",
    title: "A lease that ends deletes keys that have another lease by now, or none",
    cites: ["J13"],
    changes: [
      {
        file: "kv/store/writer.js",
        find: "version !== NONE && this.#keys.versions.lease(version) === lease",
        put: "version !== NONE && this.#keys.versions.count(version) > 0",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "lease-unchecked-in-transaction",
    title: "A transaction attaches keys to a lease that has ended, so they stay forever",
    cites: ["J13"],
    changes: [
      {
        file: "kv/store/commands.js",
        find: "(this.#whyNoKey(one) ?? this.#whyNoLease(one, granted))",
        put: "this.#whyNoKey(one)",
      },
    ],
    ...BY_STORE,
    seedsMax: 200,
  },
  {
    name: "next-deadline-forgotten",
    title: "After a lease has ended, the deadlines of the others are forgotten",
    cites: ["J13"],
    changes: [
      {
        file: LEASES,
        find: `else
                this.deadlineMs = Math.min(this.deadlineMs, lease.deadlineMs);`,
        put: "",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "idle-cluster-keeps-leases",
    title: "A lease only ends with the next command, so it never does in an idle cluster",
    cites: ["log-time-4"],
    changes: [
      {
        file: "replica/machine/tick.js",
        find: "const deadline = this.#machine.deadline ?? NEVER;",
        put: "const deadline = NEVER;",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "lease-ends-by-leader-clock",
    title: "A new leader goes on with the time of its own clock, and ends leases too early",
    cites: ["log-time-2"],
    changes: [
      {
        file: "raft/role.js",
        find: "time: log.lastTime,",
        put: "time: Math.max(log.lastTime, raft.now),",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "lease-ends-during-pause",
    title: "When a leader continues after a pause, it ends the leases that it couldn't renew",
    cites: ["log-time-3"],
    changes: [
      {
        file: "raft/step.js",
        find: "Math.min(now - raft.now, config.electionTimeoutMs)",
        put: "now - raft.now",
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
];
