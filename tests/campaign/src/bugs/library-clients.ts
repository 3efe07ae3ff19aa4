/** Planted bugs in the clients of the library. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

export const LIBRARY_CLIENT_BUGS: readonly PlantedBug[] = [
  {
    name: "command-renumbered",
    title: "A client's command has another number each time that it is sent",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: "library/client/client-session.js",
        find: "place ??= this.#take(",
        put: "place = this.#take(",
      },
    ],
    ...inLibrary("clients", ["do:", "call:"]),
  },
  {
    name: "sent-command-not-done",
    title: "A command that was sent counts as not done when its time is over",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: "library/client/client-session.js",
        find: "if (tries === 0) {",
        put: "if (tries >= 0) {",
      },
    ],
    ...inLibrary("clients", ["do: NotDone"]),
  },
  {
    name: "outcome-without-asking",
    title: "A command whose time is over counts as not done, without settling it",
    cites: ["sessions-9"],
    changes: [
      {
        file: "library/client/client-session.js",
        find: 'this.#calls\n            .call(() => this.#packetOf(["settle"], place), FOREVER, true)',
        put: "Promise.reject({ reason: SETTLED })",
      },
    ],
    ...inLibrary("clients", ["do: NotDone"]),
  },
  {
    name: "earlier-answers-dropped",
    title: "A client says that it needs no earlier answers, although it waits for some",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: "library/client/client-session.js",
        find: "seq, floorOf(session, seq), ...args]",
        put: "seq, seq, ...args]",
      },
    ],
    ...inLibrary("pipelines", ["do:", "call:"]),
  },
  {
    name: "calls-stay-with-member",
    title: "Calls aren't sent again to the next member",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: "library/client/calls.js",
        find: "connected: () => this.#sendAll(),",
        put: "connected: () => this.sendNew(),",
      },
    ],
    ...inLibrary("clients", ["call:", "watch:"]),
  },
  {
    name: "silent-member-unnoticed",
    title: "A client notices only connections that are closed",
    cites: ["thesis §6.3"],
    changes: [
      {
        file: "library/client/failure-detector.js",
        find: "(this.#unansweredChecks ?? 0) > LOST_CHECKS",
        put: "false",
      },
    ],
    ...inLibrary("clients", ["members: recover"]),
  },
  {
    name: "client-stays-at-follower",
    title: "A client never moves to the leader",
    cites: ["thesis §6.2"],
    changes: [
      {
        file: "library/client/member-link.js",
        find: "this.#events.offered(isUrgent(attempt));",
        put: "this.stay();",
      },
    ],
    ...inLibrary("moves", ["connect:"]),
  },
  {
    name: "move-without-holding",
    title: "A client that moves to the leader still sends new calls to its old member",
    cites: ["thesis §6.2"],
    changes: [
      {
        file: "library/client/calls.js",
        find: "this.#mover.move === undefined && now",
        put: "now",
      },
    ],
    ...inLibrary("moves", ["call:", "do:", "watch:", "kv.watch:", "lease", "lock:"]),
    // A move sends unanswered calls again, so the caller rarely notices that one went out twice.
    coveredBy: {
      file: "packages/member/test/client-moves.test.ts",
      name: "a busy client moves to each new leader, and sends each command once, in order",
    },
  },
];
