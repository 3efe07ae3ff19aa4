/** Follows docs/guide/one-host.md under real pm2, with its programs and commands as written. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePorts, GUIDE_DIR, stepsOf } from "@holdfast/testkit";
import { edit, save } from "../project.ts";
import type { Scene } from "../scene.ts";
import { pm2EnvIn } from "./managers.ts";
import { underTraffic } from "./traffic.ts";

const PAGE = "one-host.md";
const SHARE = "share({ ...fromEnv(), onFailure: () => process.exit(1) })";
const MACHINES = `import { machine, nextVersion } from "holdfast";
const v1 = machine({ state: () => ({}), commands: { version: () => 1 } });
const v2 = nextVersion(v1, { activation: "manual", commands: { version: () => 2 } });
`;

/** The scene needs pm2, Express, croner and Holdfast. */
export async function runOneHost(scene: Scene): Promise<void> {
  const host = new Host(scene, await freePorts(1));
  await scene.check("the guide's service starts, and a script writes beside it", async () => {
    host.release(1);
    await host.follow("Start it");
    await host.answers("Hello", 1);
    await host.run("node greet.mjs Hi");
    await host.answers("Hi", 1);
  });
  await scene.check("under traffic, it gets two versions and a rollback", () => deploy(host));
  await scene.check("it returns to its backup", () => restore(host));
  await scene.check("a process for jobs runs them, also after a reload", () => runJobs(host));
  await scene.check("it keeps its data with a dedicated member", () => dedicate(host));
  await scene.check("pm2 --watch restarts it only for an edit", () => watch(host));
}

async function deploy(host: Host): Promise<void> {
  const reloadTo = async (release: number, machine: string): Promise<void> => {
    host.release(release, SHARE.replace("onFailure", `machine: ${machine}, onFailure`));
    await host.follow("Deploy and roll back");
    await host.answers("Hi", release);
  };
  const { answered, failures } = await underTraffic(host.url, async () => {
    await reloadTo(2, "v1");
    assert.equal(await host.run("npx holdfast do version"), "1\n");
    await reloadTo(3, "v2");
    await reloadTo(2, "v1");
    assert.equal(await host.run("npx holdfast do version"), "1\n");
  });
  assert.ok(answered > 100, `only ${answered} requests`);
  assert.deepEqual(failures, []);
  assert.doesNotMatch(host.read("pm2/pm2.log"), /SIGKILL/);

  const { length } = host.reports();
  await eventually("the job runs", () => host.reports().length > length);
  const reports = host.reports();
  assert.deepEqual(reports, [...new Set(reports)]);
  assert.doesNotMatch(host.logs("error"), /client:|Error|folder of one release/);

  await reloadTo(3, "v2");
  await host.run(quoted(/npx holdfast activate \d/));
  assert.equal(await host.run("npx holdfast do version"), "2\n");
}

async function restore(host: Host): Promise<void> {
  const [backUp = "", ...steps] = linesIn("Back up and restore");
  await host.run(backUp);
  await host.run("node greet.mjs Lost");
  await host.answers("Lost", 3);
  await host.run(steps.join("\n"));
  await host.answers("Hi", 3);
}

async function runJobs(host: Host): Promise<void> {
  edit(host.scene, "srv/app/current/jobs.mjs", "everyMs: 60_000", "everyMs: 1000");
  await host.follow("A process for jobs");
  await eventually("the job runs", () => host.logs("out", "jobs") !== "");
  await host.follow("Deploy and roll back");
  const { length } = host.logs("out", "jobs");
  await eventually("the job runs again", () => host.logs("out", "jobs").length > length);
  await host.run("pm2 delete jobs");
  assert.equal(host.logs("error", "jobs"), "");
}

async function dedicate(host: Host): Promise<void> {
  host.release(4, quoted(/(?<=`)connect\(.*?\)(?=`)/));
  const member = "srv/app/current/member.mjs";
  edit(host.scene, member, "onFailure", "machine: v2, onFailure");
  await host.follow("A dedicated member");
  await host.answers("Hi", 4);
  await host.run("pm2 delete web member");
  assert.doesNotMatch(host.read("pm2/pm2.log"), /SIGKILL/);
}

/** As during development, the data is in the project. */
async function watch(host: Host): Promise<void> {
  const { lines } = stepsOf("tools.md", "pm2 and node:cluster").find((one) => "lines" in one) ?? {};
  host.release(5);
  // The daemon would pass the variables of its first shell on to the workers.
  await host.run(`pm2 kill\nunset HOLDFAST_DIR HOLDFAST_BACKUP_DIR\n${lines?.join("\n")}`);
  await host.answers("Hello", 5);
  const { length } = host.reports();
  await eventually(
    "five runs have written to the directory",
    () => host.reports().length > length + 5,
  );
  assert.doesNotMatch(host.read("pm2/pm2.log"), /Change detected/);
  edit(host.scene, "srv/app/current/web.mjs", '"Hello"', '"Edited"');
  await host.answers("Edited", 5);
  await host.run("pm2 delete web");
}

function linesIn(heading: string): readonly string[] {
  return stepsOf(PAGE, heading).flatMap((step) => (step.kind === "lines" ? step.lines : []));
}

/** A command or a call that the page has in a sentence. */
function quoted(pattern: RegExp): string {
  const [found] = pattern.exec(readFileSync(new URL(PAGE, GUIDE_DIR), "utf8")) ?? [];
  return found ?? assert.fail(`${PAGE} lacks ${pattern}`);
}

/** The folders and the shell of the page, inside the directory of a scene. */
class Host {
  readonly scene: Scene;
  readonly url: string;
  readonly #ports: readonly number[];

  constructor(scene: Scene, ports: readonly number[]) {
    this.scene = scene;
    this.#ports = ports;
    this.url = `http://127.0.0.1:${ports[0]}/`;
    for (const dir of ["/var/lib/app", "/backups/app"]) {
      mkdirSync(this.#local(dir), { recursive: true });
    }
  }

  /** Writes a release, whose answers have its number in a header, and points `current` to it. */
  release(number: number, call: string = SHARE): void {
    const folder = `srv/app/releases/${number}`;
    for (const step of stepsOf(PAGE)) {
      if (step.kind !== "file") continue;
      save(this.scene, `${folder}/${step.name}`, MACHINES + this.#local(step.code));
    }
    for (const [from, to] of [
      ["{ fromEnv,", "{ connect, fromEnv,"],
      [SHARE, this.#local(call)],
      ["listen(3000", `listen(${this.#ports[0]}, "127.0.0.1"`],
      ['"* * * * *"', '"* * * * * *"'],
      ["response.send(", `response.set("release", "${number}").send(`],
    ] as const) {
      edit(this.scene, `${folder}/web.mjs`, from, to);
    }
    const link = this.#local("/srv/app/current");
    rmSync(link, { force: true });
    symlinkSync(join(this.scene.dir, folder), link);
  }

  follow(heading: string): Promise<string> {
    return this.run(linesIn(heading).join("\n"));
  }

  /** Runs lines in the page's shell, and resolves with their output. They must succeed. */
  async run(lines: string): Promise<string> {
    const shell = linesIn("Start it").filter((line) => /^(export|cd) /.test(line));
    const script = this.#local([...shell, lines].join("\n")).replaceAll("npx ", "");
    const env = pm2EnvIn(this.scene);
    env["PATH"] = `${join(this.scene.dir, "node_modules/.bin")}:${env["PATH"]}`;
    const { isOk, stdout, output } = await this.scene.run("sh", ["-ec", script], { env });
    assert.ok(isOk, `${lines}\n${output}`);
    return stdout;
  }

  answers(body: string, release: number): Promise<void> {
    return eventually(`release ${release} answers ${body}`, async () => {
      const response = await fetch(this.url).catch(() => undefined);
      const text = await response?.text().catch(() => undefined);
      return text === body && response?.headers.get("release") === String(release);
    });
  }

  read(file: string): string {
    return readFileSync(join(this.scene.dir, file), "utf8");
  }

  reports(): readonly string[] {
    return this.logs("out").match(/^Report for .*/gm) ?? [];
  }

  /** What all processes of a program have written to one stream. */
  logs(stream: "out" | "error", program = "web"): string {
    const names = readdirSync(join(this.scene.dir, "pm2/logs"));
    const own = names.filter((name) => name.startsWith(`${program}-${stream}`));
    return own.map((name) => this.read(`pm2/logs/${name}`)).join("");
  }

  #local(text: string): string {
    return text.replaceAll(/\/(srv|var\/lib|backups)\/app\b/g, `${this.scene.dir}$&`);
  }
}
