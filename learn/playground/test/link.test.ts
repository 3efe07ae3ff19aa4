/** Links: what they keep, and what they refuse. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { Game } from "../src/game/game.ts";
import { formatLink, parseLink } from "../src/game/link.ts";
import { MOVES_MAX, RUN_MS_MAX } from "../src/stage/move.ts";
import { Player } from "../src/stage/player.ts";

const GOOD =
  "v=0.4.0&seed=7&off=0&lesson=3&moves=20c3.h2.20w1.5x12&end=90&at=40&hash=0123456789abcdef";

test("a link keeps the seed, the rule, the moves and the cursor of its run", async () => {
  const parsed = parseLink(GOOD);
  assert.ok("link" in parsed);
  const { link } = parsed;
  const player = new Player();

  const run = await new Game((_, request) => player.play(request)).load(link, link.moves, link.end);

  assert.deepEqual(run.history.moves, [
    { at: 20, kind: "cut-off", target: 3 },
    { at: 20, kind: "hold", target: 2 },
    { at: 40, kind: "write", target: 1 },
    { at: 45, kind: "cut-link", target: 12 },
  ]);
  assert.equal(formatLink(link.version, run, link.at), GOOD.replace(link.hash, run.history.hash));
});

test("a malformed or overlong link is refused with a reason that doesn't quote it", () => {
  const withMoves = (moves: string): string => GOOD.replace(/moves=[^&]*/, `moves=${moves}`);
  const cases: readonly (readonly [string, string])[] = [
    [GOOD.slice(0, -1), "it is incomplete or damaged"],
    [`${GOOD}\n`, "it is incomplete or damaged"],
    [GOOD.replace("0.4.0", "<img src=x>"), "it is incomplete or damaged"],
    [GOOD.replace("seed=7", "seed=1e9"), "it is incomplete or damaged"],
    [withMoves("-5w1"), "it is incomplete or damaged"],
    [withMoves("w4"), "it has an unknown move"],
    [withMoves("w12"), "it has an unknown move"],
    [withMoves("x1"), "it has an unknown move"],
    [withMoves("w1..r1"), "it has an unknown move"],
    [withMoves("constructor"), "it has an unknown move"],
    [GOOD.replace("off=0", "off=9"), "it has an unknown rule"],
    [withMoves("w6").replace("lesson=3", "lesson=6"), "it has an unknown move"],
    [withMoves(`${"r1.".repeat(MOVES_MAX)}r1`), "it has more than 300 moves"],
    [withMoves(`${"w1.".repeat(26)}w1`), "it has more than 26 writes"],
    [GOOD.replace("end=90", `end=${RUN_MS_MAX + 1}`), "its run is longer than ten minutes"],
    [withMoves("91w1"), "it goes on after its end"],
    [GOOD.replace("at=40", "at=91"), "it goes on after its end"],
    [withMoves("r1.".repeat(500_000)), "it is too long"],
  ];
  for (const [text, problem] of cases) {
    assert.deepEqual(parseLink(text), { problem }, text.slice(0, 120));
  }
});

test("the link of the longest run is not too long", () => {
  const moves = Array.from({ length: MOVES_MAX }, () => `${RUN_MS_MAX / MOVES_MAX}x12`).join(".");
  const text = GOOD.replace(/moves=.*&at/, `moves=${moves}&end=${RUN_MS_MAX}&at`);

  assert.ok("link" in parseLink(text));
});

test("a link with a changed character is refused, or plays", async () => {
  const random = new Random(1);
  const player = new Player();
  let played = 0;
  for (let round = 0; round < 100; round++) {
    const at = random.below(GOOD.length);
    const parsed = parseLink(
      GOOD.slice(0, at) + "0139.wus&<"[random.below(10)] + GOOD.slice(at + 1),
    );
    if ("problem" in parsed) continue;
    const { seed, moves, end } = parsed.link;
    const history = await player.play({ seed, size: 3, moves, to: end, waits: [] });
    assert.deepEqual(history.moves, moves, `round ${round}`);
    played++;
  }
  assert.ok(played > 0);
});
