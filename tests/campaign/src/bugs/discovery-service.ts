/** Planted bugs that the program of replicas must find: `npm run sim -- --discovery`. */

import { assert } from "@holdfast/raft";
import type { PlantedBug } from "./bug.ts";

type Hunt = readonly [recipe: string, ...expect: string[]];

const APPLICATION = "member/application/member-application.js";
const RELEASES = "member/application/releases.js";

/** Bugs of other worlds, by their names. Each shows that a check of this world can fail too. */
const SHARED: Readonly<Record<string, Hunt>> = {
  "ack-before-fsync": ["service", "library: unexpected error"],
  "waiter-watches-wrong-key": ["service", "lock: a free name", "schedule: goes on"],
  "schedule-forgets-its-runs": ["service", "schedule: a stored success"],
  "schedule-waits-for-the-dead": ["takeover", "schedule: goes on"],
  "tokens-from-backup": ["automatic", "tokens:", "restore: revisions"],
};

const OWN: readonly PlantedBug[] = [
  bug(
    ["member-proposes-twice", "I3", "A member's own command enters the log as two commands"],
    ["service", "do:"],
    [
      APPLICATION,
      ": this.#bytes(name, input, this.#releases.version, holder);",
      ": this.#bytes(name, input, this.#releases.version, holder); this.proposals.propose(bytes, options).catch(() => {});",
    ],
  ),
  bug(
    ["member-asks-its-copy", "thesis §6.4", "A member answers a query without asking the leader"],
    ["service", "ask:"],
    [
      APPLICATION,
      "return this.#calls.read(() => this.#machine.ask(name, input, options.holder), options);",
      "return Promise.resolve(this.#machine.ask(name, input, options.holder));",
    ],
  ),
  bug(
    ["lock-permits-two", "locks-8", "The second call in the queue of a lock has its turn too"],
    ["service", "lock: one holder", "schedule:"],
    [
      "library/locks/acquire.js",
      "return before.length < permits && before.every((kv) => before.length < permitsIn(kv));",
      "return before.length <= permits;",
    ],
  ),
  bug(
    ["renewal-not-counted", "locks-2", "A holder ignores that its lease was renewed"],
    ["service", "lease.signal:", "overload: a lease"],
    [
      "library/locks/lease.js",
      "this.#confirmedMs = Math.max(this.#confirmedMs, sentMs - lackingMs);",
      "",
    ],
  ),
  bug(
    [
      "new-command-unrecorded",
      "application-3",
      "Only a new version brings new commands into the log",
    ],
    ["deploy", "deploy: the new command runs"],
    [RELEASES, "agreed.version && hasMore ?", "agreed.version && false ?"],
  ),
  bug(
    ["departed-learner-awaited", "votes-7", "A release waits for a learner that was scaled away"],
    ["deploy", "deploy: the new command runs"],
    ["member/peers/peer.js", " || holdsBackRelease(peer, around)", ""],
  ),
  bug(
    ["format-begins-early", "formats-1", "A leader begins a format that another member lacks"],
    ["deploy", "format: it waits"],
    [
      "replica/identity/format-switch.js",
      "handshakes.peers.format);",
      "handshakes.peers.formatOf(core.raft.config.id));",
    ],
  ),
  bug(
    [
      "format-entry-in-old-directory",
      "formats-2",
      "The entry is stored in a directory that 0.11 opens",
    ],
    ["deploy", "format: the directory"],
    [
      "replica/identity/format-switch.js",
      "return !this.#parts.identity.allows(",
      "return false && (",
    ],
  ),
  bug(
    ["snapshot-forgets-format", "formats-1", "A snapshot leaves out the format"],
    ["deploy", "format: it never ends", "format: it begins"],
    ["replica/sessions/sessions.js", "this.format = part.format;", ""],
  ),
  bug(
    ["release-ignores-learners", "application-2", "A release doesn't wait for the learners"],
    ["deploy", "deploy: a new command waits"],
    [
      RELEASES,
      "heard.set(id,",
      "if (this.#calls.replica.members.voters.includes(id)) heard.set(id,",
    ],
  ),
];

/** `others` are the bugs of all other worlds. */
export function serviceBugs(others: readonly PlantedBug[]): readonly PlantedBug[] {
  const shared = Object.entries(SHARED).map(([name, hunt]) => {
    const known = others.find((one) => one.name === name);
    assert(known !== undefined, "planted bugs: a shared one is not in the catalogue");
    const { title, cites, changes } = known;
    return { name: `${name}-with-dns`, title, cites, changes, ...huntOf(hunt) };
  });
  return [...OWN, ...shared];
}

function bug(
  [name, rule, title]: readonly [name: string, rule: string, title: string],
  hunt: Hunt,
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  return { name, title, cites: [rule], changes: [{ file, find, put }], ...huntOf(hunt) };
}

function huntOf([recipe, ...expect]: Hunt): Pick<
  PlantedBug,
  "engine" | "recipe" | "expect" | "seedsMax"
> {
  return { engine: "discovery-engine.js", recipe, expect, seedsMax: 200 };
}
