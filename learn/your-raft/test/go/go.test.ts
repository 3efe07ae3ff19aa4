/** Go programs behind the lock-step interface. `SEEDS=1000` compares many more hashes. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { missing, tmpDir } from "@holdfast/testkit";
import { Runner } from "../../src/command/runner.ts";
import { build } from "../../src/go/build.ts";
import { goSubject } from "../../src/go/go-server.ts";
import { findToolchain } from "../../src/go/toolchain.ts";
import { drawPlan } from "../../src/search/draw.ts";
import type { Make, Output, Server, Subject } from "../../src/subject.ts";
import { play } from "../../src/world/play.ts";
import { hashOf } from "../../src/world/run.ts";
import { layOut, lineOf, program } from "./editions.ts";

const SEEDS = Number(process.env["SEEDS"] ?? 3);
const MAKE: Make = {
  kind: "make",
  size: 3,
  seed: 1,
  snapshotEvery: 0,
  pauses: [],
  isDetailed: true,
};

function made(subject: Subject, id: number, settings: Partial<Make> = {}): Server {
  const server = subject.spawn(id);
  server.step(0, { ...MAKE, ...settings });
  return server;
}

/** Starts a command, and lets some time pass. */
function start(server: Server, command: string, untilMs = 1000): Output[] {
  const outputs = server.step(0, { kind: "start", command });
  while (server.wakeAtMs < untilMs) outputs.push(...server.step(server.wakeAtMs, { kind: "wake" }));
  return outputs;
}

function first<Kind extends Output["kind"]>(
  outputs: Output[],
  kind: Kind,
): Output & { kind: Kind } {
  const found = outputs.find((output): output is Output & { kind: Kind } => output.kind === kind);
  return found ?? assert.fail(`No ${kind} in ${JSON.stringify(outputs)}`);
}

function firstExtra(subject: Subject, seed: number): string {
  return String(first(subject.spawn(0).step(0, { ...MAKE, seed }), "call").body["Extra"]);
}

describe("a Go program", { skip: missing("go") }, () => {
  it("gives equal hashes twice, in fresh instances, and with prints", async (t) => {
    const random = program("random.go");
    const quiet = await build(layOut(tmpDir(t), 2021, { "random.go": random }));
    const loud = await build(
      layOut(tmpDir(t), 2021, { "random.go": random.replace("prints = false", "prints = true\n") }),
    );
    assert.deepEqual(quiet.edition, {
      hasSnapshots: true,
      mayRepeat: true,
      asksBeforeInstall: true,
    });
    const [reused, fresh, printing] = [
      goSubject(quiet),
      goSubject(quiet, { isFresh: true }),
      goSubject(loud),
    ];
    for (let seed = 1; seed <= SEEDS; seed++) {
      const plan = drawPlan(reused, seed, "D");
      const watched = play(printing, plan, { isWatched: true });
      assert.equal(watched.verdict, "passed", `seed ${seed}`);
      assert(
        watched.events.some((event) => event.kind === "print" && /to a file/.test(event.text)),
      );
      for (const subject of [reused, reused, fresh]) {
        assert.equal(hashOf(play(subject, plan)), hashOf(watched), `seed ${seed}`);
      }
    }
    const [one, other] = [1, 2].map((id) => first(start(made(reused, id), "x"), "print").text);
    assert.notEqual(one, other, "two servers would always time out together");
    const draws = Array.from({ length: 12 }, (_, seed) => firstExtra(reused, seed).split(" "));
    for (const [k, source] of ["select", "map", "crypto/rand", "math/rand", "time"].entries()) {
      assert(new Set(draws.map((words) => words[k])).size > 1, `${source} ignores the seed`);
    }
  });

  it("builds from an untidy tree of 2018, which borrows from its tester", async (t) => {
    const built = await build(
      layOut(tmpDir(t), 2018, {
        "server.go": `package raft
        import "words"
        func (rf *Raft) onStart(string) {}
        func extra() interface{} { return shout(words.Hello) }`,
        "test_test.go": `package raft
        import ("strings"; "testing"; "labrpc")
        const mark = "!"
        func shout(text string) string { return strings.ToUpper(text) + mark }
        func TestIt(*testing.T) { labrpc.MakeNetwork() }`,
        "old.go": "//go:build ignore\n\npackage raft\nfunc Make() {",
        "../words/words.go": 'package words\nimport "../letters"\nconst Hello = letters.H + "i"',
        "../letters/letters.go": 'package letters\nconst H = "h"',
      }),
    );
    assert.deepEqual(built.edition, {
      hasSnapshots: false,
      mayRepeat: true,
      asksBeforeInstall: false,
    });
    assert.equal(firstExtra(goSubject(built), 1), "HI!");
  });

  it("has the loops and math/rand/v2 of its go.mod, or is refused by an older Go", async (t) => {
    const folder = layOut(tmpDir(t), 2026, {
      "loop.go": `package raft
        import ("fmt"; "math/rand/v2")
        func (rf *Raft) onStart(string) {}
        func extra() interface{} {
          seen := make(chan int)
          for i := 0; i < 1; i++ { go func() { seen <- i }() }
          return fmt.Sprint(<-seen, rand.IntN(1e9), rand.N(int64(1e9)))
        }`,
    });
    if ((await findToolchain(folder)).minor < 22) {
      await assert.rejects(build(folder), /loop variable at loop.go:6 .* Install Go 1.22/);
      const newer = layOut(tmpDir(t), 2026, { "new.go": 'package raft\nimport _ "go/version"' });
      await assert.rejects(build(newer), /doesn't compile.* asks for Go 1.22/);
      return;
    }
    const subject = goSubject(await build(folder));
    assert.match(firstExtra(subject, 1), /^0 /);
    assert.equal(firstExtra(subject, 1), firstExtra(subject, 1));
    assert.notEqual(firstExtra(subject, 1), firstExtra(subject, 2));
  });

  it("is observed", async (t) => {
    const built = await build(layOut(tmpDir(t), 2022, { "mistakes.go": program("mistakes.go") }));
    assert.deepEqual(built.edition, {
      hasSnapshots: true,
      mayRepeat: false,
      asksBeforeInstall: true,
    });
    const subject = goSubject(built);
    for (const [name, check] of Object.entries(OBSERVATIONS))
      await t.test(name, () => check(subject));
    await t.test("the watchdog ends a step that never returns", async () => {
      await assert.rejects(new Runner(built, 100).run("explore", [1, "B"]), /endless loop/);
    });
  });
});

const mistake = (text: string): string => lineOf("mistakes.go", text);

const OBSERVATIONS: Record<string, (subject: Subject) => void> = {
  "fields, saves and applies have the student's lines"(subject) {
    const outputs = start(made(subject, 1), "x");
    assert.deepEqual(first(outputs, "fields").changed, { list: "[x]" });
    assert.equal(first(outputs, "fields").line, lineOf("list.go", "append("));
    assert.equal(first(outputs, "save").line, lineOf("list.go", "Save("));
    assert.equal(first(outputs, "apply").line, lineOf("list.go", "<- message"));
  },
  "a crash keeps only the persister"(subject) {
    const server = made(subject, 1);
    start(server, "x");
    const disk = server.disk();
    assert.equal(first(start(made(subject, 1), "y"), "started").index, 1);
    assert.equal(first(start(made(subject, 1, { disk }), "y"), "started").index, 2);
    assert.equal(first(start(made(subject, 1, { disk }), "disk"), "print").text, "true");
  },
  "messages keep their types, and lose private fields and zero values"(subject) {
    const caller = made(subject, 2);
    for (let life = 0; life < 2; life++) {
      const { id, method, body } = first(start(caller, "echo"), "call");
      const reply = first(made(subject, 1).step(0, { kind: "request", id, method, body }), "reply");
      assert.equal(reply.line, mistake("// answers"));
      const outputs = caller.step(0, { kind: "return", id, body: reply.body });
      assert.equal(first(outputs, "print").text, "raft.NoOp{Term:3} 0 7\n");
    }
  },
  "the service installs only the snapshots that CondInstallSnapshot accepts"(subject) {
    const server = made(subject, 1, { snapshotEvery: 1 });
    const outputs = [...start(server, "x"), ...start(server, "y")];
    assert.equal(first(outputs, "offer").index, 1);
    const { index, commands } = first(outputs, "restore");
    assert.deepEqual([index, commands], [2, ["x", "y"]]);
  },
  "a panic, log.Fatal and an endless count name their line"(subject) {
    for (const [command, text, words] of [
      ["panic", "list[5]", /index out of range/],
      ["fatal", "Fatalf", /bad 1/],
      ["count", "i *= 2", /never ends/],
    ] as const) {
      const { message, stack } = first(start(made(subject, 1), command), "panic");
      assert.match(message, words);
      assert.deepEqual(stack[0], { line: mistake(text), within: "onStart" });
    }
  },
  "a deadlock shows who holds the lock"(subject) {
    for (const [command, text, waitsFor] of [
      ["deadlock", "// twice", "lock"],
      ["leak", "go func()", "ended"],
    ] as const) {
      const server = made(subject, 1);
      start(server, command);
      const [holder] = server.waiting();
      assert.deepEqual([holder?.waitsFor, holder?.holds], [waitsFor, [mistake(text)]]);
    }
  },
  "a busy wait lets time pass"(subject) {
    const server = made(subject, 1);
    start(server, "poll", 10);
    assert.equal(server.waiting()[0]?.waitsFor, "loop");
    assert.equal(first(start(made(subject, 1), "poll"), "started").index, 1);
  },
  "garbage is collected, and that sets no timer"(subject) {
    const server = made(subject, 1);
    for (let k = 0; k < 14; k++) start(server, "litter", 0);
    assert.equal(server.wakeAtMs, Number.POSITIVE_INFINITY);
  },
  "endless output, memory and recursion each have a message"(subject) {
    assert.throws(() => start(made(subject, 1), "print"), /prints endlessly.*"again"/);
    assert.throws(() => start(made(subject, 1), "hoard"), /more than 512 MiB/);
    assert.throws(() => start(made(subject, 1), "recurse"), /calls itself endlessly/);
  },
};
