/**
 * Follows docs/guide/one-host.md under real pm2, with its programs and commands as written. It then
 * takes the same program to three hosts, and tries the recipes for Express and `--watch`.
 */

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { eventually, freePorts, GUIDE_DIR } from "@holdfast/testkit";
import type { Scene } from "../scene.ts";
import { type Edit, GuideHost, linesIn, PAGE } from "./guide-host.ts";
import { underTraffic } from "./traffic.ts";

const METRICS = /^holdfast_term /m;
const SECOND_VERSION: Edit = [
  "counter.mjs",
  /export const counter = ([\s\S]*)/,
  `import { nextVersion } from "holdfast";
  const first = $1
  export const counter = nextVersion(first, { activation: "manual", commands: { two: () => 2 } });`,
];
/** This job outlasts the five seconds for which `close` waits by default. */
const LONG_JOB = `cluster.schedule("long", { nextRun: () => new Date("2100-01-01") }, async () => {
  console.log("Long job begins");
  await new Promise((resolve) => setTimeout(resolve, 15_000));
  console.log("Long job ends");
});
`;

/** The scene needs pm2, Fastify, Express and Holdfast. */
export async function runOneHost(scene: Scene): Promise<void> {
  const ports = await freePorts(9);
  const hostOf = (id: number): GuideHost =>
    new GuideHost(scene, id, {
      web: ports[id + 2] ?? 0,
      metrics: ports[id + 5] ?? 0,
      peers: ports,
    });
  const [host, ...others] = [hostOf(1), hostOf(2), hostOf(3)] as const;
  await scene.check("the guide's service ends if its start fails", () => failToStart(host));
  await scene.check("it starts, has metrics, and a script writes beside it", async () => {
    await host.follow("Start it");
    await host.answers("Hello from 1");
    assert.match(await host.answers(METRICS, host.metricsUrl), /^text\/plain/);
    assert.equal((await fetch(`${host.url}metrics`)).status, 404);
    await host.run("node greet.mjs Hi");
    await host.answers("Hi from 1");
  });
  await scene.check("under traffic, it gets two versions and a rollback", () => deploy(host));
  await scene.check("it returns to its backup", () => restore(host));
  await scene.check("with graceMs, a reload lets a job finish", () => finishJob(host));
  await scene.check("a process for jobs runs them, also after a reload", () => runJobs(host));
  await scene.check("it keeps its data with a dedicated member", () => dedicate(host));
  await scene.check("it grows to three hosts, and outlives the first", () => grow(host, others));
  await scene.check("with Express, pm2 --watch restarts it only for an edit", () => watch(host));
}

async function failToStart(host: GuideHost): Promise<void> {
  host.release(1);
  await host.run("HOLDFAST_ID=wrong pm2 start server.mjs -i 1 --no-autorestart");
  await eventually("it ends", () => /exited with code \[1\]/.test(host.daemonLog));
  assert.match(host.logs("error"), /HOLDFAST_ID/);
  await host.run("pm2 flush\npm2 kill");
}

async function deploy(host: GuideHost): Promise<void> {
  const reloadTo = async (release: number): Promise<void> => {
    host.release(release, release === 3 ? [SECOND_VERSION] : []);
    await host.follow("Deploy and roll back");
    await host.answers(`Hi from ${release}`);
  };
  const { answered, failures } = await underTraffic(host.url, async () => {
    await reloadTo(3);
    await reloadTo(2);
    assert.equal(await host.run("npx holdfast do add 1"), "1\n");
  });
  assert.ok(answered > 100, `only ${answered} requests`);
  assert.deepEqual(failures, []);
  assert.doesNotMatch(host.daemonLog, /SIGKILL/);

  const reports = (): readonly string[] => host.logs("out").match(/^Report for .*/gm) ?? [];
  const { length } = reports();
  await eventually("the job runs", () => reports().length > length);
  const all = reports();
  assert.deepEqual(all, [...new Set(all)]);
  // The logger of Fastify writes warnings with the level 40, and errors with 50.
  assert.doesNotMatch(host.logs("out"), /"level":[45]0.*(client:|Error|folder of one release)/);
  assert.equal(host.logs("error"), "");

  await reloadTo(3);
  await host.run(quoted(/npx holdfast activate \d/));
  assert.equal(await host.run("npx holdfast do two"), "2\n");
}

async function restore(host: GuideHost): Promise<void> {
  const [backUp = "", ...steps] = linesIn("Back up and restore");
  await host.run(backUp);
  await host.run("node greet.mjs Lost");
  await host.answers("Lost from 3");
  await host.run(steps.join("\n"));
  await host.answers("Hi from 3");
}

async function finishJob(host: GuideHost): Promise<void> {
  host.release(4, [
    SECOND_VERSION,
    ["server.mjs", "cluster.close()", quoted(/cluster\.close\(\{ graceMs.*?\)/)],
    ["server.mjs", /^await app\.listen/m, `${LONG_JOB}$&`],
  ]);
  await host.run(`${linesIn("Deploy and roll back").join()} --kill-timeout 80000`);
  const lines = (): readonly string[] => host.logs("out").match(/^Long job \w+/gm) ?? [];
  await host.run("npx holdfast jobs run long");
  await eventually("the job begins", () => lines().length > 0);

  await host.follow("Deploy and roll back");

  await eventually("the job ends", () => lines().includes("Long job ends"));
  assert.deepEqual(lines(), ["Long job begins", "Long job ends"]);
}

async function runJobs(host: GuideHost): Promise<void> {
  host.release(5, [SECOND_VERSION, ["jobs.mjs", "everyMs: 60_000", "everyMs: 1000"]]);
  await host.follow("A process for jobs");
  await eventually("the job runs", () => host.logs("out", "jobs") !== "");
  await host.follow("Deploy and roll back");
  const { length } = host.logs("out", "jobs");
  await eventually("the job runs again", () => host.logs("out", "jobs").length > length);
  await host.run("pm2 delete jobs");
  assert.equal(host.logs("error", "jobs"), "");
}

async function dedicate(host: GuideHost): Promise<void> {
  host.release(6, [
    SECOND_VERSION,
    ["server.mjs", /^(const| *await) metrics\b.*\n/gm, ""],
    ["server.mjs", "{ fromEnv,", "{ connect, fromEnv,"],
    ["server.mjs", /share\(\{.*?^\}\)/ms, quoted(/(?<=`)connect\(.*?\)(?=`)/)],
  ]);
  await host.follow("A dedicated member");
  await host.answers("Hi from 6");
  assert.equal(await host.answers(METRICS, host.metricsUrl), "text/plain");
  await host.run("pm2 delete server member");
  assert.doesNotMatch(host.daemonLog, /SIGKILL/);
}

async function grow(first: GuideHost, others: readonly GuideHost[]): Promise<void> {
  const secret = randomBytes(32).toString("hex");
  for (const host of [first, ...others]) {
    host.release(7, [SECOND_VERSION]);
    await host.run(`echo ${secret} > /var/lib/app/secret`);
  }
  await first.follow("Start it");
  await first.answers("Hi from 7");
  const [settings = "", ...lines] = linesIn("From one host under pm2", "production.md");
  const isAddition = (line: string): boolean => line.includes("member add");
  first.exports.push(settings);
  await first.run(lines.filter((line) => !isAddition(line)).join("\n"));
  await first.answers("ready\n", `${first.url}ready`);
  await first.run(lines.filter(isAddition).join("\n"));
  for (const host of others) {
    host.exports.push(settings.replace("HOLDFAST_ID=1", `HOLDFAST_ID=${host.id}`));
    await host.follow("Start it");
  }
  for (const host of others) await host.answers("ready\n", `${host.url}ready`);
  const hasThreeVoters = async (): Promise<boolean> =>
    (await first.run("npx holdfast member list")).match(/leader|voter/g)?.length === 3;
  await eventually("all three vote", hasThreeVoters, 500);

  await first.run("pm2 delete server");

  await others[0]?.run("node greet.mjs Three");
  for (const host of others) await host.answers("Three from 7");
  for (const host of others) await host.run("pm2 delete server");
  for (const host of [first, ...others]) assert.doesNotMatch(host.daemonLog, /SIGKILL/);
}

/** As during development, the data is in the project. */
async function watch(host: GuideHost): Promise<void> {
  const route = '$&\napp.get("/", (_request, response) => response.send("Before"));';
  // A first start with the default directory would be refused in the folder of a release.
  host.release(8, [["web.mjs", /^\}\);/m, route]], "project");
  host.exports.splice(0, 1, "unset HOLDFAST_DIR HOLDFAST_BACKUP_DIR");
  // The daemon would pass the variables of its first shell on to the workers.
  await host.run(`pm2 kill\n${linesIn("pm2 and node:cluster", "tools.md").join("\n")}`);
  assert.match(await host.answers(METRICS, host.metricsUrl), /^text\/plain/);
  for (const value of [1, 2, 3]) await host.run(`npx holdfast put key ${value} --dir data`);
  assert.doesNotMatch(host.daemonLog, /Change detected/);

  await host.run("sed -i s/Before/Edited/ web.mjs");

  await host.answers("Edited");
  await host.run("pm2 delete web");
}

/** A command or a call that the page has in a sentence. */
function quoted(pattern: RegExp): string {
  const [found] = pattern.exec(readFileSync(new URL(PAGE, GUIDE_DIR), "utf8")) ?? [];
  return found ?? assert.fail(`${PAGE} lacks ${pattern}`);
}
