/**
 * A real member, worker and client of 0.10 are refused, and change nothing. So are a worker and a
 * client of the working tree at a member of 0.10. The new process names the remedy.
 */

import { once } from "node:events";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { printLine } from "@holdfast/cli";
import { eventually, freeMembers, Program, WAIT_MAX_MS } from "@holdfast/testkit";
import { buildRelease, stage } from "../checkout.ts";
import { hasNewestFormat } from "./format-switch.ts";
import type { CallerRequest } from "./program/caller.ts";
import { IDS, type Site } from "./steps.ts";

const REFUSED_RELEASE = "0.10";
/** The time limit of a write that must fail. */
const REFUSAL_MS = 5000;
const DONE = ["done", "done"];
/** Of the output of a refused process, this many different lines are shown. */
const LINES_SHOWN = 8;

type Build = typeof REFUSED_RELEASE | "new";

/** Resolves with what is wrong. */
export async function refuseOldProcesses(site: Site): Promise<readonly string[]> {
  const checkouts = {
    [REFUSED_RELEASE]: await buildRelease(REFUSED_RELEASE),
    new: site.checkouts.new,
  };
  for (const [build, checkout] of Object.entries(checkouts))
    stage(new URL("program/", import.meta.url), checkout, join(site.dir, build));
  const faults: string[] = [];
  for (const scenario of [refuseMemberAndClient, refuseWorker, refuseOldHosts]) {
    const callers = new Callers(site.dir, faults);
    await scenario(callers, site.dir).finally(() => callers.killAll());
  }
  return faults;
}

/** An operator skips a release, and leaves one member behind. The remedy then brings it back. */
async function refuseMemberAndClient(callers: Callers, dir: string): Promise<void> {
  const members = await freeMembers(3);
  const dirOf = (id: number): string => join(dir, `member-${id}`);
  const start = (id: number, build: Build): Program =>
    callers.start(build, "open", { id, members, dir: dirOf(id) }, "none");
  const [first, second, third] = [start(1, "0.10"), start(2, "0.10"), start(3, "0.10")];
  for (const member of [first, second, third]) await callers.write(member, "under 0.10");
  await Promise.all([first.kill(), second.kill()]);
  const upgraded = [start(1, "new"), start(2, "new")];
  for (const member of upgraded) await callers.write(member, "without member 3");

  await callers.expectRefusal("a member of 0.10 beside two new ones", third, upgraded, upgraded);
  await third.kill();
  const from = upgraded.map(({ output }) => output.length);
  const client = callers.start("0.10", "connect", { members: [members[1], members[2]] }, "none");
  await callers.expectRefusal("a client of 0.10", client, upgraded, upgraded, from);

  printLine("  member 3 is upgraded, and joins again");
  const rejoined = start(3, "new");
  await callers.write(rejoined, "with member 3");
  await callers.checkNames("After the upgrade of member 3", rejoined);
  await eventually("the newest format begins", () => IDS.map(dirOf).every(hasNewestFormat));
}

async function refuseWorker(callers: Callers, dir: string): Promise<void> {
  const options = { dir: join(dir, "shared") };
  const host = callers.start("new", "share", options);
  await callers.write(host, "alone");
  const worker = callers.start("0.10", "share", options);
  await callers.expectRefusal("a worker of 0.10", worker, [host], [host]);
}

/** These directories stay those of 0.10, so they are kept apart from the upgraded ones. */
async function refuseOldHosts(callers: Callers, dir: string): Promise<void> {
  const members = await freeMembers(1);
  const shared = { dir: join(dir, REFUSED_RELEASE, "shared") };
  const host = callers.start("0.10", "share", { ...shared, id: 1, members });
  await callers.write(host, "alone");
  const worker = callers.start("new", "share", { ...shared, id: 1, members }, "none");
  await callers.expectRefusal("a new worker at a member of 0.10", worker, [host], [worker]);
  const client = callers.start("new", "connect", { members: Object.values(members) }, "none");
  await callers.expectRefusal("a new client at a member of 0.10", client, [host], [client]);
  await Promise.all([host.kill(), worker.kill(), client.kill()]);

  const plain = { dir: join(dir, REFUSED_RELEASE, "without-address") };
  const plainHost = callers.start("0.10", "share", plain);
  for (const name of callers.names) await callers.write(plainHost, name);
  const second = callers.start("new", "share", plain);
  const what = "a new worker at a member of 0.10 without an address";
  await callers.expectRefusal(what, second, [plainHost], [second]);
}

/** The processes of one scenario. Unlike those of a `ProgramGroup`, they may end by themselves. */
class Callers {
  /** The names that were written on purpose. */
  readonly names: Set<string> = new Set();
  readonly #dir: string;
  readonly #faults: string[];
  readonly #programs: Program[] = [];

  constructor(dir: string, faults: string[]) {
    this.#dir = dir;
    this.#faults = faults;
  }

  /** `secret` is the value of `HOLDFAST_SECRET`. Default: the variable is not set. */
  start(
    build: Build,
    way: "open" | "share" | "connect",
    options: object,
    secret?: string,
  ): Program {
    const file = join(this.#dir, build, "caller.js");
    const env = { ...process.env, HOLDFAST_SECRET: secret };
    const command = [process.execPath, file, way, JSON.stringify(options)];
    const program = new Program(command, { env, hasChannel: true });
    this.#programs.push(program);
    return program;
  }

  /** Makes a write that must succeed. */
  async write(program: Program, name: string): Promise<void> {
    const outcomes = await ask(program, { kind: "write", name, timeoutMs: WAIT_MAX_MS });
    if (!isDeepStrictEqual(outcomes, DONE))
      throw new Error(`The write "${name}" has failed: ${outcomes}\n${program.output}`);
    this.names.add(name);
  }

  /** The cluster must have each name that was written on purpose, and no other. */
  async checkNames(when: string, program: Program): Promise<void> {
    const found = await ask(program, { kind: "read", timeoutMs: WAIT_MAX_MS });
    if (!isDeepStrictEqual(found, [...this.names, ...this.names].sort()))
      this.#faults.push(`${when}, the cluster has these writes: ${found.join(", ")}`);
  }

  /**
   * The writes of `refused` must fail, while those of `serving` succeed. One of `advisers` must
   * name the remedy, in its output from the offset in `from` on or in the error of a write.
   */
  async expectRefusal(
    what: string,
    refused: Program,
    serving: readonly Program[],
    advisers: readonly Program[],
    from: readonly number[] = [],
  ): Promise<void> {
    printLine(`  ${what}`);
    const outcomes = await ask(refused, { kind: "write", name: "refused", timeoutMs: REFUSAL_MS });
    if (outcomes.includes("done")) this.#faults.push(`A write of ${what} has succeeded`);
    for (const program of serving) await this.write(program, `beside ${what}`);
    const findRemedies = (): readonly string[] =>
      advisers
        .flatMap(({ output }, at) => output.slice(from[at]).split("\n"))
        .concat(advisers.includes(refused) ? outcomes : [])
        .filter((line) => /0\.10 or earlier/.test(line) && /upgrade/i.test(line));
    await eventually("the remedy is named", () => findRemedies().length > 0).catch(() => {
      const logs = advisers.map(({ output }) => output).join("");
      this.#faults.push(`No sentence names the remedy for ${what}:\n${logs}`);
    });
    for (const program of serving) await this.checkNames(`Beside ${what}`, program);
    show("its writes", outcomes);
    show("its output", refused.output.trim().split("\n").slice(1));
    show("the remedy", findRemedies());
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.kill()));
  }
}

async function ask(program: Program, request: CallerRequest): Promise<readonly string[]> {
  await program.prints(/^started/m);
  const ended = program.exited.then(({ code }) => [[`The process has ended with code ${code}`]]);
  program.child.send(request, () => {});
  const [answer] = await Promise.race([once(program.child, "message"), ended]);
  return answer;
}

/** Prints the last different lines, each with the number of its repetitions. */
function show(label: string, lines: readonly string[]): void {
  for (const line of [...new Set(lines)].slice(-LINES_SHOWN)) {
    const count = lines.filter((other) => other === line).length;
    printLine(`    ${label}: ${line}${count > 1 ? ` (${count} times)` : ""}`);
  }
}
