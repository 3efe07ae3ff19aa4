/** Planted bugs in the library's locks, leases and jobs. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

export const LIBRARY_LEASE_BUGS: readonly PlantedBug[] = [
  {
    name: "lease-uses-whole-ttl",
    title: "A holder relies on its lease for the whole time to live",
    cites: ["locks-2"],
    changes: [
      { file: "library/locks/lease.js", find: "(ttlMs - JUMP_MS) / SPEED_RATIO", put: "ttlMs" },
    ],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
  },
  {
    name: "lease-lost-in-silence",
    title: "A holder loses its lease, and nothing is logged",
    cites: ["docs/guide/locks.md"],
    changes: [{ file: "library/locks/lease.js", find: "if (this.isLost ||", put: "if (true ||" }],
    ...inLibrary("clocks", ["log:"]),
  },
  {
    name: "lease-never-runs-out",
    title: "Nothing looks at the age of a lease between two answers",
    cites: ["locks-3"],
    changes: [{ file: "library/locks/lease.js", find: "restMs <= 0 &&", put: "false &&" }],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
  },
  {
    name: "lease-ignores-sleep",
    title: "The time in which the machine slept doesn't count for a lease",
    cites: ["locks-3"],
    changes: [
      {
        file: "library/locks/lease.js",
        find: "Math.max(steadyMs - look.steadyMs, dateMs - look.dateMs)",
        put: "(steadyMs - look.steadyMs)",
      },
    ],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
  },
  {
    name: "signal-waits-for-timer",
    title: "After a pause, the signal of a lease fires only when its timer does",
    cites: ["locks-4"],
    changes: [
      {
        file: "library/locks/lease.js",
        find: "this.#check();\n        if (this.#controller === undefined)",
        put: "if (this.#controller === undefined)",
      },
    ],
    ...inLibrary("clocks", ["lease.signal:", "lock:", "once:"]),
  },
  {
    name: "ended-lease-writes",
    title: "A command is carried out although its lease has ended",
    cites: ["application-6"],
    changes: [
      { file: "member/state/member-machine.js", find: "this.isHeld(holder),", put: "true," },
    ],
    ...inLibrary("evictions", ["do: refused"]),
  },
  {
    name: "waiter-takes-turn-early",
    title: "A waiter takes the lock when the one before it has given up",
    cites: ["locks-8"],
    changes: [
      {
        file: "library/locks/acquire.js",
        find: "await this.#deletionIn(blockers, lease.name, signal);",
        put: "return await this.#deletionIn(blockers, lease.name, signal);",
      },
    ],
    ...inLibrary("locks", ["lock:", "lead:", "semaphore:"]),
  },
  {
    name: "waiter-watches-wrong-key",
    title: "A waiter isn't woken by the deletion of the key before it",
    cites: ["locks-8"],
    changes: [
      {
        file: "library/locks/acquire.js",
        find: "awaited.has(keyText(kv.key))",
        put: "awaited.has(name)",
      },
    ],
    ...inLibrary("locks", ["lock: a free name"]),
  },
  {
    name: "waiter-follows-own-process",
    title: "A waiter takes the lock as soon as no earlier call of its process waits",
    cites: ["locks-10"],
    changes: [
      {
        file: "library/locks/acquire.js",
        find: "await settles(clock, place.first.opened, { signal });",
        put: "if (await settles(clock, place.first.opened, { signal })) return;",
      },
    ],
    ...inLibrary("crowds", ["lock:", "lead:", "semaphore:"]),
  },
  {
    name: "leaving-waiter-cuts-queue",
    title: "A waiter that gives up leaves the later calls of its process waiting forever",
    cites: ["locks-10"],
    changes: [
      {
        file: "library/locks/local-queue.js",
        find: "this.#link(before, after);",
        put: "this.#link(before, before ? undefined : after);",
      },
    ],
    ...inLibrary("crowds", ["lock: a free name", "call:"]),
  },
  {
    name: "renewal-skips-leases",
    title: "A renewal of many leases misses some of them, and reports success",
    cites: ["locks-9"],
    changes: [
      {
        file: "library/locks/renewals.js",
        find: "runs.push({ id, count: 1 });",
        put: "runs.push({ id, count: Number(leases.length === 1) });",
      },
    ],
    ...inLibrary("crowds", ["lease.signal:", "lock:", "call:"]),
  },
  {
    name: "failed-wait-keeps-key",
    title: "The key of a wait that has failed stays in the queue",
    cites: ["locks-5"],
    changes: [
      {
        file: "library/locks/owned-leases.js",
        find: "const failure = failureOf(lease, error);\n        lease.drop();",
        put: "const failure = failureOf(lease, error);",
      },
    ],
    ...inLibrary("locks", ["lock: no key", "close:", "call: leaves"]),
  },
  {
    name: "semaphore-one-too-many",
    title: "A semaphore admits one holder more than it permits",
    cites: ["locks-8"],
    changes: [
      {
        file: "library/locks/acquire.js",
        find: "before.length < permits && before.every((kv) => before.length < permitsIn(kv))",
        put: "before.length < permits + Number(permits > 1)",
      },
    ],
    ...inLibrary("locks", ["semaphore:", "lock:"]),
  },
  {
    name: "close-frees-names-at-once",
    title: "`close` frees the names while tasks still run",
    cites: ["locks-6"],
    changes: [
      {
        file: "library/locks/lease-shutdown.js",
        find: "lease.keepMs > 0 ?",
        put: "lease.keepMs < 0 ?",
      },
    ],
    ...inLibrary("closes", ["close: waits"]),
  },
  {
    name: "deleted-key-unnoticed",
    title: "A holder doesn't watch its key, which an operator may delete",
    cites: ["locks-7"],
    changes: [
      { file: "library/locks/owned-leases.js", find: "void this.#watchKey(lease)", put: "{}" },
    ],
    ...inLibrary("evictions", ["lease.signal: fires if"]),
  },
  {
    name: "once-marks-unguarded",
    title: "`once` marks a job as done although its lease has ended",
    cites: ["locks-5"],
    changes: [{ file: "library/locks/marks.js", find: "compare: [guard], ", put: "" }],
    ...inLibrary("evictions", ["once:"]),
  },
  {
    name: "once-looks-only-before",
    title: "`once` doesn't look for the mark again after it has waited",
    cites: ["locks-5"],
    changes: [
      {
        file: "library/locks/jobs.js",
        find: "!(await this.#leases.read(signal, wasDone))",
        put: "true",
      },
    ],
    ...inLibrary("jobs", ["once:"]),
  },
  {
    name: "waiter-ends-with-lease",
    title: "A call that only waits fails when its lease has ended",
    cites: ["locks-11"],
    changes: [{ file: "library/locks/lease.js", find: "this.hasLapsed = true;", put: "" }],
    ...inLibrary("clocks", ["lock: a waiter outlives"]),
  },
  {
    name: "former-waiter-never-runs-out",
    title: "A holder that has waited for its name goes on relying on a lease that has run out",
    cites: ["locks-11"],
    changes: [{ file: "library/locks/acquire.js", find: "lease.isWaiting = false;", put: "" }],
    ...inLibrary("clocks", ["lease.signal:", "lock:"]),
  },
  {
    name: "late-job-never-done",
    title: "A job whose task has outlasted its lease isn't done, although no other has taken it",
    cites: ["locks-12"],
    changes: [
      {
        file: "library/locks/jobs.js",
        find: "await this.#leases.takeBack(lease)",
        put: "undefined",
      },
    ],
    ...inLibrary("stalls", ["once: a task that returns"]),
  },
  {
    name: "late-job-ignores-successor",
    title: "A job whose task has outlasted its lease is done, although another process runs it",
    cites: ["locks-12"],
    changes: [
      {
        file: "library/locks/successors.js",
        find: "const { next, ownIds } = gap;",
        put: "const { next, ownIds } = gap; if (next) return false;",
      },
    ],
    ...inLibrary("stalls", ["once:"]),
  },
  {
    name: "late-job-ignores-mark",
    title: "After a compaction, a late job is done here although another process has done it",
    cites: ["locks-12"],
    changes: [
      {
        file: "library/locks/jobs.js",
        find: "if (await findMark(platform, lease.name, options))\n                    return false;",
        put: "",
      },
    ],
    ...inLibrary("stalls", ["once: its result"]),
  },
  {
    name: "renewal-not-hedged",
    title: "A client sends an overdue renewal to no other member",
    cites: ["locks-13"],
    changes: [{ file: "library/client/calls.js", find: "this.#hedges.add(id);", put: "" }],
    ...inLibrary("losses", ["lease.signal: outlasts"]),
    coveredBy: {
      file: "packages/member/test/lost-member.test.ts",
      name: "locks-13 the shortest leases are kept when a follower is cut off from the others",
    },
  },
  {
    name: "restart-waits-for-ttl",
    title: "A restarted member leaves the terms of its former process to their TTL",
    cites: ["locks-14"],
    changes: [
      {
        file: "library/locks/lease-ids.js",
        find: "id - leaseIdFor(firstLeaseId, isTerm)",
        put: "id - firstLeaseId",
      },
    ],
    ...inLibrary("restarts", ["lease: ends when"]),
  },
  {
    name: "restart-frees-others",
    title: "A restarted member also frees the names of processes that still run",
    cites: ["locks-14"],
    changes: [
      {
        file: "library/locks/lease-ids.js",
        find: "isInRange && holderOf(store, id) === holder",
        put: "holderOf(store, id) !== undefined",
      },
    ],
    ...inLibrary("restarts", ["lease.signal:", "lock:"]),
  },
  {
    name: "once-queues-unchecked",
    title: "The entry that queues a job doesn't look for its mark",
    cites: ["locks-16"],
    changes: [{ file: "library/locks/jobs.js", find: "withoutMark(claim.name)", put: "[]" }],
    ...inLibrary("jobs", ["once:"]),
  },
  {
    name: "once-trusts-first-entry",
    title: "A job that has waited relies on what its first entry found",
    cites: ["locks-16"],
    changes: [{ file: "library/locks/jobs.js", find: 'arrival === "alone" && ', put: "" }],
    ...inLibrary("jobs", ["once:"]),
  },
];
