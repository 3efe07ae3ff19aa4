/** Runs `holdfast cluster`, as `npm start` does. */

import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { CLI } from "@holdfast/testkit";

export class LocalCluster {
  readonly #program: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #dir: string;
  /** Address of the live page. */
  readonly url: string;

  private constructor(program: ChildProcess, url: string, dir: string) {
    this.#program = program;
    this.#ended = once(program, "close");
    this.url = url;
    this.#dir = dir;
  }

  /** Starts three servers. Tries other ports until all that it needs are free. */
  static async start(): Promise<LocalCluster> {
    const dir = mkdtempSync(join(tmpdir(), "holdfast-web-"));
    for (;;) {
      // Systems give higher ports to clients.
      const port = randomInt(11_000, 32_000);
      const args = [CLI, "cluster", "--write-test", `--port=${port}`, `--dir=${dir}`];
      const program = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe"] });
      const output = await firstOutput(program);
      const url = /open (http:\S+) in a browser/.exec(output)?.[1];
      if (url !== undefined) return new LocalCluster(program, url, dir);
      program.kill("SIGKILL");
      if (!output.includes("already in use")) throw new Error(output);
    }
  }

  /** Stops all servers like Ctrl-C, and deletes their data. Returns exit code and signal. */
  async stop(): Promise<unknown> {
    this.#program.kill("SIGINT");
    const end = await this.#ended;
    rmSync(this.#dir, { recursive: true, force: true });
    return end;
  }
}

async function firstOutput({ stdout, stderr }: ChildProcess): Promise<string> {
  const first = Promise.race([stdout, stderr].map((stream) => stream && once(stream, "data")));
  return String(await first);
}
