/**
 * Handshakes: which nodes are accepted, what they learn of each other, and how a node finds out
 * that its directory is outdated.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Clock, Founding } from "@holdfast/replica";
import { openIdentity } from "@holdfast/replica";
import { foundedBy } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { FORMATS, type Formats } from "../src/basics/formats.ts";
import { VERDICTS, type Verdict } from "../src/basics/verdict.ts";
import { Handshakes } from "../src/identity/handshakes.ts";
import { decodeAnswer, decodeHello, encodeAnswer, encodeHello } from "../src/identity/hello.ts";
import { foundingMembers } from "../src/store/founding.ts";
import { makeDisk } from "./crashes.ts";
import { fakeCore } from "./fake-core.ts";

const FORMAT_PAGE = new URL("../../../../docs/internals/wire-format.md", import.meta.url);
const FOUNDING = foundedBy([1, 2]);

interface Node {
  readonly disk: SimDisk;
  readonly handshakes: Handshakes;
  /** Inputs of the core in capitals, and codes of errors. */
  readonly events: string[];
  /** Where this node connects to others. */
  readonly peers: ReadonlyMap<number, readonly string[]>;
}

interface Start {
  readonly disk?: SimDisk;
  readonly founding?: Founding | undefined;
  /** The founding record of the newest configuration, if it is another one. */
  readonly members?: Founding;
  readonly lastIndex?: number;
  readonly formats?: Formats;
  readonly release?: Uint8Array;
  /** The address of this node. */
  readonly address?: string;
  /** The node leads, and has last heard node 1 this long ago, in ms. */
  readonly heardMsAgo?: number;
}

/** The time never changes, and callbacks run at once. */
const STILL: Clock = {
  now: () => 0,
  setTimer: () => assert.fail("no timer"),
  soon: (run) => run(),
};

const REPLACE_AFTER_MS = 1000;

let words = 0;

async function start(number: number, options: Start = {}): Promise<Node> {
  const { disk = makeDisk(), lastIndex = 9, formats = FORMATS, address = "", heardMsAgo } = options;
  const { release } = options;
  const founding = "founding" in options ? options.founding : FOUNDING;
  const random = (): number => ++words * 0x10001;
  const identity = await openIdentity(disk, { number, founding, random });
  await identity.begin();
  const events: string[] = [];
  const peers = new Map<number, readonly string[]>();
  const members = foundingMembers(options.members ?? identity.founding);
  const raft = {
    term: 3,
    config: { id: identity.nodeId },
    role:
      heardMsAgo === undefined
        ? { kind: "follower" }
        : { kind: "leader", peers: [{ id: 1, heardAt: -heardMsAgo }] },
    log: { lastIndex, members, membersIndex: 0, termAt: () => 3 },
  };
  const handshakes = new Handshakes(
    {
      identity,
      members: [1, 2],
      addresses: { [number]: address },
      network: { setPeer: (id, addresses) => peers.set(id, addresses) },
      clock: STILL,
      formats,
      release,
      peerWaitMs: 0,
      replaceAfterMs: REPLACE_AFTER_MS,
    },
    fakeCore(raft, {
      step: ({ kind }) => {
        events.push(kind.toUpperCase());
        return { ok: true, first: 0, last: 0, term: 0 };
      },
      fail: (error) => events.push((error as Error & { code: string }).code),
      diskFailed: (_doing, cause) => events.push(`${cause}`),
    }),
  );
  return { disk, handshakes, events, peers };
}

/** Connects `from` to `to`. Returns the verdict of the called node, and what the caller reads. */
function call(from: Node, to: Node, ids: [number, number], isHeard = false): [Verdict, Verdict] {
  const [, called] = ids;
  const { verdict, answer } = to.handshakes.greeted(from.handshakes.hello(called), () => isHeard);
  return [verdict, from.handshakes.answered(called, answer)];
}

/** Makes `to` remember that node 1 has entries up to `index` on disk. */
function acknowledge(to: Node, index: number): void {
  const answer = { accepted: true, index, seq: 1, hintTerm: 0 };
  to.handshakes.heard({ kind: "append-response", from: 1, to: 2, term: 3, ...answer });
}

test("members of a cluster welcome each other", async () => {
  const [one, two] = [await start(1), await start(2)];
  assert.deepEqual(call(one, two, [1, 2]), ["welcome", "welcome"]);
  assert.deepEqual(call(two, one, [2, 1]), ["welcome", "welcome"]);
});

test("a new node says which id it needs if the cluster has added its address under another", async () => {
  const leader = await start(2, { heardMsAgo: 0 });
  const added = await start(3, { founding: undefined, address: "host-3:7100" });
  const troubleAfterCall = (address: string, vacantMs: number | undefined): string => {
    const hello = { ...decodeHello(leader.handshakes.hello(4)), place: { address, vacantMs } };
    added.handshakes.greeted(encodeHello(hello), () => false);
    return added.handshakes.trouble ?? "";
  };
  assert.deepEqual(call(added, leader, [3, 2]), ["unknown-name", "unknown-name"]);

  // These calls are for a member that has had this node's IP address.
  assert.match(troubleAfterCall("host-3:7100", undefined), /member add/);
  assert.match(troubleAfterCall("host-4:7100", 0), /member add/);
  assert.match(troubleAfterCall("10.0.0.3:7100", 0), /not as member 3: .* the id 4 \(--id or/);
});

test("D12 the newest configuration decides which directory a node has, and lets unknown nodes in", async () => {
  const founding = { ...FOUNDING, founders: [...FOUNDING.founders, ...foundedBy([3]).founders] };
  const three = await start(3, { founding });

  const lagging = await start(2);
  assert.deepEqual(call(three, lagging, [3, 2]), ["welcome", "welcome"]);

  const founders = founding.founders.map((one) => ({ ...one, storeId: one.storeId + one.id }));
  const newer = await start(2, { members: { ...founding, founders } });
  assert.deepEqual(call(three, newer, [3, 2]), ["other-store", "other-store"]);
});

test("a node can answer a leader that its log doesn't have, even if its own connection broke", async () => {
  const founding = { ...FOUNDING, founders: [...FOUNDING.founders, ...foundedBy([3]).founders] };
  const three = await start(3, { founding, address: "host-3:7100" });
  const away = await start(2);
  away.handshakes.follow();
  call(three, away, [3, 2]);
  away.handshakes.unreachable(3);
  assert.deepEqual(away.peers.get(3), []);

  const numbers = { term: 3, seq: 1, prevIndex: 9, prevTerm: 3, commit: 9, durable: 9 };
  away.handshakes.heard({ kind: "append-request", from: 3, to: 2, entries: [], ...numbers });
  assert.deepEqual(away.peers.get(3), ["host-3:7100"]);
});

test("an empty directory learns from the leader what it waits for, and takes the place of a lost one", async () => {
  const founders = FOUNDING.founders.map((one) => ({ ...one, address: `host-${one.id}:7100` }));
  const founding = { ...FOUNDING, founders };
  const empty = { founding: undefined };
  const leader = await start(2, { founding, heardMsAgo: 2 * REPLACE_AFTER_MS });
  const busy = await start(2, { founding, heardMsAgo: REPLACE_AFTER_MS / 2 });
  leader.handshakes.follow();
  busy.handshakes.follow();

  const moved = await start(1, { ...empty, address: "elsewhere:7100" });
  assert.deepEqual(call(moved, leader, [1, 2]), ["other-address", "other-address"]);
  assert.deepEqual(call(leader, moved, [2, 1]), ["other-cluster", "other-cluster"]);
  // An empty directory of version 0.4 answers any caller like this.
  const hello = decodeHello(moved.handshakes.hello(2));
  leader.handshakes.answered(1, encodeAnswer({ verdict: "newcomer", hello }));
  assert.deepEqual(leader.events, []);
  assert.match(
    moved.handshakes.trouble ?? "",
    /knows member 1 at another address: start it there, or/,
  );
  const fourth = await start(4, empty);
  assert.deepEqual(call(fourth, leader, [4, 2]), ["unknown-name", "unknown-name"]);
  assert.match(
    fourth.handshakes.trouble ?? "",
    /the cluster has no member 4: run `holdfast member add`/,
  );

  const one = await start(1, { ...empty, address: "host-1:7100" });
  assert.deepEqual(call(one, busy, [1, 2]), ["name-in-use", "name-in-use"]);
  assert.match(one.handshakes.trouble ?? "", /member 1 was heard a short time ago with another/);
  assert.deepEqual(call(busy, one, [2, 1]), ["newcomer", "newcomer"]);
  assert.deepEqual(busy.events, []);

  assert.deepEqual(call(one, leader, [1, 2]), ["joining", "joining"]);
  assert.deepEqual(call(leader, one, [2, 1]), ["newcomer", "newcomer"]);
  assert.deepEqual(leader.events, ["CHANGE-MEMBERS"]);
});

test("a stranger learns neither the cluster's id nor that of the directory", async () => {
  const two = await start(2);
  const clusterOf = (from: Node): number => {
    const { answer } = two.handshakes.greeted(from.handshakes.hello(2), () => false);
    const { verdict, hello } = decodeAnswer(answer);
    assert.notEqual(verdict, "welcome");
    assert.equal(hello.storeId, 0);
    return hello.founding?.clusterId ?? 0;
  };

  const elsewhere = { ...FOUNDING, clusterId: 99 };
  assert.equal(clusterOf(await start(1, { founding: elsewhere })), 0);
  assert.equal(clusterOf(await start(5, { founding: undefined })), 0);
  assert.equal(clusterOf(await start(1, { founding: undefined })), 0, "an emptied directory");

  const noise = two.handshakes.greeted(Uint8Array.of(1, 2, 3), () => false);
  assert.equal(noise.verdict, "unreadable");
  assert.equal(decodeAnswer(noise.answer).hello.founding, undefined);
});

test("a second process on a copy of the directory is refused while the first is heard", async () => {
  const [one, two] = [await start(1), await start(2)];
  call(one, two, [1, 2]);
  acknowledge(two, 5);
  const second = await start(1, { disk: one.disk.copy() });

  assert.deepEqual(call(second, two, [1, 2], true), ["twin", "twin"]);
  // The first process may connect again. Another one is accepted only once the first is gone.
  assert.deepEqual(call(one, two, [1, 2], true), ["welcome", "welcome"]);
  assert.deepEqual(call(second, two, [1, 2], false), ["welcome", "welcome"]);
});

test("an older copy of a directory is refused, and doesn't change what others remember", async () => {
  const [one, two] = [await start(1), await start(2)];
  const old = one.disk.copy();
  const again = await start(1, { disk: one.disk });
  call(again, two, [1, 2]);
  acknowledge(two, 5);

  const copy = await start(1, { disk: old });
  assert.deepEqual(call(copy, two, [1, 2]), ["outdated", "outdated"]);
  assert.deepEqual(copy.events, ["STORE_OUTDATED"]);

  const newest = await start(1, { disk: one.disk });
  assert.deepEqual(call(newest, two, [1, 2]), ["welcome", "welcome"]);
  assert.deepEqual(newest.events, []);
});

test("a log that is shorter than what its node acknowledged is refused", async () => {
  const [one, two] = [await start(1), await start(2)];
  call(one, two, [1, 2]);
  acknowledge(two, 5);
  const short = await start(1, { disk: one.disk, lastIndex: 4 });
  // The node finds out when it is called, too.
  call(two, short, [2, 1]);
  assert.deepEqual(short.events, ["STORE_OUTDATED"]);
});

test("a new format is used once all members can read it", async () => {
  const newer = { oldest: 1, newest: 2 };
  const one = await start(1, { formats: newer });
  assert.equal(one.handshakes.peers.format, 1, "member 2 hasn't said what it can read");

  call(one, await start(2, { formats: { oldest: 1, newest: 1 } }), [1, 2]);
  assert.equal(one.handshakes.peers.format, 1, "member 2 runs the older release");

  call(one, await start(2, { formats: newer }), [1, 2]);
  assert.equal(one.handshakes.peers.format, 2);
});

test("members learn from each other what their programs can do", async () => {
  const one = await start(1, { release: Uint8Array.of(1) });
  const two = await start(2, { release: Uint8Array.of(2) });
  assert.deepEqual(one.handshakes.peers.releases, new Map([[2, undefined]]));

  call(one, two, [1, 2]);
  assert.deepEqual(one.handshakes.peers.releases, new Map([[2, Uint8Array.of(2)]]));
  assert.deepEqual(two.handshakes.peers.releases, new Map([[1, Uint8Array.of(1)]]));

  call(one, await start(2, { disk: two.disk }), [1, 2]);
  assert.deepEqual(one.handshakes.peers.releases, new Map([[2, undefined]]), "an older program");
});

test("releases without a common format don't connect", async () => {
  const formats = { oldest: FORMATS.newest + 1, newest: FORMATS.newest + 2 };
  const [one, two] = [await start(1), await start(2, { formats })];
  assert.deepEqual(call(one, two, [1, 2]), ["other-formats", "other-formats"]);
  assert.deepEqual(call(two, one, [2, 1]), ["other-formats", "other-formats"]);
});

test("formats-3 a member of release 0.10 is refused, and holds nothing back", async () => {
  const [one, two] = [await start(1), await start(2, { formats: { oldest: 5, newest: 6 } })];
  assert.deepEqual(call(two, one, [2, 1]), ["other-formats", "other-formats"]);
  assert.equal(one.handshakes.peers.format, 7, "the format doesn't wait for it");
});

test("wire-format.md shows the bytes of a hello and of an answer", () => {
  const founding = {
    clusterId: 5000,
    founders: [
      { id: 1, storeId: 999, address: "a:7101" },
      { id: 2, storeId: 1000, address: "b:7102" },
    ],
  };
  const hello = {
    from: 2,
    to: 1,
    storeId: 1000,
    start: { number: 1, word: 300 },
    formats: { oldest: 1, newest: 1 },
    name: "n2",
    address: "b:7102",
    founding,
    members: [],
    memory: { storeId: 999, start: { number: 4, word: 77 }, term: 6, index: 1234 },
  };
  const concealed = {
    from: 1,
    to: 2,
    storeId: 0,
    start: { number: 0, word: 0 },
    formats: { oldest: 1, newest: 1 },
    name: "",
    address: "",
    founding: undefined,
    members: [],
    memory: undefined,
  };

  const page = readFileSync(FORMAT_PAGE, "utf8");
  for (const bytes of [
    encodeHello(hello),
    encodeAnswer({ verdict: "unknown-name", hello: concealed }),
  ]) {
    const dump = [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    assert.ok(page.includes(`\n${dump}\n`), dump);
  }

  assert.deepEqual(decodeHello(encodeHello(hello)), hello);
  assert.ok(VERDICTS.every((verdict, at) => page.includes(`| ${at} | \`${verdict}\` |`)));
});
