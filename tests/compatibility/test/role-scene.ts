/** Two real processes on one directory, of which the subject has the role that is being tested. */

import assert from "node:assert/strict";
import { cpSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { eventually, freeAddresses, INSTALLED, Program, tmpDir } from "@holdfast/testkit";
import type { Kit } from "./role-program.ts";

/** `open` has a client beside it. `host` is the worker that runs the member, and `worker` isn't. */
export const ROLES = ["open", "host", "worker"] as const;
export type Role = (typeof ROLES)[number];

export class Actor {
  readonly #start: () => Program;
  #program: Program | undefined;
  #requests = 0;

  constructor(start: () => Program) {
    this.#start = start;
  }

  get program(): Program {
    return this.#program ?? assert.fail("The process wasn't started");
  }

  async start(): Promise<this> {
    this.#program = this.#start();
    await this.#program.prints(/ready/);
    return this;
  }

  /** Runs `work` in the process, so it can't use variables around it. Values travel as JSON. */
  run<T, Input = undefined>(
    work: (kit: Kit, input: Input) => T,
    input?: Input,
  ): Promise<Awaited<T>> {
    const [{ child, exited }, id] = [this.program, this.#requests++];
    child.send({ id, source: String(work), input });
    return new Promise((resolve, reject) => {
      void exited.then(() => reject(new Error(`The process has ended: ${this.program.output}`)));
      child.on("message", function onReply(reply: { id: number; value: never; error?: object }) {
        if (reply.id !== id) return;
        child.off("message", onReply);
        if (reply.error === undefined) resolve(reply.value);
        else reject(Object.assign(new Error(`${work} has thrown`), reply.error));
      });
    });
  }

  /** Waits until the process has made exactly these notes, and clears them. */
  async notes(...expected: readonly unknown[]): Promise<void> {
    const read = () => this.run(({ notes }) => notes);
    await eventually(
      JSON.stringify(expected),
      async () => (await read()).length >= expected.length,
    );
    assert.deepEqual(await this.run(({ notes }) => notes.splice(0)), expected);
  }

  /** Waits until `look` returns `expected` in the process. */
  sees(look: (kit: Kit) => unknown, expected: unknown): Promise<void> {
    return eventually(`${look}`, async () => isDeepStrictEqual(await this.run(look), expected));
  }
}

export interface Cast {
  readonly role: Role;
  readonly subject: Actor;
  readonly other: Actor;
}

export async function castFor(t: TestContext, role: Role): Promise<Cast> {
  const cwd = tmpDir(t);
  symlinkSync(join(INSTALLED, "node_modules"), join(cwd, "node_modules"));
  cpSync(new URL("role-program.js", import.meta.url), join(cwd, "program.mjs"));
  const [address = ""] = await freeAddresses(1);
  const start = (call: string): Promise<Actor> => {
    const command = [process.execPath, "program.mjs", call, "data", address];
    return new Actor(() => new Program(command, { t, cwd, hasChannel: true })).start();
  };
  const first = await start(role === "open" ? "open" : "share");
  const second = await start(role === "open" ? "connect" : "share");
  if (role !== "open") {
    const hostOf = ({ cluster }: Kit) => Object(cluster.status()).host?.pid;
    await second.sees(hostOf, first.program.pid);
  }
  const [subject, other] = role === "worker" ? [second, first] : [first, second];
  return { role, subject, other };
}
