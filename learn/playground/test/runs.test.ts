/** The bundled workers in Node: lessons, random games, and the stories that are told of them. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { INSTALLED } from "@holdfast/testkit";
import { Random } from "@holdfast/virtual";
import { bundleWorker } from "../src/build/bundles.ts";
import type { Run } from "../src/game/game.ts";
import { CHALLENGE, RULES } from "../src/game/lessons.ts";
import { programOf } from "../src/game/workers.ts";
import { Player } from "../src/stage/player.ts";
import { advise } from "../src/story/advice.ts";
import { BREACHES } from "../src/story/breaches.ts";
import { has, lossesAt, statesAt } from "../src/story/facts.ts";
import { judge } from "../src/story/judge.ts";
import { storyOf } from "../src/story/story.ts";
import { transcriptOf } from "../src/story/transcript.ts";
import { game, play, playLesson, playRandom, workers } from "./games.ts";

const lossesOf = ({ history }: Run): number => lossesAt(history, history.end).length;

/** Reads the claims out of the sentences, and looks each up in the states of that moment. */
function checkStory(run: Run, about: string): void {
  const { history } = run;
  const { letter, isLost, sentences } = storyOf(run);
  const broken = sentences.filter(({ rule }) => rule?.isBroken);
  const told = `${about}:\n${sentences.map(({ text }) => text).join("\n")}`;
  if (isLost) {
    assert.deepEqual(
      broken.map(({ rule }) => rule?.number),
      [run.off],
      told,
    );
    assert.match(told, new RegExp(`acknowledges ${letter}\\. ${letter} is[^]*misses ${letter}\\.`));
  }
  for (const [k, { at, id, text }] of sentences.entries()) {
    const states = statesAt(history, at);
    const placeIn = (member: number): number =>
      states[member - 1]?.log.findIndex((cell) => cell.letter === letter) ?? -1;
    const disks = states.filter((one) => placeIn(one.id) >= 0 && placeIn(one.id) < one.durable);
    const claims: readonly (readonly [RegExp, (ids: readonly number[]) => boolean])[] = [
      [
        /is on the disks? of members? (\d)(?:, (\d))?(?:, (\d))?(?: and (\d))?/,
        (ids) => `${ids}` === `${disks.map((one) => one.id)}`,
      ],
      [/is on all \w+ disks/, () => disks.length === states.length],
      [/That is one disk of/, () => disks.length === 1],
      [/vote of member (\d)\. Neither has/, ([voter = 0]) => placeIn(id) < 0 && placeIn(voter) < 0],
      [
        /wins term (\d+) with the vote of member (\d)/,
        ([term, voter]) => states[id - 1]?.term === term && voter !== id,
      ],
      [
        /Neither has|leader lacks/,
        () => history.states.some((one) => one.at <= at && has(one, letter)),
      ],
      [/reports that|acknowledges/, () => states[id - 1]?.status === "up"],
      [/is not running|is still starting/, () => states[id - 1]?.status !== "up"],
      [/new leader has [A-Z]\./, () => placeIn(id) >= 0],
      [
        /but keeps [A-Z]: both have index (\d+) and term (\d+)/,
        ([index = 0, term]) =>
          placeIn(id) === index - 1 &&
          states.some(
            ({ log }) => log[index - 1]?.term === term && log[index - 1]?.letter !== letter,
          ),
      ],
      [
        /(?:although|but) its entry (\d+) has term (\d+)/,
        ([index = 0, term]) => states[id - 1]?.log[index - 1]?.term === term,
      ],
      [/overwrites|and loses|new leader lacks/, () => placeIn(id) < 0],
      [/has [A-Z] in memory/, () => placeIn(id) >= (states[id - 1]?.durable ?? 0)],
    ];
    for (const [pattern, isTrue] of claims) {
      const ids = pattern.exec(text)?.slice(1).filter(Boolean).map(Number);
      assert.ok(ids === undefined || isTrue(ids), `"${text}" is false in ${told}`);
    }
    assert.ok(at >= (sentences[k - 1]?.at ?? 0) && at <= history.end, told);
  }
  const moments = [0, ...history.moves.map(({ at }) => at), history.end];
  const words = [
    told,
    ...transcriptOf(history).map(({ text }) => text),
    ...moments.flatMap((at) => [...Object.values(judge(run, at)), advise(run, at).label]),
  ];
  assert.doesNotMatch(words.join("\n"), /undefined|NaN| {2}| \./, about);
}

for (const [k, { name, title }] of RULES.entries()) {
  const lesson = k + 1;

  test(`lesson ${lesson} loses a write without "${title}", and its moves lose none with it`, async () => {
    const without = await playLesson(lesson);
    const shipped = await game.switchOff(without, 0);

    assert.equal(lossesOf(without), 1, "If the core's timing has changed, try another SEED");
    assert.equal(lossesOf(shipped), 0);
    assert.deepEqual(shipped.history.moves, without.history.moves);
    assert.equal(shipped.history.calls.at(-1)?.outcome, "ok", "the read is answered");
    checkStory(without, "rule off");
    checkStory(shipped, "rule on");
    const atWork = storyOf(shipped).sentences.filter(({ rule }) => rule?.number === lesson);
    assert.deepEqual(
      atWork.map(({ rule }) => rule?.isBroken),
      [false],
    );
  });

  test(`in random games with ${name}, each loss is traced to a breach of that rule`, async () => {
    const scripted = await playLesson(lesson);
    let losses = 0;
    for (let seed = 1; seed <= 16; seed++) {
      const run = await playRandom(seed, lesson, seed % 4 === 0 ? undefined : scripted);
      checkStory(run, `seed ${seed}`);
      losses += lossesOf(run);
    }
    assert.ok(losses > 0);
  });

  test(`the spliced worker equals the one that is built with ${name}`, async () => {
    assert.ok(programOf(workers, lesson) === (await bundleWorker(name)));
    assert.ok(programOf(workers, lesson) !== workers.shipped);
  });
}

test("random games on the shipped code lose nothing, and break no rule", async () => {
  const figure = await playLesson(6);
  let checked = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const run = await playRandom(seed, 0, seed % 10 === 0 ? figure : undefined);
    const { calls, states } = run.history;

    assert.equal(lossesOf(run), 0, `seed ${seed}`);
    assert.ok(
      states.every(({ failure }) => failure === ""),
      `seed ${seed}`,
    );
    for (const find of Object.values(BREACHES))
      assert.deepEqual(find(run.history), [], `seed ${seed}`);
    checkStory(run, `seed ${seed}`);
    const read = calls.findLast(({ kind, outcome }) => kind === "read" && outcome === "ok");
    checked += read?.letters.length ?? 0;
  }
  assert.ok(checked >= 60, `only ${checked} acknowledged writes were read back`);
});

test("a run has the same history in one go, in uneven slices, after a rewind, and unbundled", async () => {
  const { seed, history } = await playRandom(3, 0);
  const random = new Random(3);
  const player = new Player();
  const upTo = (to: number) =>
    player.play({
      seed,
      size: 3,
      moves: history.moves.filter(({ at }) => at <= to),
      to,
      waits: [],
    });

  for (let to = 0; to < history.end; to += random.below(400)) await upTo(to);
  assert.deepEqual(await upTo(history.end), history);
  assert.notEqual((await upTo(history.end >> 1)).hash, history.hash);
  assert.deepEqual(await upTo(history.end), history);
});

test("a read that began before the acknowledgment may lack the write", async () => {
  const moves = [
    { at: 20, kind: "write", target: 1 },
    { at: 21, kind: "read", target: 1 },
  ] as const;

  const run = await game.load({ seed: 1, off: 0, lesson: 0 }, moves, 500);

  const answers = run.history.calls.map(({ outcome, found }) => `${outcome} ${found}`);
  assert.deepEqual(answers, ["ok ", "ok "]);
  assert.equal(lossesOf(run), 0);
});

test("an entry in the page cache survives a kill, and not a power cut", async () => {
  const begun = await play(await game.begin(3), ["cut-off", 3], ["hold", 2], ["write", 1]);
  const rest = [
    ["unplug", 1],
    ["release", 2],
    ["start", 2],
    ["reconnect", 3],
    ["read", 3],
  ] as const;

  const killed = await play(begun, ["kill", 2], ...rest);
  const unplugged = await play(begun, ["kill", 2], ["unplug", 2], ...rest);

  assert.equal(killed.history.calls.at(-1)?.found, "A");
  assert.equal(lossesOf(unplugged), 1);
});

test("the story of Fig. 8 says why a member with the write votes for one without it", async () => {
  const [behind, later] = [await playLesson(2), await playLesson(6)].map((run) =>
    storyOf(run).sentences.find(({ text }) => text.includes("The new leader lacks A")),
  );

  assert.match(behind?.text ?? "", /lacks A\.$/);
  assert.match(later?.text ?? "", /lacks A, but last terms count first: 3 beats 2\.$/);
});

test("the story of two leaders says why one entry passes for the other", async () => {
  const { sentences } = storyOf(await playLesson(5));

  assert.deepEqual(
    sentences.slice(-2).map(({ text }) => text),
    [
      "Member 3 confirms A but keeps B: both have index 3 and term 2, so it takes them for the same entry.",
      "Member 2 has committed A in B’s place, and A is acknowledged too. The read misses B.",
    ],
  );
});

test("a restart doesn't bring the last copy back, as the verdict says", async () => {
  for (const [lesson, id] of [
    [1, 1],
    [2, 1],
    [3, 1],
    [4, 2],
  ] as const) {
    const lost = await playLesson(lesson);
    const back = await play(lost, ["reconnect", id], ["start", id]);
    const { history } = await game.wait(back, { until: "time", ms: 2000 });

    const { reason } = judge(lost, lost.history.end);
    assert.match(reason, /A restart won’t help/);
    // In lesson 2 the member was only killed, so it still knows that A is committed.
    const holders = statesAt(history, history.end).filter((state) => has(state, "A"));
    assert.deepEqual(
      holders.map(({ failure }) => failure),
      lesson === 2 ? ["LOG_DIVERGED"] : [],
    );
  }
});

test("the verdict of a replay says why a read may lack the write", async () => {
  const run = await game.switchOff(await playLesson(1), 0);

  assert.equal(judge(run, run.history.end).headline, "This time, A was never acknowledged.");
});

test("the challenge is solved by a loss while all members run", async () => {
  const cut = await play(await game.begin(CHALLENGE), ["cut-off", 1], ["write", 1]);
  const aims = [await play(cut, ["read", 2]), await play(cut, ["kill", 1], ["read", 2])].map(
    (run) => [lossesOf(run), advise(run, run.history.end).aim.includes("solved")],
  );

  assert.deepEqual(aims, [
    [1, true],
    [1, false],
  ]);
});

test("a member that is down refuses nothing: the story says that it is not running", async () => {
  const run = await play(await game.begin(0), ["unplug", 2], ["write", 2]);

  assert.deepEqual(
    storyOf(run).sentences.map(({ text }) => text),
    ["Member 2 is not running, so B is not acknowledged."],
  );
});

test("the verdict says who leads and who is down, while the write stays where it is", async () => {
  const reasonOf = (run: Run): string => judge(run, run.history.end).reason;
  const opening = await game.begin(0);

  assert.match(reasonOf(opening), /disks\. Member 1 leads term 1\.$/);
  assert.match(reasonOf(await game.follow(opening)), /disks\. No member is running\.$/);
  assert.match(
    reasonOf(await play(opening, ["unplug", 1])),
    /Member 1 is down\. No member leads\.$/,
  );
});

test("in free play, the main button repairs the cluster and gets an answer to its first read", async () => {
  let run = await play(await game.begin(0), ["kill", 3], ["kill", 2], ["kill", 1]);
  const labels: string[] = [];
  while (labels.length < 5) {
    const { label, command } = advise(run, run.history.end);
    if (command.kind !== "move") break;
    labels.push(label);
    run = await game.move(run, command.action);
  }

  assert.deepEqual(labels, ["Start member 3", "Start member 2", "Read at member 2"]);
});

test("the main button lets time pass for a call that can now be answered", async () => {
  const cut = await play(await game.begin(0), ["hold", 2], ["hold", 3], ["write", 1]);
  const run = await play(cut, ["release", 2]);

  assert.equal(advise(run, run.history.end).command.kind, "play");
});

test("a read that the old leader refuses again and again is drawn once", async () => {
  const { flights } = (await playLesson(4)).history;

  const kinds = flights.map(({ message }) => message.kind).filter((kind) => kind.includes("read"));
  assert.deepEqual(kinds, ["read-request", "read-response"]);
});

test("a write that a follower forwards shows in the logs", async () => {
  const { history } = await play(await game.begin(0), ["write", 3]);

  const logs = statesAt(history, history.end).map(({ log }) =>
    log.map((cell) => cell.letter).join(""),
  );
  assert.deepEqual(logs, ["AB", "AB", "AB"]);
});

test("the published package has each rule, and neither a planted bug nor the playground", () => {
  // Packing formats the code again.
  const squeezed = (text: string): string => text.replaceAll(/[\s()]/g, "");
  const folder = join(INSTALLED, "node_modules/holdfast");
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((file) => join(folder, file))
    .filter((file) => /\.(js|html)$/.test(file));
  const code = files.map((file) => squeezed(readFileSync(file, "utf8")));

  assert.ok(!code.some((text) => text.includes(squeezed("Now try to lose it"))));
  for (const { before, after } of workers.patches) {
    assert.ok(
      code.some((text) => text.includes(squeezed(before))),
      before,
    );
    assert.ok(!code.some((text) => text.includes(squeezed(after))), after);
  }
});
