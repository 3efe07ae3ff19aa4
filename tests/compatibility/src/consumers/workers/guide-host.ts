/** A host with the folders and the shell of docs/guide/one-host.md, in the directory of a scene. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { eventually, stepsOf } from "@holdfast/testkit";
import { save } from "../project.ts";
import type { Scene } from "../scene.ts";
import { pm2EnvIn } from "./managers.ts";

export const PAGE = "one-host.md";

/** A change to the text of a file. */
export type Edit = readonly [file: string, from: string | RegExp, to: string];

export interface Ports {
  readonly web: number;
  readonly metrics: number;
  /** The peer ports of the three members. */
  readonly peers: readonly number[];
}

/** These routes and this job let the checks see what each release does. */
const ADDITIONS = `
app.get("/", async () => \`\${(await cluster.kv.get("greeting"))?.value ?? "Hello"} from RELEASE\`);
cluster.schedule("report", { everyMs: 1000 }, ({ dueAt }) => console.log("Report for", dueAt));
`;

export class GuideHost {
  readonly id: number;
  readonly url: string;
  readonly metricsUrl: string;
  readonly #scene: Scene;
  readonly #ports: Ports;
  /** The folder of the scene that stands for the root of this host. */
  readonly #root: string;
  /** Lines that its shell has run before each command. */
  readonly exports: string[] = [];

  /** The host gets a daemon of pm2, which ends with the scene. */
  constructor(scene: Scene, id: number, ports: Ports) {
    this.id = id;
    this.url = `http://127.0.0.1:${ports.web}/`;
    this.metricsUrl = `http://127.0.0.1:${ports.metrics}/metrics`;
    this.#scene = scene;
    this.#ports = ports;
    this.#root = `host-${id}`;
    for (const dir of ["/var/lib/app", "/backups/app", "/srv/app"]) {
      mkdirSync(this.#local(dir), { recursive: true });
    }
    const pm2 = join(scene.dir, "node_modules/.bin/pm2");
    scene.after(() => execFileSync(pm2, ["kill"], { env: this.#env }));
  }

  /** Writes a release with the guide's files, and points `current` to it. */
  release(number: number, edits: readonly Edit[] = [], name = `releases/${number}`): void {
    const steps = [...stepsOf("start.md"), ...stepsOf(PAGE), ...stepsOf("tools.md", "Express")];
    const files = new Map(steps.flatMap((one) => ("code" in one ? [[one.name, one.code]] : [])));
    const folder = `${this.#root}/srv/app/${name}`;
    const all: readonly Edit[] = [
      ["server.mjs", /^await app\.listen/m, `${ADDITIONS.replace("RELEASE", `${number}`)}$&`],
      ["server.mjs", "PORT = 3000", `PORT = ${this.#ports.web}`],
      ["server.mjs", '"0.0.0.0"', '"127.0.0.1"'],
      ["web.mjs", "listen(3000", `listen(${this.#ports.web}, "127.0.0.1"`],
      ["server.mjs", "METRICS_PORT = 9101", `METRICS_PORT = ${this.#ports.metrics}`],
      ["web.mjs", "listen(9101", `listen(${this.#ports.metrics}`],
      ["member.mjs", "listen(9101", `listen(${this.#ports.metrics}`],
      ...edits,
    ];
    for (const [file, from, to] of all) {
      const code = files.get(file) ?? assert.fail(`The guide has no ${file}`);
      assert.notEqual(code.replace(from, to), code, `${file} lacks ${from}`);
      files.set(file, code.replace(from, to));
    }
    for (const [file, code] of files) save(this.#scene, `${folder}/${file}`, code);
    const link = this.#local("/srv/app/current");
    rmSync(link, { force: true });
    symlinkSync(join(this.#scene.dir, folder), link);
  }

  follow(heading: string): Promise<string> {
    return this.run(linesIn(heading).join("\n"));
  }

  /** Runs lines in the page's shell, and resolves with their output. They must succeed. */
  async run(lines: string): Promise<string> {
    const shell = linesIn("Start it").filter((line) => /^(export|cd) /.test(line));
    const script = this.#local([...shell, ...this.exports, lines].join("\n"));
    const args = ["-ec", script.replaceAll("npx ", "")];
    const { isOk, stdout, output } = await this.#scene.run("sh", args, { env: this.#env });
    assert.ok(isOk, `${lines}\n${output}`);
    return stdout;
  }

  /** Waits until a route answers with this text, and resolves with its content type. */
  async answers(text: string | RegExp, url: string = this.url): Promise<string> {
    let type = "";
    await eventually(`${url} answers ${text}`, async () => {
      const response = await fetch(url).catch(() => undefined);
      const body = (await response?.text().catch(() => undefined)) ?? "";
      type = response?.headers.get("content-type") ?? "";
      return typeof text === "string" ? body === text : text.test(body);
    });
    return type;
  }

  /** The log of pm2 itself. */
  get daemonLog(): string {
    return readFileSync(join(this.#scene.dir, this.#root, "pm2/pm2.log"), "utf8");
  }

  /** What all processes of a program have written to one stream. */
  logs(stream: "out" | "error", program = "server"): string {
    const dir = join(this.#scene.dir, this.#root, "pm2/logs");
    const names = readdirSync(dir).filter((name) => name.startsWith(`${program}-${stream}`));
    return names.map((name) => readFileSync(join(dir, name), "utf8")).join("");
  }

  get #env(): NodeJS.ProcessEnv {
    const { dir } = this.#scene;
    const env = pm2EnvIn(this.#scene);
    const PATH = `${join(dir, "node_modules/.bin")}:${env["PATH"]}`;
    const unset = { PORT: undefined, HOLDFAST_SECRET: undefined };
    return { ...env, ...unset, PATH, PM2_HOME: join(dir, this.#root, "pm2") };
  }

  #local(text: string): string {
    return text
      .replaceAll(/\/(srv|var\/lib|backups)\/app\b/g, `${join(this.#scene.dir, this.#root)}$&`)
      .replaceAll(/10\.0\.0\.(\d):7101/g, (_, id) => `127.0.0.1:${this.#ports.peers[id - 1]}`);
  }
}

export function linesIn(heading: string, page: string = PAGE): readonly string[] {
  return stepsOf(page, heading).flatMap((step) => (step.kind === "lines" ? step.lines : []));
}
