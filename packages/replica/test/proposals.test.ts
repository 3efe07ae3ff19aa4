/** Pending proposals: each ends exactly once, with the outcome that is true (I4, I5, E14). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { NotCommittedError, type OutcomeUnknownError } from "@holdfast/replica";
import fc from "fast-check";
import { LocalSession } from "../src/requests/local-session.ts";
import { Outcomes } from "../src/requests/outcomes.ts";
import type { Applied, Proposal } from "../src/requests/proposal.ts";
import { Proposals } from "../src/requests/proposals.ts";
import type { Answer } from "../src/sessions/sessions.ts";
import { TermStarts } from "../src/sessions/term-starts.ts";
import type { CommandId } from "../src/wire/service-command.ts";
import { bytes } from "./journal.ts";

/** The sessions of a snapshot that nobody has used. */
const NO_SESSIONS = { terms: new TermStarts(), answerTo: () => undefined };

/** No client has sent anything. */
const NO_CLIENTS = { opened() {}, answered() {}, restored() {} };

const LIMITS = { count: 4, bytes: 100, retryAfterMs: 50 };

/** The session that the replica of these tests opens. */
const SESSION = 10;

function setUp(limits: Partial<typeof LIMITS> = {}) {
  const session = new LocalSession<string>(7);
  const proposals = new Proposals<string>({ ...LIMITS, ...limits }, session);
  const outcomes = new Outcomes(proposals, NO_CLIENTS);
  /** Adds a proposal. Returns it with its outcome as text. */
  const add = (line = "x", signal?: AbortSignal) => {
    const proposal = proposals.add(bytes(line), 1000, signal);
    const held: Held = { proposal, outcome: "pending", error: undefined };
    proposal.outcome.then(
      (outcome) => {
        held.outcome = textOf(outcome);
      },
      (error: OutcomeUnknownError) => {
        held.outcome = failureOf(error);
        held.error = error;
      },
    );
    return held;
  };
  /** Sends a proposal to a leader. */
  const forward = ({ proposal }: Held) => {
    const request = session.request();
    if (!session.isOpen && request.kind === "open") outcomes.opened(SESSION, request);
    const command = session.commandFor(proposal);
    proposals.forwarded(proposal, 400);
    assert("seq" in command);
    return command;
  };
  return { proposals, outcomes, session, add, forward };
}

interface Held {
  readonly proposal: Proposal<string>;
  /** As text. */
  outcome: string;
  /** Undefined unless it was rejected. */
  error: OutcomeUnknownError | undefined;
}

function textOf({ result, index, term }: Applied<string>): string {
  return `${result} at ${index}^${term}`;
}

function failureOf(error: { code: string; reason?: string; index?: number }): string {
  const { code, reason, index } = error;
  return [code, reason, index === undefined || index === 0 ? "" : `at ${index}`]
    .filter((part) => part !== undefined && part !== "")
    .join(" ");
}

/** Adds a proposal that a leader has appended at this position. */
function addAppended(scene: ReturnType<typeof setUp>, index: number, term: number) {
  const held = scene.add();
  scene.proposals.appended(held.proposal, { index, term });
  return held;
}

function entry(index: number, term: number) {
  return { index, term };
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("Proposals: a proposal ends when the entry with its index and term is applied", async () => {
  const scene = setUp();
  const held = addAppended(scene, 3, 2);
  scene.outcomes.applied(entry(2, 2), "two");
  await settle();
  assert.equal(held.outcome, "pending");
  scene.outcomes.applied(entry(3, 2), "three");
  await settle();
  assert.equal(held.outcome, "three at 3^2");
  assert.equal(scene.proposals.size, 0);
});

test("Proposals: an entry of another term at its index shows that a proposal was not committed", async () => {
  const scene = setUp();
  const command = addAppended(scene, 3, 2);
  const other = addAppended(scene, 4, 2);
  scene.outcomes.applied(entry(3, 3), "three");
  await settle();
  assert.equal(command.outcome, "RAFT_NOT_COMMITTED superseded");
  assert.equal(other.outcome, "RAFT_NOT_COMMITTED superseded", "terms never decrease along a log");
});

test("Proposals: an empty entry of a newer term settles proposals of older terms at later indexes", async () => {
  const scene = setUp();
  const held = addAppended(scene, 9, 2);
  scene.outcomes.passed(entry(7, 2));
  await settle();
  assert.equal(held.outcome, "pending");
  scene.outcomes.passed(entry(8, 3));
  await settle();
  assert.equal(held.outcome, "RAFT_NOT_COMMITTED superseded");
});

test("Proposals: two proposals with the same index each get their own outcome", async () => {
  const scene = setUp();
  const old = addAppended(scene, 3, 2);
  const newer = addAppended(scene, 3, 4);
  scene.outcomes.applied(entry(3, 4), "three");
  await settle();
  assert.equal(old.outcome, "RAFT_NOT_COMMITTED superseded");
  assert.equal(newer.outcome, "three at 3^4");
});

test("E14 Proposals: after a snapshot, the term at its index shows whether a proposal was committed", async () => {
  const scene = setUp();
  const [applied, lost, above] = [
    addAppended(scene, 3, 2),
    addAppended(scene, 4, 2),
    addAppended(scene, 9, 3),
  ];
  const terms = new TermStarts([entry(1, 1), entry(3, 2), entry(4, 3)]);
  scene.outcomes.restored(entry(5, 3), { ...NO_SESSIONS, terms });
  await settle();
  assert.equal(applied.outcome, "RAFT_RESULT_LOST at 3");
  assert.equal(lost.outcome, "RAFT_NOT_COMMITTED superseded");
  assert.equal(above.outcome, "pending");

  const later = new TermStarts([entry(15, 3)]);
  scene.outcomes.restored(entry(20, 3), { ...NO_SESSIONS, terms: later });
  await settle();
  assert.equal(above.outcome, "RAFT_OUTCOME_UNKNOWN forgotten at 9", "the term is too old");
});

test("sessions-10 Proposals: a forwarded command ends with the answer to its number, from any entry", async () => {
  const scene = setUp();
  const [one, other] = [scene.add(), scene.add()];
  const [first, second] = [scene.forward(one), scene.forward(other)];
  assert.deepEqual([first.seq, second.seq], [1, 2]);

  const answer = { kind: "applied", result: "two", index: 8, term: 3 } as const;
  scene.outcomes.answered({ ...second, session: SESSION + 1 }, answer);
  await settle();
  assert.equal(other.outcome, "pending", "another client's command has the same number");

  scene.outcomes.answered(second, answer);
  await settle();
  assert.equal(other.outcome, "two at 8^3");
  assert.equal(one.outcome, "pending");
  assert.equal(scene.session.commandFor(scene.add().proposal).kind, "apply");

  scene.outcomes.answered(first, { kind: "result-lost", index: 7, term: 3 });
  await settle();
  assert.equal(one.outcome, "RAFT_RESULT_LOST at 7");
  const third = scene.forward(scene.add());
  assert.equal(third.floor, 3, "the answers to 1 and 2 are no longer needed");
});

test("sessions-9 Proposals: after a timeout, a forwarded command is settled, and its outcome is found out", async () => {
  const answers = [
    [{ kind: "void" }, "RAFT_NOT_COMMITTED no-leader"],
    [{ kind: "applied", result: "one", index: 8, term: 3 }, "one at 8^3"],
  ] as const;
  for (const [answer, expected] of answers) {
    const scene = setUp();
    const held = scene.add();
    const id = scene.forward(held);
    scene.proposals.expire(1000);
    await settle();
    assert.equal(held.outcome, "RAFT_OUTCOME_UNKNOWN timeout");
    assert.equal(scene.forward(held).kind, "settle");

    assert(held.error !== undefined);
    const outcome = scene.proposals.outcomeOf(held.error).then(textOf, failureOf);
    scene.outcomes.answered(id, answer);
    assert.equal(await outcome, expected);
    assert.equal(scene.proposals.size, 0);
  }
});

test("Proposals: after a timeout, the log still decides what became of a command that this node appended", async () => {
  const scene = setUp();
  const held = addAppended(scene, 3, 2);
  scene.proposals.expire(1000);
  await settle();
  assert.equal(held.outcome, "RAFT_OUTCOME_UNKNOWN timeout at 3");

  assert(held.error !== undefined);
  const outcome = scene.proposals.outcomeOf(held.error).then(textOf, failureOf);
  scene.outcomes.applied(entry(3, 2), "three");
  assert.equal(await outcome, "three at 3^2");
});

test("Proposals: a command whose answer is in a snapshot ends with it, and isn't sent again", async () => {
  const scene = setUp();
  const [known, open] = [scene.add(), scene.add()];
  const { seq } = scene.forward(known);
  scene.forward(open);
  scene.outcomes.restored(entry(20, 3), {
    terms: new TermStarts(),
    answerTo: (place) =>
      place.seq === seq ? { kind: "applied", ...entry(9, 2), result: "nine" } : undefined,
  });
  await settle();
  assert.equal(known.outcome, "nine at 9^2");
  assert.deepEqual([...scene.proposals.toSend], [open.proposal]);
  scene.proposals.end("closed", "closed");
});

test("sessions-11 Proposals: when the session has ended, only a command that may have been missed is unknown", async () => {
  const scene = setUp();
  const [missed, late, seen] = [scene.add(), scene.add(), scene.add()];
  scene.forward(missed);
  scene.outcomes.restored(entry(20, 1), NO_SESSIONS);
  const id = scene.forward(late);
  scene.forward(seen);
  scene.proposals.expire(999);
  scene.proposals.settle(late.proposal, new NotCommittedError("too-large", "?"));

  scene.outcomes.answered(id, { kind: "expired" });
  await settle();
  assert.equal(missed.outcome, "RAFT_OUTCOME_UNKNOWN forgotten");
  assert.equal(late.outcome, "RAFT_NOT_COMMITTED too-large");
  assert.equal(seen.outcome, "pending");
  assert.equal(seen.proposal.stage, "seeking", "it is sent in the next session");
  assert.equal(scene.session.isOpen, false);
  scene.proposals.end("closed", "closed");
});

test("sessions-11 Proposals: commands that start again are sent before a newer one", () => {
  const scene = setUp();
  const [first, second] = [scene.add(), scene.add()];
  const id = scene.forward(first);
  scene.forward(second);
  const newer = scene.add();

  scene.outcomes.answered(id, { kind: "expired" });

  const all = [first, second, newer].map(({ proposal }) => proposal);
  assert.deepEqual(
    [...scene.proposals.toSend].map((proposal) => all.indexOf(proposal)),
    [0, 1, 2],
  );
  scene.proposals.end("closed", "closed");
});

test("I4 I5 Proposals: a timeout, close or failure reports only proposals that never left as not committed", async () => {
  const ways: readonly [string, (scene: ReturnType<typeof setUp>) => void, string][] = [
    ["timeout", ({ proposals }) => void proposals.expire(1000), "no-leader"],
    ["closed", ({ proposals }) => proposals.end("closed", "closed"), "closed"],
    ["failed", ({ proposals }) => proposals.end("failed", "disk"), "failed"],
  ];
  for (const [way, act, reason] of ways) {
    const scene = setUp();
    const seeking = scene.add();
    const sent = scene.add();
    scene.forward(sent);
    const inLog = addAppended(scene, 3, 2);

    act(scene);
    await settle();
    assert.equal(seeking.outcome, `RAFT_NOT_COMMITTED ${reason}`);
    assert.equal(sent.outcome, `RAFT_OUTCOME_UNKNOWN ${way}`);
    assert.equal(inLog.outcome, `RAFT_OUTCOME_UNKNOWN ${way} at 3`);
  }
});

test("Proposals: an abort signal ends a proposal, and no listener is left", async () => {
  const scene = setUp();
  const before = new AbortController();
  before.abort();
  const early = scene.add("x", before.signal);
  const controller = new AbortController();
  const seeking = scene.add("x", controller.signal);
  const inLog = scene.add("x", controller.signal);
  scene.proposals.appended(inLog.proposal, { index: 3, term: 2 });
  controller.abort();
  await settle();
  assert.equal(early.outcome, "RAFT_NOT_COMMITTED aborted");
  assert.equal(seeking.outcome, "RAFT_NOT_COMMITTED aborted");
  assert.equal(inLog.outcome, "RAFT_OUTCOME_UNKNOWN aborted at 3");

  const counted = { aborted: false, listeners: 0 };
  const signal = {
    aborted: false,
    addEventListener: () => void counted.listeners++,
    removeEventListener: () => void counted.listeners--,
  };
  const done = scene.proposals.add(bytes("x"), 1000, signal);
  scene.proposals.appended(done, { index: 4, term: 2 });
  assert.equal(counted.listeners, 1);
  scene.outcomes.applied(entry(4, 2), "four");
  await done.outcome;
  assert.equal(counted.listeners, 0);
});

test("Proposals: proposals beyond the limits of count and bytes are refused, with a time to retry", async () => {
  const scene = setUp({ count: 2, bytes: 10 });
  const big = scene.add("0123456789");
  const more = scene.add("y");
  await settle();
  assert.equal(more.outcome, "RAFT_NOT_COMMITTED overloaded");

  scene.proposals.appended(big.proposal, { index: 1, term: 1 });
  assert.equal(
    scene.add("0123456789").outcome,
    "pending",
    "the leader counts the bytes in the log",
  );

  const third = scene.proposals.add(bytes("z"), 1000, undefined);
  await assert.rejects(third.outcome, {
    code: "RAFT_NOT_COMMITTED",
    reason: "overloaded",
    retryAfterMs: 50,
  });
  scene.proposals.end("closed", "closed");
});

test("Proposals: expire() returns when it must be called again", () => {
  const scene = setUp();
  assert.equal(scene.proposals.expire(0), Number.POSITIVE_INFINITY);
  const held = scene.add();
  assert.equal(scene.proposals.expire(0), 1000);
  scene.forward(held);
  assert.equal(scene.proposals.expire(0), 400);
  assert.equal(scene.proposals.toSend.size, 0);
  assert.equal(scene.proposals.expire(400), 1000);
  assert.equal(scene.proposals.toSend.size, 1, "it is sent again");
  scene.proposals.end("closed", "closed");
});

interface Added {
  readonly proposal: Proposal<number>;
  readonly controller: AbortController;
}

/** Proposals on a log that only grows, and all that were ever added. */
class World {
  readonly session = new LocalSession<number>(7);
  readonly proposals = new Proposals<number>(
    { count: 8, bytes: 40, retryAfterMs: 1 },
    this.session,
  );
  readonly outcomes = new Outcomes(this.proposals, NO_CLIENTS);
  readonly all: Added[] = [];
  readonly ends: Promise<unknown>[] = [];
  index = 0;
  term = 1;

  add(): void {
    const controller = new AbortController();
    const proposal = this.proposals.add(bytes("12345"), 100, controller.signal);
    this.all.push({ proposal, controller });
    this.ends.push(proposal.outcome.catch((error: unknown) => error));
  }

  /** The entry `by` indexes further on. */
  next(by: number): ReturnType<typeof entry> {
    this.index += by;
    return entry(this.index, this.term);
  }

  /** Appends a proposal, unless another one had the same index and term. */
  append({ proposal }: Added): void {
    const at = { index: this.index + 2, term: this.term };
    const isNew = this.all.every((one) => !isAt(one.proposal, at.index, at.term));
    if (isNew && proposal.stage === "seeking") this.proposals.appended(proposal, at);
  }

  forward({ proposal }: Added): void {
    if (proposal.stage !== "seeking" && proposal.stage !== "forwarded") return;
    const request = this.session.request();
    if (request.kind === "open") this.outcomes.opened(this.next(1).index, request);
    this.session.commandFor(proposal);
    this.proposals.forwarded(proposal, 50);
  }

  answer({ proposal }: Added, answer: Answer<number>): void {
    if (proposal.stage !== "forwarded") return;
    const { session, seq } = this.session.commandFor(proposal) as CommandId;
    this.outcomes.answered({ session, seq, floor: 0 }, answer);
  }
}

function isAt(proposal: Proposal<number>, index: number, term: number): boolean {
  return proposal.index === index && proposal.term === term;
}

/** What can happen. Moves with an `Added` happen to a proposal that was added before. */
const MOVES: Readonly<Record<string, (world: World, one: Added | undefined) => void>> = {
  add: (world) => world.add(),
  apply: (world) => world.outcomes.applied(world.next(1), world.index),
  pass: (world) => {
    // An empty entry starts a new term.
    world.term++;
    world.outcomes.passed(world.next(1));
  },
  restore: (world) => world.outcomes.restored(world.next(3), NO_SESSIONS),
  expire: (world) => void world.proposals.expire(100),
  append: (world, one) => one && world.append(one),
  forward: (world, one) => one && world.forward(one),
  answer: (world, one) =>
    one && world.answer(one, { kind: "applied", index: world.index, term: 1, result: 1 }),
  end: (world, one) => one && world.answer(one, { kind: "expired" }),
  abort: (_world, one) => one?.controller.abort(),
  repeat: (world) => world.proposals.sendAgain(),
};
const WEIGHTED = [...Object.keys(MOVES), "add", "add", "append", "forward", "forward", "apply"];

test("I4 property: whatever happens, each proposal settles and nothing is left over", async () => {
  const moves = fc.array(fc.tuple(fc.constantFrom(...WEIGHTED), fc.nat(20)), { maxLength: 60 });
  await fc.assert(
    fc.asyncProperty(moves, async (steps) => {
      const world = new World();
      for (const [name, which] of steps) {
        MOVES[name]?.(world, world.all[which % Math.max(1, world.all.length)]);
      }

      const { proposals, all, ends } = world;
      proposals.end("closed", "closed");
      const added = steps.filter(([name]) => name === "add").length;
      assert.equal((await Promise.all(ends)).length, added);
      assert.equal(proposals.size, 0);
      assert.equal(proposals.toSend.size, 0);
      assert(all.every(({ proposal }) => proposal.stage === "settled"));

      // The whole limit is available again (G2).
      const last = proposals.add(new Uint8Array(40), 100, undefined);
      proposals.end("closed", "closed");
      await assert.rejects(last.outcome, { reason: "closed" });
    }),
    { numRuns: 300, seed: 1 },
  );
});
