/** Real processes whose task is still working when `close` resolves. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  eventually,
  freeMembers,
  installedUrl,
  missingOnWindows,
  nodeEval,
  Program,
  tmpDir,
} from "@holdfast/testkit";
import { open } from "holdfast";

const log = { debug() {}, info() {}, warn() {}, error() {} };

/** Its first task works until it gets SIGUSR2. Its second never ends, and waits for nothing. */
const PROGRAM = `
import { connect, open } from ${JSON.stringify(installedUrl("holdfast"))};
const { members, dir } = JSON.parse(process.argv.at(-1));
const cluster = await (dir ? open({ id: 3, dir, members }) : connect({ members: [members[1]] }));
const begun = (name, task) => new Promise(function ask(resolve) {
  cluster.once(name, () => task(resolve()), { ttlMs: 600_000 }).catch(() => ask(resolve));
});
const work = setInterval(() => {}, 1000);
await begun("import", () => new Promise((end) => process.once("SIGUSR2", () => end(clearInterval(work)))));
await begun("hang", () => new Promise(() => {}));
await cluster.close();
console.log("closed");
`;

describe("close", { concurrency: true }, () => {
  for (const kind of ["member", "client"]) {
    test(`locks-6 a ${kind} keeps the name of a task, stores its end, and then exits`, {
      skip: missingOnWindows("SIGUSR2"),
    }, async (t) => {
      const members = await freeMembers(3);
      const start = (id: number) => open({ id, dir: tmpDir(t), members, log });
      const options = JSON.stringify({ members, dir: kind === "member" && tmpDir(t) });
      const program = new Program(nodeEval(PROGRAM, options), { t });
      const [one, ...others] = await Promise.all([
        start(1),
        start(2),
        ...(kind === "client" ? [start(3)] : []),
      ]);
      try {
        await program.prints(/closed/);
        assert.match(program.output, /task of "import" still works.* keeps the name/);
        const isHeld = () => one.holder("import").then(Boolean, () => false);
        await eventually("the name is seen to be taken", isHeld);

        program.child.kill("SIGUSR2");
        assert.equal((await program.ended()).code, 0);
        assert.equal(await one.once("import", () => {}, { waitMs: 60_000 }), false);
      } finally {
        await Promise.all([one, ...others].map((member) => member.close()));
      }
    });
  }
});
