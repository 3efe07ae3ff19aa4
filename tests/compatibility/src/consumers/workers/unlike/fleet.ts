/**
 * Starts and ends the unlike processes of one directory, each as its user and in its namespaces.
 * Containers reuse process IDs, so the journal knows each process by a number that it gets here.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { eventually, Program, TEST_SECRET } from "@holdfast/testkit";
import type { Scene } from "../../scene.ts";
import { Journal } from "../journal.ts";
import { describeTraits, type Traits, type User } from "./traits.ts";

/** The argument of a process. */
export interface Orders {
  readonly id: number;
  /** The port of those that have the option `listen`. */
  readonly port: number;
  readonly traits: Traits;
}

export interface Process extends Orders {
  readonly program: Program;
}

/** By `Traits.release`, folders in which `holdfast` is installed, and which all users can read. */
export type Projects = ReadonlyMap<string | undefined, string>;

/** These users need no entry in `/etc/passwd`. */
const USER_IDS: Readonly<Record<User, number>> = { service: 26_001, stranger: 26_002, root: 0 };
const NAMESPACES = ["--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"];
const BOOT = 'ip link set lo up && echo "$0" >/proc/sys/kernel/hostname && exec "$@"';

export class Fleet {
  readonly journal: Journal;
  /** The working directory of all processes. */
  readonly dir: string;
  /** The service owns this folder, which has the data directory and the backups. */
  readonly volume: string;
  /** Every process that was started, by its number less one. */
  readonly started: Process[] = [];
  readonly #running = new Set<Process>();
  readonly #projects: Projects;
  readonly #port: number;
  readonly #node: string;

  constructor(scene: Scene, projects: Projects, port: number) {
    this.dir = join(scene.dir, "unlike");
    this.volume = join(this.dir, "volume");
    mkdirSync(join(this.volume, "backups"), { recursive: true });
    for (const dir of [this.volume, join(this.volume, "backups")]) {
      chownSync(dir, USER_IDS.service, USER_IDS.service);
    }
    symlinkSync("volume", join(this.dir, "link"));
    this.journal = new Journal(this.dir);
    chmodSync(join(this.dir, "journal"), 0o666);
    for (const project of projects.values()) {
      cpSync(new URL("program.js", import.meta.url), join(project, "unlike.mjs"));
    }
    this.#projects = projects;
    this.#port = port;
    this.#node = nodeForAll(this.dir);
    scene.after(() => Promise.all(this.running.map((one) => this.kill(one))));
  }

  /** The processes that haven't been told to end, oldest first. */
  get running(): readonly Process[] {
    return [...this.#running];
  }

  /** The long-running processes that call `share`. */
  get workers(): readonly Process[] {
    return this.running.filter(({ traits }) => traits.kind === "worker" && !traits.isClient);
  }

  /** The long-running processes that call `connect({ dir })`. */
  get clients(): readonly Process[] {
    return this.running.filter(({ traits }) => traits.kind === "worker" && traits.isClient);
  }

  /** The process that has started the member last, unless it was told to end. */
  get host(): Process | undefined {
    const last = this.journal.notes.findLast(({ kind }) => kind === "hosts");
    return this.running.find(({ id }) => id === last?.pid);
  }

  start(traits: Traits): Process {
    const orders: Orders = { id: this.started.length + 1, port: this.#port, traits };
    const project = this.#projects.get(traits.release) ?? assert.fail("It isn't installed");
    const container = ["unshare", ...NAMESPACES, "sh", "-c", BOOT, `container-${orders.id}`];
    const command = [
      ...(traits.isContainer ? container : []),
      ...asUser(traits.user),
      ...[this.#node, join(project, "unlike.mjs"), JSON.stringify(orders)],
    ];
    this.journal.add({ kind: "started", pid: orders.id, values: [describeTraits(traits)] });
    const env = { ...process.env, HOLDFAST_SECRET: TEST_SECRET };
    // It gets a process group, so that a signal reaches the program inside a container.
    const options = { cwd: this.dir, env, hasChannel: true, detached: true };
    const one = { ...orders, program: new Program(command, options) };
    this.started.push(one);
    this.#running.add(one);
    return one;
  }

  async kill(one: Process): Promise<void> {
    this.#running.delete(one);
    this.journal.noteKill(one.id);
    if (!one.program.hasExited) process.kill(-one.program.pid, "SIGKILL");
    await one.program.exited;
  }

  /** Lets a process close, which must succeed. */
  async stop(one: Process): Promise<void> {
    this.checkAlive();
    this.#running.delete(one);
    if (one.traits.kind === "worker") process.kill(-one.program.pid, "SIGINT");
    else one.program.child.send("close");
    const { code } = await one.program.ended();
    assert.equal(code, 0, `${nameOf(one)} has failed to close:\n${one.program.output}`);
  }

  /** Waits for the end of a process that is meant to fail, and resolves with its output. */
  async refusalOf(one: Process): Promise<string> {
    await eventually(`${nameOf(one)} ends`, () => one.program.output !== "");
    assert.doesNotMatch(one.program.stdout, /^done/, `${nameOf(one)} was let in`);
    this.#running.delete(one);
    return (await one.program.ended()).stderr;
  }

  /** Like `eventually`, but fails as soon as a process has ended by itself. */
  until(what: string, holds: () => boolean, everyMs?: number): Promise<void> {
    const check = (): boolean => {
      this.checkAlive();
      return holds();
    };
    return eventually(what, check, everyMs);
  }

  checkAlive(): void {
    for (const one of this.#running) {
      if (one.program.hasExited) assert.fail(`${nameOf(one)} has ended:\n${one.program.output}`);
    }
  }
}

export function nameOf({ id, traits }: Orders): string {
  return `Process ${id} (${describeTraits(traits)})`;
}

function asUser(user: User): readonly string[] {
  const id = USER_IDS[user];
  return ["setpriv", `--reuid=${id}`, `--regid=${id}`, "--clear-groups"];
}

/** A version manager installs Node in a home directory, which other users can't enter. */
function nodeForAll(dir: string): string {
  const [program = "", ...args] = asUser("service");
  if (spawnSync(program, [...args, process.execPath, "-v"]).status === 0) return process.execPath;
  cpSync(process.execPath, join(dir, "node"));
  return join(dir, "node");
}
