/** The command, as a student runs it. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually, missing, Program, tmpDir } from "@holdfast/testkit";
import { layOut, lineOf, program } from "../go/editions.ts";

const MAIN = fileURLToPath(new URL("../../src/main.js", import.meta.url));
/** Go may have to compile its standard library first. */
const WAIT_MS = 500_000;
const LIST = program("list.go");
const PLAIN = {
  "plain.go": `package raft
    func (rf *Raft) onStart(command string) { println("\\x1b[2Jgot", command) }
    func extra() interface{} { return nil }`,
};

/** A server that doesn't hear server 0 leads a term of its own, so this list passes part A. */
const TAKING_OVER = {
  ...PLAIN,
  "list.go": `${LIST.replace("return 1, rf.me == 0", "return state(rf.me)").replace("reply *Note) {", "reply *Note) { heardAt = time.Now()").replace("go rf.run()", "go rf.run(); go rf.ping()")}
    var heardAt time.Time
    func state(me int) (int, bool) {
      if me == 0 || time.Since(heardAt) > time.Second { return 1 + me, true }
      return 1, false
    }
    func (rf *Raft) Ping(int, *int) {}
    func (rf *Raft) ping() {
      for range time.Tick(time.Second) { go rf.peers[0].Call("Raft.Ping", 1, new(int)) }
    }`,
};

/** Starts the command as npm does when the user is in `top`. */
function launch(t: TestContext, top: string, args: string[], env = {}): Program {
  return new Program([process.execPath, MAIN, ...args], {
    t,
    env: { ...process.env, INIT_CWD: top, ...env },
  });
}

async function ends(command: Program, code: number, words: RegExp): Promise<string> {
  assert.equal((await command.ended(WAIT_MS)).code, code, command.output);
  assert.match(command.output, words);
  assert.doesNotMatch(command.output, /\.js:\d/);
  return command.stdout;
}

describe("your-raft", { skip: missing("go") }, () => {
  it("finds a race, replays it with prints, and tries nearby runs after the fix", async (t) => {
    const [top, temporary] = [tmpDir(t), tmpDir(t)];
    const racy = LIST.replace("rf.deliver(", "go rf.deliver(");
    const folder = layOut(top, 2026, { ...PLAIN, "list.go": racy });
    const files = readdirSync(folder);

    const found = await ends(
      launch(t, top, ["my labs/src/raft1", "--part", "B"], { TMPDIR: temporary }),
      1,
      /Order on applyCh/,
    );
    assert(found.includes(lineOf("list.go", "<- message")), found);
    const [, name] = /raft1' --replay (your-raft-\d+)\.json\n/.exec(found) ?? assert.fail(found);
    assert.deepEqual(readdirSync(top), ["my labs", `${name}.html`, `${name}.json`]);
    assert.deepEqual([readdirSync(folder), readdirSync(temporary)], [files, []]);
    assert.equal(readFileSync(path.join(folder, "list.go"), "utf8"), racy);

    const replay = [folder, "--replay", `${name}.json`];
    const again = await ends(launch(t, top, replay), 1, /got A.*The saved run fails/s);
    assert(!again.includes("\x1b"));

    layOut(top, 2026, PLAIN);
    await ends(launch(t, top, replay), 0, /passes now.*No failure in 200 nearby runs.*-race/s);
  });

  it("gives the result so far at Ctrl-C", async (t) => {
    const top = tmpDir(t);
    const command = launch(t, top, [
      layOut(top, 2020, TAKING_OVER),
      "--part",
      "A",
      "--runs",
      "1000000",
    ]);
    await eventually("progress", () => command.hasExited || /Tried \d+ of/.test(command.stderr));
    command.child.kill("SIGINT");
    await ends(command, 2, /Stopped\. No failure in [1-9]/);
  });

  it("explains a skeleton, and code that doesn't compile", async (t) => {
    const top = tmpDir(t);
    const edited = (to: string): Program =>
      launch(t, top, [layOut(top, 2024, { ...PLAIN, "list.go": LIST.replace("go rf.run()", to) })]);
    await ends(edited(""), 2, /sends no RPC.*skeleton/);
    await ends(
      edited("oops()"),
      2,
      new RegExp(`compile.*\n${lineOf("list.go", "go rf.run()")}: undefined: oops`),
    );
  });

  it("explains a missing Go and a wrong folder", async (t) => {
    const top = tmpDir(t);
    await ends(launch(t, top, [layOut(top, 2026, PLAIN)], { PATH: top }), 2, /Install Go/);
    await ends(launch(t, top, ["my labs"]), 2, /such as .*my labs.src.raft1\n/);
    writeFileSync(path.join(top, "bad.json"), '{"plan":{}}');
    await ends(launch(t, top, [".", "--replay", "bad.json"]), 2, /bad.json is not a replay file/);
  });
});
