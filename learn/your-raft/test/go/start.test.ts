/** What a Go program finds when it starts: its edition's names, and environment variables. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { missing, tmpDir } from "@holdfast/testkit";
import { Jobs } from "../../src/command/jobs.ts";
import { build } from "../../src/go/build.ts";
import { goSubject } from "../../src/go/go-server.ts";
import type { Environment } from "../../src/go/instance.ts";
import { printsText } from "../../src/story/story.ts";
import type { Subject } from "../../src/subject.ts";
import { play } from "../../src/world/play.ts";
import { hashOf } from "../../src/world/run.ts";
import { planOf } from "../control/scripted.ts";
import { layOut, program } from "./editions.ts";

const FILES = {
  "config.go": 'package raft\nimport "testing"',
  "list.go": program("list.go")
    .replace("CommandValid: true, ", "")
    .replace("CommandIndex", "Index")
    .replace("Save([]byte(text), nil)", "SaveRaftState([]byte(text))"),
  "persister.go": `package raft
    type ApplyMsg struct { Index int; Command interface{}; UseSnapshot bool }
    type Persister struct{ state []byte }
    func (p *Persister) SaveRaftState(state []byte) { p.state = state }
    func (p *Persister) ReadRaftState() []byte { return p.state }`,
  "start.go": `package raft
    import ("fmt"; "os"; "sync"; "time")
    var _, isVerbose = os.LookupEnv("VERB" + "OSE")
    func init() {
      switch os.Getenv("INIT") {
      case "panic": panic("bad")
      case "elsewhere": time.AfterFunc(0, new(sync.WaitGroup).Done); time.Sleep(time.Second)
      case "sleep": time.Sleep(time.Second)
      }
    }
    func (rf *Raft) onStart(string) {
      rf.deliver(ApplyMsg{Index: 99, UseSnapshot: true})
      if isVerbose { fmt.Println("verbose", os.Environ()) }
    }
    func extra() interface{} { return os.Getenv("EXTRA") }`,
};
const PLAN = planOf(["start", [], 300], ["restart", [0], 10]);

describe("a Go program with the names of Princeton's COS 418", { skip: missing("go") }, () => {
  it("starts", async (t) => {
    const built = await build(layOut(tmpDir(t), 2018, FILES));
    const subject = goSubject(built);
    const fresh = (environment: Environment): Subject =>
      goSubject(built, { environment, isFresh: true });
    const plain = play(subject, PLAN);

    await t.test("it applies commands, and keeps them over a crash", () => {
      assert.equal(plain.verdict, "passed");
      assert.equal(plain.events.findLast((event) => event.kind === "started")?.index, 2);
      assert.equal(built.edition.alwaysRetries, true);
    });

    await t.test("a watched run gets the variables that it asks for, unless they change it", () => {
      for (const [variables, ignored] of [
        [{ VERBOSE: "1" }, []],
        [{ EXTRA: "1" }, ["EXTRA"]],
        [{ INIT: "panic" }, ["INIT"]],
      ] as const) {
        const [watched] = new Jobs(subject, fresh, { TOKEN: "secret", ...variables }).watch(PLAN);
        assert.ok(watched !== undefined);
        assert.deepEqual([hashOf(watched.run), watched.ignored], [hashOf(plain), ignored]);
        assert.equal(/verbose/.test(printsText(watched.run)), "VERBOSE" in variables);
        assert.doesNotMatch(JSON.stringify(watched), /secret|TOKEN/);
      }
    });

    await t.test("its init functions are blamed only if the stack has one of their lines", () => {
      assert.throws(() => fresh({ INIT: "panic" }).spawn(0), /at start.go:6 .*init functions/);
      assert.throws(
        () => fresh({ INIT: "elsewhere" }).spawn(0),
        /can't start .*WaitGroup(?!.*init)/,
      );
      assert.throws(
        () => fresh({ INIT: "sleep" }).spawn(0),
        /waits or exits before Make(?!.*init)/,
      );
    });
  });
});
