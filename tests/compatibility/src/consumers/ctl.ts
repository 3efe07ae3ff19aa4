/** Runs etcdctl, and notes which of its commands have run. */

import assert from "node:assert/strict";
import type { Ended, Scene } from "./scene.ts";

const env = { PATH: process.env["PATH"], ETCDCTL_API: "3" };

/** A command line is split at its spaces. */
export class Ctl {
  readonly #scene: Scene;
  readonly #flags: readonly string[];
  readonly lines: string[];

  constructor(scene: Scene, flags: readonly string[], lines: string[] = []) {
    this.#scene = scene;
    this.#flags = flags;
    this.lines = lines;
  }

  /** Generous time limits, as the machine may be busy. */
  static at(scene: Scene, addresses: readonly string[], lines?: string[]): Ctl {
    const limits = ["--command-timeout=60s", "--dial-timeout=60s"];
    return new Ctl(scene, [`--endpoints=${addresses.join()}`, ...limits], lines);
  }

  with(...flags: readonly string[]): Ctl {
    return new Ctl(this.#scene, [...this.#flags, ...flags], this.lines);
  }

  run(line: string, input = ""): Promise<Ended> {
    return this.#scene.run("etcdctl", this.#args(line), { env, input });
  }

  /** Resolves with its output. */
  async ok(line: string, expected: RegExp = /(?:)/, input = ""): Promise<string> {
    const { isOk, stdout, output } = await this.run(line, input);
    assert.ok(
      isOk && expected.test(output),
      `etcdctl ${line} should print ${expected}:\n${output}`,
    );
    return stdout;
  }

  async fails(line: string, expected: RegExp): Promise<void> {
    const { isOk, output } = await this.run(line);
    assert.ok(
      !isOk && expected.test(output),
      `etcdctl ${line} should fail, ${expected}:\n${output}`,
    );
  }

  /** For a command that goes on until it is stopped. */
  start(name: string, line: string): void {
    this.#scene.processes.start(name, ["etcdctl", ...this.#args(line)], { env });
  }

  prints(name: string, expected: RegExp): Promise<void> {
    const { processes } = this.#scene;
    return processes.until(`${name} prints ${expected}`, () =>
      expected.test(processes.get(name).output),
    );
  }

  /** Tries until it prints this. */
  until(line: string, expected: RegExp): Promise<void> {
    const holds = async (): Promise<boolean> => expected.test((await this.run(line)).output);
    return this.#scene.processes.until(`etcdctl ${line} prints ${expected}`, holds, 200);
  }

  async revision(): Promise<number> {
    return JSON.parse(await this.ok("get any -w json")).header.revision;
  }

  #args(line: string): string[] {
    this.lines.push(line);
    return [...this.#flags, ...line.split(" ")];
  }
}
