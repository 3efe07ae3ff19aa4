/** Search, shrinking and hints, on the control and its planted bugs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { shrink } from "../src/search/shrink.ts";
import { hintsOf } from "../src/story/hints.ts";
import { storyOf, storyText } from "../src/story/story.ts";
import type { Output, Subject } from "../src/subject.ts";
import { play } from "../src/world/play.ts";
import { BUGS, search, shortened } from "./control/bugs.ts";
import { control } from "./control/control.ts";
import { planOf, scripted } from "./control/scripted.ts";

test("the control passes 300 runs", () => {
  const { run } = search(control(), 300);
  assert.ok(run === undefined, `seed ${run?.plan.seed}: ${run?.failure?.text}`);
});

test("each planted bug is found and gets its hint, and the median run is short", async (context) => {
  const moves: number[] = [];
  const lines: number[] = [];
  for (const [name, bug] of Object.entries(BUGS)) {
    await context.test(name, () => {
      const subject = control(bug);
      const { run } = search(subject, 1000);
      assert.ok(run?.failure !== undefined, "not found");
      const short = shortened(subject, run);
      const text = storyText(storyOf(subject, short));
      assert.equal(short.failure?.check, run.failure.check);
      assert.equal(hintsOf(short)[0]?.rule, bug.rule, text);
      if (name === "old reply counted")
        assert.match(text.replaceAll("\n", " "), /its request of term/);
      moves.push(short.plan.moves.length);
      lines.push(text.split("\n").length);
    });
  }
  assert.ok(moves.filter((count) => count <= 12).length > moves.length / 2, `moves: ${moves}`);
  assert.ok(lines.filter((count) => count <= 25).length > lines.length / 2, `lines: ${lines}`);
});

test("shrinking doesn't take slow progress for a stall", () => {
  // Server 0 leads after five seconds, unless it has been restarted.
  const slow = (isLeader: boolean): Output[][] => [
    ...new Array(5000).fill([]),
    [{ kind: "state", term: 1, isLeader }],
  ];
  const firstLives = scripted([slow(true), slow(false).slice(-1), slow(false).slice(-1)]);
  const subject: Subject = {
    ...firstLives,
    spawn: (id) => {
      const server = firstLives.spawn(id);
      const { step } = server;
      server.step = (nowMs, input) => {
        if (input.kind === "make" && input.disk)
          Object.defineProperty(server, "wakeAtMs", { value: Number.POSITIVE_INFINITY });
        return step(nowMs, input);
      };
      return server;
    },
  };
  const plan = {
    ...planOf(["restart", [1]], ["wait", [], 3000], ["restart", [0]]),
    part: "A",
  } as const;
  const runs = new Set(shrink(subject, play(subject, plan)));
  assert.ok(runs.size > 1);
  for (const run of runs) assert.equal(play(subject, run.plan).verdict, "failed");
});
