/** What a student reads about a failure. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { hintsOf } from "../src/story/hints.ts";
import { rpcOf } from "../src/story/rpc.ts";
import { printsText, storyOf, storyText } from "../src/story/story.ts";
import type { Output, Subject } from "../src/subject.ts";
import { play } from "../src/world/play.ts";
import { BUGS } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { FIGURE_8, planOf, scripted } from "./control/scripted.ts";

function tell(subject: Subject, plan = planOf()): string {
  return storyText(storyOf(subject, play(subject, plan, { isWatched: true })));
}

test("a race is told as in the guide: where a goroutine was held up, and what overtook it", () => {
  const [applier, other] = [{ goroutine: 1 }, { goroutine: 2 }];
  const subject = scripted([
    [
      [{ kind: "fields", changed: { lastApplied: "0", lastHeartbeat: "0" } }],
      [
        {
          kind: "fields",
          changed: { lastApplied: "1", lastHeartbeat: "2" },
          line: "raft.go:37",
          ...applier,
        },
        { kind: "pause", id: 1, place: 0, visit: 1, ms: 2, ...applier },
      ],
      [
        { kind: "fields", changed: { lastApplied: "2" }, line: "raft.go:85", ...other },
        { kind: "restore", index: 2, commands: ["A", "B"], line: "raft.go:88", ...other },
      ],
      [
        { kind: "resume", id: 1, place: 0, ...applier },
        { kind: "apply", index: 1, command: "A", line: "raft.go:40", ...applier },
      ],
    ],
  ]);
  const guide = readFileSync(new URL("../../../../learn/your-raft.md", import.meta.url), "utf8");
  assert.equal(
    tell(subject, { ...planOf(), snapshotEvery: 2 }),
    /```text\n(.*?)\n```/s.exec(guide)?.[1],
  );
});

test("a deadlock says who waits at which line, and who has the lock", () => {
  const text = tell(
    scripted(
      [],
      [
        {
          id: 1,
          waitsFor: "send",
          isService: false,
          holds: ["raft.go:30"],
          stack: [{ line: "raft.go:40", within: "applier" }],
        },
        {
          id: 2,
          waitsFor: "lock",
          isService: true,
          holds: [],
          stack: [{ line: "raft.go:60", within: "Snapshot" }],
        },
        {
          id: 3,
          waitsFor: "sleep",
          isService: false,
          holds: [],
          stack: [{ line: "raft.go:99", within: "ticker" }],
        },
      ],
    ),
  );
  assert.match(text, /waits to send at raft.go:40 \(applier\). It holds the lock from raft.go:30/);
  assert.match(text, /service .* waits for a lock at raft.go:60 \(Snapshot\)/);
  assert.doesNotMatch(text, /raft.go:99|course's tests/);
});

test("a stall names a request that is never answered, and where its handler waits", () => {
  const stack = [{ line: "raft.go:70", within: "Ping" }];
  const text = tell(
    scripted(
      [[], [[{ kind: "call", id: 1, to: 0, method: "Raft.Ping", body: {} }]]],
      [{ id: 1, waitsFor: "receive", isService: false, holds: [], stack }],
    ),
  );
  assert.match(text, /S0 never replies.*waits to receive at raft.go:70.*S0 gets S1's Ping/s);
});

test("control characters from the program don't reach the terminal", () => {
  const text = "\x1b[2J\r\x9b\u202e";
  const subject = scripted([
    [
      [
        { kind: "print", text: "a" },
        { kind: "print", text: `${text}\nb\n` },
        { kind: "panic", message: text, stack: [] },
      ],
    ],
  ]);
  const escaped = "\\x1b[2J\\x0d\\x9b\\u202e";
  assert.equal(printsText(play(subject, planOf())), `    1 ms  S0  a${escaped}\n    1 ms  S0  b`);
  assert.ok(tell(subject).startsWith(`Panic: S0 stops with ${escaped}.`));
});

test("a hint names the rule, and a correct server in the same run gets none", () => {
  assert.match(
    tell(control(BUGS["Figure 8"]), FIGURE_8),
    /Probable cause.*commits entry 1 of term 1.*Figure\s8/s,
  );
  assert.deepEqual(hintsOf(play(control(), FIGURE_8, { isWatched: true })), []);
});

test("with unknown names of fields, there are no hints", () => {
  const run = play(control(BUGS["Figure 8"]), FIGURE_8);
  assert.notDeepEqual(hintsOf(run), []);
  for (const event of run.events) {
    if (event.kind === "reply") event.call.reply = { Term: 1, Fine: true };
  }
  assert.deepEqual(hintsOf(run), []);
});

test("a leader may send the placeholder at index 0, but its log must not count from 0", () => {
  const read = (...terms: number[]) => {
    const Entries = terms.map((Term) => ({ Term }));
    const args = { Term: 2, PrevLogIndex: -1, PrevLogTerm: -1, Entries, LeaderCommit: 0 };
    return rpcOf({ id: 1, from: 0, to: 1, method: "Raft.AppendEntries", args, sentAt: 0 });
  };
  assert.deepEqual([read(0, 2)?.index, read(0, 2)?.entries.length], [0, 1]);
  assert.equal(read(1, 2), undefined);
});

test("a long story without a hint keeps the late reply that has set a field", () => {
  const set = (changed: Record<string, string>, line = ""): Output => ({
    kind: "fields",
    changed,
    line,
  });
  const many = (value: string) =>
    Object.fromEntries(Array.from({ length: 200 }, (_, k) => [`field${k}`, value]));
  const subject = scripted([
    [
      [set({ match: "0", ...many("0") })],
      [set({ match: "1" }, "raft.go:63")],
      [set({ match: "2", ...many("1") }), { kind: "apply", index: 2, command: "B" }],
    ],
  ]);
  const run = play(subject, planOf(), { isWatched: true });
  const call = { id: 1, from: 0, to: 1, method: "Raft.Ping", args: {}, sentAt: -200 };
  const events = run.events.flatMap((event) =>
    event.line === "raft.go:63" ? [{ ...event, kind: "return" as const, call }, event] : [event],
  );
  assert.doesNotMatch(storyText(storyOf(subject, run)), /raft.go:63/);
  assert.match(storyText(storyOf(subject, { ...run, events })), /200 ms late.*raft.go:63/s);
});

test("a Start that isn't written yet leads to --part", () => {
  assert.match(
    tell(scripted([[[{ kind: "started", command: "A", index: -1, term: -1 }]]])),
    /use --part A/,
  );
});
