/** Planted bugs in etcd's methods, in auth, and in the rules of the member that they rely on. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

const SECURITY = ["SECURITY.md"];

export const SERVER_BUGS: readonly PlantedBug[] = [
  {
    name: "token-outlives-password",
    title: "A token that a member has seen stays valid after a change of the password",
    cites: SECURITY,
    changes: [
      {
        file: "server/auth/session.js",
        find: " && hashOf(auth, this.user) === this.#hash",
        put: "",
      },
    ],
    ...inLibrary("server", ["access:"]),
  },
  {
    name: "token-outlives-disable",
    title: "A token is valid again when auth is disabled and enabled",
    cites: SECURITY,
    changes: [
      { file: "server/auth/session.js", find: "this.#revision >= auth.enabledSince && ", put: "" },
    ],
    ...inLibrary("server", ["access:"]),
  },
  {
    name: "token-never-expires",
    title: "A member takes a token that it hasn't seen before, however old that is",
    cites: SECURITY,
    changes: [
      { file: "server/auth/tokens.js", find: "Math.abs(now - use.atMs) > TTL_MS || ", put: "" },
    ],
    ...inLibrary("server", ["access:"]),
  },
  {
    name: "new-token-refused",
    title: "A member that is behind refuses a token, instead of catching up",
    cites: SECURITY,
    changes: [{ file: "server/auth/gate.js", find: "this.#tokens.isAhead(token)", put: "false" }],
    ...inLibrary("server", ["access: no one else"]),
  },
  {
    name: "old-password-signs-in",
    title: "`Authenticate` compares the password with the member's own copy, which may be old",
    cites: SECURITY,
    changes: [
      {
        file: "server/auth/gate.js",
        find: "this.#service.ask(({ auth })",
        put: "this.#service.peek(({ auth })",
      },
    ],
    ...inLibrary("server", ["auth: only the password", "access: no one else"]),
  },
  {
    name: "root-methods-for-users",
    title: "Any user may call the methods that only the server checks",
    cites: SECURITY,
    changes: [{ file: "server/auth/gate.js", find: ' && call.access === "user"', put: "" }],
    ...inLibrary("server", ["access:"]),
  },
  {
    name: "peer-port-for-users",
    title: "The port for peers takes the certificate of any user for root's",
    cites: SECURITY,
    changes: [
      {
        file: "member/peers/client-guard.js",
        find: "this.#isRoot(certificate.commonName)",
        put: "certificate.commonName !== undefined",
      },
    ],
    ...inLibrary("server", ["access: connect", "access: operators"]),
  },
  {
    name: "status-for-anyone",
    title: "The port for peers tells anyone its `status` while auth is enabled",
    cites: SECURITY,
    changes: [
      {
        file: "member/peer-port/calls.js",
        find: 'status: { access: "root"',
        put: 'status: { access: "anyone"',
      },
    ],
    ...inLibrary("server", ["access: operators"]),
  },
  {
    name: "all-leases-listed",
    title: "`LeaseLeases` also lists leases whose keys the caller may not read",
    cites: SECURITY,
    changes: [
      { file: "server/etcd/lease.js", find: "!whyHidden(store, id, call.caller)", put: "true" },
    ],
    ...inLibrary("server", ["access: leases"]),
  },
  {
    name: "progress-before-start",
    title: "A member that is behind reports progress from before the start of a resumed watch",
    cites: ["J4"],
    changes: [{ file: "server/etcd/watch-stream.js", find: "if (areAllBegun)", put: "if (true)" }],
    ...inLibrary("server", ["Watch: progress"]),
  },
  {
    name: "feed-ignores-position",
    title: "A watcher takes the events of its feed, although it is at another revision",
    cites: ["J5", "J6"],
    changes: [
      { file: "server/etcd/watch-feeds.js", find: "watch.nextChange === from && ", put: "" },
    ],
    ...inLibrary("server", ["Watch:"]),
  },
  {
    name: "transaction-reads-locally",
    title: "A transaction that only reads is answered from the member's own copy",
    cites: ["§8"],
    changes: [
      {
        file: "server/service/kv-service.js",
        find: "ranges.every(({ serializable }) => serializable)",
        put: "true",
      },
    ],
    ...inLibrary("server", ["KV: a read", "access: keys"]),
  },
  {
    name: "observe-outlives-permission",
    title: "`Observe` checks the permission only when it begins",
    cites: SECURITY,
    changes: [{ file: "server/etcd/election.js", find: "call.signal, call)", put: "call.signal)" }],
    ...inLibrary("server", ["access:"]),
  },
  {
    name: "deadline-ignored",
    title: "A call goes on waiting after its `grpc-timeout`",
    cites: ["docs/guide/etcd.md"],
    changes: [{ file: "server/rpc/deadlines.js", find: "this.#calls.add(link);", put: "" }],
    ...inLibrary("server", ["rpc: ends by"]),
  },
  {
    name: "waiter-stays-in-queue",
    title: "The key of a call of `Lock` that has failed stays in the queue",
    cites: ["docs/guide/etcd.md"],
    changes: [
      {
        file: "server/etcd/lock-queue.js",
        find: "this.#leave(key, place, hasWaited)",
        put: "Promise.resolve()",
      },
    ],
    ...inLibrary("server", ["Lock: a waiter"]),
  },
  {
    name: "any-size-is-a-lock",
    title: "Keys that look like those of locks pass the quota, whatever their size",
    cites: ["docs/reference/limits.md"],
    changes: [
      {
        file: "member/state/growth.js",
        find: "Math.max(key.length, valueBytes) <= LOCK_PART_BYTES_MAX && ",
        put: "",
      },
    ],
    ...inLibrary("server", ["quota: bounds"]),
  },
  {
    name: "taken-address-added",
    title: "The leader adds a member at the address of another one",
    cites: ["identity-6"],
    changes: [
      {
        file: "member/membership/member-changes.js",
        find: "const taken = takenAddress(members, change);",
        put: 'const taken = change.do === "add" ? undefined : takenAddress(members, change);',
      },
    ],
    ...inLibrary("server", ["members: no two"]),
  },
  {
    name: "removed-member-serves",
    title: "A removed member goes on answering from its old copy",
    cites: ["thesis §4.2.2"],
    changes: [
      { file: "server/rpc/calls.js", find: "if (node.standing.isRemoved)", put: "if (false)" },
    ],
    ...inLibrary("server", ["members: a removed one"]),
  },
  {
    name: "stranger-replaces-member",
    title: "An empty directory without proof replaces a silent member although auth is enabled",
    cites: SECURITY,
    changes: [
      {
        file: "replica/identity/member-records.js",
        find: "record.storeId !== 0 && !this.#proofRule.admits(name, id)",
        put: "false",
      },
    ],
    ...inLibrary("strangers", ["strangers: gets no place"]),
  },
  {
    name: "waiting-commands-shuffled",
    title: "A client's commands that wait for an upgrade run in the order of their retries",
    cites: ["docs/guide/how-it-works.md"],
    changes: [
      {
        file: "member/peer-port/client-answers.js",
        find: "await order.turn(ticket, noTimeout(call));",
        put: "",
      },
    ],
    ...inLibrary("upgrades", ["do: commands that wait"]),
  },
];
