/**
 * Each setting of etcd that is honored means what it means there, or a line at the start says how
 * it differs. Rows with probes also run on the `etcd` on the PATH, if it has their flags.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, type TestContext, test } from "node:test";
import { openServer } from "@holdfast/server";
import { eventually, missing, Program } from "@holdfast/testkit";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import { ETCD_SETTINGS, plainName } from "../src/serve/etcd/setting-names.ts";
import type { Launch } from "../src/serve/serve-options.ts";
import { type Meaning, ROWS } from "./etcd-flag-rows.ts";
import {
  type Form,
  isHealthy,
  newScene,
  type Scene,
  settingsIn,
  written,
} from "./etcd-flag-scene.ts";

const FORMS: readonly Form[] = ["flags", "variables", "file"];
const REFERENCE = new URL("../../../../docs/reference/etcd.md", import.meta.url);
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };
const ETCD_HELP = spawnSync("etcd", ["--help"]).output?.join("") ?? "";

test("each honored setting is in the reference, and has a row that it passes", () => {
  const honored = [...ETCD_SETTINGS].flatMap(([name, { kind }]) =>
    kind === "honored" ? name : [],
  );
  const [, table = ""] = /## Honored(.*?)\n#/s.exec(readFileSync(REFERENCE, "utf8")) ?? [];
  const documented = table
    .match(/^\|[^|]*/gm)
    ?.flatMap((cell) => cell.match(/\w[\w-]*(?=`)/g) ?? []);
  assert.deepEqual(documented?.sort(), honored.sort());
  const tested = ROWS.filter(([, { gives, shows }]) => gives ?? shows)
    .flatMap(([line]) => settingsIn(line))
    .map(([name]) => plainName(name));
  // The third form of each row tests the file.
  assert.deepEqual(
    honored.filter((name) => !tested.includes(name)),
    ["config-file"],
  );
});

describe("as flags, variables and file", { concurrency: 4 }, () => {
  for (const [own, meaning] of ROWS) {
    const { beside = "", forms = FORMS, shows } = meaning;
    const line = `${beside} ${own}`;
    const name = own.replace(/\s+/g, " ");
    test(name, async (t) => {
      const scene = await newScene(t);
      const launches: (Launch | undefined)[] = [];
      for (const form of forms) launches.push(await checkLaunch(scene, line, form, meaning));
      const [first] = launches;
      for (const launch of launches) assert.deepEqual(launch, first);
      if (first === undefined || shows === undefined) return;
      const server = await openServer({ ...first.server, log: QUIET });
      try {
        await eventually("it is healthy", () => isHealthy(scene));
        for (const [probe, answer, ...ofEtcd] of shows) {
          assert.deepEqual(await probe(scene), filled(scene, answer));
          assert.ok(ofEtcd.length === 0 || meaning.says, "a difference needs a line at the start");
        }
      } finally {
        await server.close();
      }
    });
    const isKnown = settingsIn(line).every(([flag]) => ETCD_HELP.includes(`--${flag} `));
    if (shows === undefined || !(isKnown || missing("etcd"))) continue;
    test(`in etcd: ${name}`, { skip: missing("etcd") }, (t) => checkEtcd(t, line, meaning));
  }
});

async function checkLaunch(scene: Scene, line: string, form: Form, meaning: Meaning) {
  const { gives = {}, says = /^$/, refuses } = meaning;
  const { argv, env } = written(scene, line, form);
  const notes: string[] = [];
  const launching = etcdLaunch(argv, env, (note) => notes.push(note));
  if (refuses !== undefined) return void (await assert.rejects(launching, refuses));
  const launch = await launching;
  assert.match(notes.join("\n"), says);
  const options: unknown = { ...launch.server, logLevel: launch.logLevel };
  for (const [path, value] of Object.entries(gives)) {
    const found = path.split(".").reduce((outer, key) => Object(outer)[key], options);
    assert.deepEqual({ form, [path]: found }, { form, [path]: filled(scene, value) });
  }
  return launch;
}

async function checkEtcd(t: TestContext, line: string, { forms = FORMS, shows = [] }: Meaning) {
  const scene = await newScene(t);
  const { argv, env } = written(scene, line, forms[0] ?? "flags");
  const etcd = new Program(["etcd", ...argv], { env: { PATH: process.env["PATH"], ...env } });
  try {
    await eventually("etcd is healthy", () => etcd.hasExited || isHealthy(scene));
    assert.ok(!etcd.hasExited, etcd.output);
    for (const [probe, answer, ofEtcd = answer] of shows) {
      assert.deepEqual(await probe(scene), filled(scene, ofEtcd));
    }
  } finally {
    await etcd.kill();
  }
}

function filled(scene: Scene, value: unknown): unknown {
  if (typeof value === "string") return scene.fill(value);
  if (Array.isArray(value)) return value.map((item) => filled(scene, item));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, filled(scene, item)]));
}
