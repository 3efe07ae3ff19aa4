/** The option `log` with real loggers, and the warnings for mistakes that nothing else shows. */

import assert from "node:assert/strict";
import { Console } from "node:console";
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Writable } from "node:stream";
import { test } from "node:test";
import { eventually, tmpDir } from "@holdfast/testkit";
import { pino } from "pino";
import winston from "winston";
import { connect, machine, nextVersion, open } from "../src/index.ts";
import { buildOutputWarning } from "../src/settings/build-output.ts";

function output() {
  const lines: string[] = [];
  const stream = new Writable({ write: (line, _, done) => lines.push(`${line}`) && done() });
  return { stream, matching: (pattern: RegExp) => lines.filter((line) => pattern.test(line)) };
}

const winstonTo = (stream: Writable) =>
  winston.createLogger({ level: "debug", transports: new winston.transports.Stream({ stream }) });

function likeNestjs(stream: Writable) {
  const write = (...all: unknown[]) => stream.write(JSON.stringify(all));
  return { debug: write, log: write, warn: write, error: write };
}

for (const [name, logTo, pattern] of [
  ["pino", (to: Writable) => pino({ level: "debug" }, to), /"event":"run-finished".*"msg":"has/],
  ["winston", winstonTo, /"event":"run-finished".*"message":"has/],
  ["winston's child", (to: Writable) => winstonTo(to).child({}), /"run-finished".*"message":"has/],
  ["console", (to: Writable) => new Console(to), /^{ event: 'run-finished', node: 1 } has/],
  ["a logger like that of NestJS", likeNestjs, /^\["has finished .*attempt 1\)"\]$/],
] as const) {
  test(`${name} gets the whole sentence`, async (t) => {
    const { stream, matching } = output();
    await using cluster = await open({ dir: tmpDir(t), log: logTo(stream) });
    cluster.schedule("100%s", { everyMs: 1e9 }, () => {});
    await cluster.schedules.run("100%s");

    await eventually("the run is logged", () => matching(/100%s/).length > 0);
    assert.match(matching(/100%s/).join(), pattern);
    assert.equal(matching(/has founded a cluster of one/).length, 1);
  });
}

test("winston with the levels of syslog gets warnings", async (t) => {
  const { stream, matching } = output();
  const transports = new winston.transports.Stream({ stream });
  const log = winston.createLogger({ levels: winston.config.syslog.levels, transports });

  await (await open({ id: 1, dir: tmpDir(t), log })).close();

  await eventually("the warning", () => matching(/"level":"warning".*has founded/).length > 0);
});

test("a data directory in a build's output gets a warning", async (t) => {
  const root = tmpDir(t);
  const { stream, matching } = output();
  await (await open({ dir: join(root, ".next/standalone/data"), log: pino(stream) })).close();
  assert.equal(matching(/"level":40.*the next build will delete it .*\.next/).length, 1);

  writeFileSync(join(root, "package.json"), "{}");
  symlinkSync(tmpDir(t), join(root, ".next/volume"), "junction");
  const dirs = [".output/server/a", "dist/a", "build", "data", "mail/out/a", ".next/volume/a"];
  for (const dir of dirs) mkdirSync(join(root, dir), { recursive: true });
  assert.deepEqual(
    dirs.filter((dir) => buildOutputWarning(join(root, dir))),
    dirs.slice(0, 3),
  );
});

test("a new data directory in a project is hidden from git, but none with other files", async (t) => {
  const [before, project] = [process.cwd(), tmpDir(t)];
  process.chdir(project);
  t.after(() => process.chdir(before));
  writeFileSync(".gitignore", "");
  mkdirSync("src/routes", { recursive: true });
  const dirs = ["data", "src", tmpDir(t)];

  for (const dir of dirs) await (await open({ dir, log: pino(output().stream) })).close();

  assert.deepEqual(
    dirs.filter((dir) => existsSync(join(dir, ".gitignore"))),
    ["data"],
  );
});

test("an older client's call of a replaced command without a validator warns once", async (t) => {
  const v1 = machine({
    state: () => ({}),
    commands: { pay: () => 1, tip: () => 1, kept: () => 1 },
  });
  const v2 = nextVersion(v1, {
    commands: { pay: () => 2, tip: () => 2 },
    inputs: { tip: { "~standard": { validate: (value: unknown) => ({ value }) } } },
  });
  const { stream, matching } = output();
  await using member = await open({ dir: tmpDir(t), machine: v2, log: pino(stream) });
  const members = [member.status().address];
  await using current = await connect({ members, machine: v2 });
  await using old = await connect({ members, machine: v1 });

  await Promise.all([current.do.pay(), old.do.tip(), old.do.kept()]);
  assert.deepEqual(matching(/old-client/), []);
  assert.deepEqual([await old.do.pay(), await old.do.pay()], [2, 2]);

  assert.equal(matching(/old-client.*version 2 of \\"pay\\".* client of version 1/).length, 1);
});
