/** What the page teaches with: questions, Figure 8, messages, sources, and moves without effect. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { plantedBug } from "@holdfast/campaign/bugs/catalogue";
import type { Run } from "../src/game/game.ts";
import { RULES } from "../src/game/lessons.ts";
import type { Flight, History } from "../src/stage/history.ts";
import { type Action, cutsAfter, LINKS, type MoveKind } from "../src/stage/move.ts";
import { advise } from "../src/story/advice.ts";
import { isLeading, isRunning, reachOf, stateAt } from "../src/story/facts.ts";
import { flightInWords } from "../src/story/messages.ts";
import { obstacleTo, whyNoEffect, whyQuiet } from "../src/story/no-effect.ts";
import { panelsOf } from "../src/story/panels.ts";
import { answeredQuestion, openQuestion, outcomeOf } from "../src/story/prediction.ts";
import { game, play, playLesson, stepsAfter, workers } from "./games.ts";

for (const [k, { title }] of RULES.entries()) {
  test(`the lesson on "${title}" asks before its decisive move and its replay, and the run bears out its answers`, async () => {
    const runs = await stepsAfter(await game.begin(k + 1));
    const all = [...runs, await game.switchOff(runs.at(-1) as Run, 0)];

    const asked = all.flatMap((run, step) => {
      const question = openQuestion(run, run.history.end);
      return question === undefined ? [] : [{ question, after: all[step + 1] as Run }];
    });

    assert.equal(asked.length, 2);
    for (const { question, after } of asked) {
      const { text, why, answer } = question;
      assert.equal(answeredQuestion(after, after.history.end)?.text, text);
      assert.equal(outcomeOf(question, after, answer), `You were right. ${why}`);
      assert.match(outcomeOf(question, after, answer === 0 ? 1 : 0), /^Your prediction, “/);
    }
  });
}

test("a lesson doesn't explain what has not happened, because the visitor has let time pass", async () => {
  const asking = (await stepsAfter(await game.begin(7))).at(-2) as Run;
  const question = openQuestion(asking, asking.history.end) ?? assert.fail();

  // Meanwhile, the old leader steps down.
  const late = await game.follow(await game.wait(asking, { until: "time", ms: 3000 }));

  assert.match(outcomeOf(question, late, 1), /another course/);
});

test("Fig. 8 the five logs go through (a) to (d), and through (e) in the other ending", async () => {
  const logsOf = (run: Run): readonly string[] =>
    panelsOf(run).map(({ name, states }) => {
      // From index 2 on, where the logs of the figure differ.
      const logs = states.map(
        ({ log }) =>
          log
            .slice(1)
            .map(({ term }) => term)
            .join("") || "-",
      );
      return `(${name}) ${logs.join(" ")}`;
    });
  const common = ["(a) 2 2 - - -", "(b) 2 2 - - 3", "(c) 24 2 2 - 3"];

  const lost = await playLesson(6);
  const replay = await game.switchOff(lost, 0);
  const [, refused, read] = await stepsAfter(await game.branch(replay));

  assert.deepEqual(logsOf(lost), [...common, "(d) 35 35 35 35 35"]);
  assert.deepEqual(logsOf(replay), logsOf(lost));
  assert.deepEqual(
    [lost, replay].map((run) => panelsOf(run)[2]?.states[0]?.commit),
    [2, 1],
  );
  assert.equal(advise(replay, replay.history.end).command.kind, "branch");
  assert.ok(refused !== undefined && read !== undefined);
  assert.deepEqual(logsOf(read), [...common, "(e) 24 24 24 - 3"]);
  assert.ok(answeredQuestion(refused, refused.history.end)?.isSo(refused.history));
  assert.equal(read.history.calls.at(-1)?.found, "A");
});

test("§5.3 the consistency check fails, nextIndex goes back, and the second try repairs the log", async () => {
  const { history } = await game.switchOff(await playLesson(8), 0);

  const exchange = history.flights
    .filter(
      ({ message: { kind, from, to, term } }) =>
        kind.startsWith("append") && from + to === 4 && term === 3,
    )
    .map((flight) => flightInWords(flight).split(". From")[0]);
  const nextIndexes = history.states
    .filter(({ term }) => term === 3)
    .flatMap(({ peers }) => peers.find(({ id }) => id === 1)?.nextIndex ?? []);

  assert.deepEqual(exchange.slice(0, 3), [
    "AppendEntries: term 3, leaderId 3, prevLogIndex 3, prevLogTerm 2, entries [no-op (term 3)], leaderCommit 2",
    "AppendEntries reply: term 3, success false",
    "AppendEntries: term 3, leaderId 3, prevLogIndex 1, prevLogTerm 1, entries [no-op (term 2), C (term 2), no-op (term 3)], leaderCommit 2",
  ]);
  assert.deepEqual([...new Set(nextIndexes)], [4, 2, 5]);
});

test("each answer to AppendEntries that is drawn has its request, even if that was a heartbeat", async () => {
  const { flights } = (await playLesson(6)).history;

  for (const { message: answer } of flights) {
    if (answer.kind !== "append-response" || answer.seq === 0) continue;
    const isRequest = ({ message: one }: Flight): boolean =>
      one.kind === "append-request" &&
      one.to === answer.from &&
      one.term === answer.term &&
      one.seq === answer.seq;
    assert.ok(flights.some(isRequest), JSON.stringify(answer));
  }
});

test("each rule comes with its function, at the lines that it has in the source", () => {
  for (const [k, { file, excerpt }] of workers.patches.entries()) {
    const find = plantedBug(RULES[k]?.name ?? "")?.changes[0]?.find ?? assert.fail();
    const source = readFileSync(new URL(`../../../../${file}`, import.meta.url), "utf8").split(
      "\n",
    );
    const { firstLine, ruleLine, lines } = excerpt;

    assert.deepEqual(source.slice(firstLine - 1, firstLine - 1 + lines.length), lines);
    assert.ok(lines[ruleLine - firstLine]?.includes(find.replace(/;$/, "")), find);
    assert.equal(lines.filter((line) => /^(export )?function /.test(line)).length, 1, file);
  }
});

test("an election right after the leader is cut off says why it is lost", async () => {
  const run = await play(await game.begin(0), ["cut-off", 1], ["time-out", 2]);

  assert.equal(
    whyNoEffect(run.history),
    "Member 2 asked for votes, and has not won. Member 1 could not be reached. Member 3 refused, having heard from a leader within the last second. Members vote only once their leader has been silent for a second.",
  );
});

/** The moves of all buttons, as they are labeled at the end of a run. */
function buttonsOf(history: History): readonly Action[] {
  const cuts = cutsAfter(history.moves);
  const links = LINKS.map(
    (target): Action => ({ kind: cuts.has(target) ? "join-link" : "cut-link", target }),
  );
  const rows = history.members.flatMap((target) => {
    const state = stateAt(history, target, history.end);
    const kinds: readonly MoveKind[] = [
      isRunning(state) ? "kill" : "start",
      cuts.has(target) ? "reconnect" : "cut-off",
      state.isHeld ? "release" : "hold",
      ...(["unplug", "time-out", "write", "read"] as const),
    ];
    return kinds.map((kind) => ({ kind, target }));
  });
  return [...rows, ...links];
}

/** Whether the move has done what its button promises. */
function hasWorked({ kind, target }: Action, before: History, after: History): boolean {
  const network = (history: History): string =>
    JSON.stringify(
      history.members.map((id) => reachOf(history, id, history.end).map((one) => one.id)),
    );
  if (/cut|link|reconnect/.test(kind)) return network(before) !== network(after);
  if (kind === "write" || kind === "read") return after.calls.at(-1)?.outcome === "ok";
  const [old, now] = [stateAt(before, target, before.end), stateAt(after, target, after.end)];
  if (kind === "time-out") return isLeading(now) && now.term > old.term;
  if (kind === "start") return now.status === "up";
  return old.status !== now.status || old.isHeld !== now.isHeld;
}

const SITUATIONS: readonly (readonly (readonly [MoveKind, number])[])[] = [
  [],
  [["cut-off", 1]],
  [
    ["cut-off", 2],
    ["write", 1],
    ["reconnect", 2],
    ["unplug", 1],
  ],
  [
    ["kill", 2],
    ["unplug", 3],
  ],
  [
    ["hold", 2],
    ["hold", 3],
    ["kill", 1],
  ],
  [
    ["hold", 1],
    ["kill", 1],
    ["start", 1],
  ],
  [
    ["cut-link", 12],
    ["cut-link", 13],
    ["cut-off", 3],
  ],
];

for (const moves of SITUATIONS) {
  test(`after [${moves.map((move) => move.join(" ")).join(", ")}], each button either works or says why not`, async () => {
    const run = await play(await game.begin(0), ...moves);
    const { history } = run;

    for (const action of buttonsOf(history)) {
      const after = (await game.move(run, action)).history;
      const why = obstacleTo(history, history.end, action) ?? whyNoEffect(after);

      const about = `${action.kind} ${action.target}: ${why}`;
      assert.equal(why === undefined, hasWorked(action, history, after), about);
      assert.doesNotMatch(why ?? "", /undefined| {2}| \./, about);
    }
  });
}

test("time in which nothing happens is reported, and an election is not", async () => {
  const noticeAfter = async (run: Run): Promise<string | undefined> =>
    whyQuiet((await game.wait(run, { until: "news", ms: 5000 })).history, run.history.end);
  const opening = await game.begin(0);

  assert.match((await noticeAfter(opening)) ?? "", /nothing has changed\. Member 1 leads term 1\./);
  assert.equal(await noticeAfter(await play(opening, ["unplug", 1])), undefined);
});
