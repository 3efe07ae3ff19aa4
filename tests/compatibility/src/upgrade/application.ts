/** Upgrades the members of an application, while a client of each release is connected. */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { printLine } from "@holdfast/cli";
import { freeMembers } from "@holdfast/testkit";
import type { SnapshotPolicyOptions } from "holdfast";
import { stage } from "../checkout.ts";
import {
  checkExpiry,
  checkJobs,
  checkLock,
  checkMap,
  checkSchedules,
  checkWatches,
  checkWrites,
  only,
} from "./checks.ts";
import type { Contents, Message, Record, Release, Request } from "./program/records.ts";
import { roll, type Site, type Subject } from "./steps.ts";

const PROGRAM = new URL("program/", import.meta.url);
/** What each process must do between two steps. */
const WORK = { acknowledged: 60, held: 2, "job-skipped": 2, "map-set": 2, watched: 2 };

/** Resolves with what is wrong. */
export async function upgradeApplication(
  site: Site,
  snapshot: SnapshotPolicyOptions,
): Promise<readonly string[]> {
  const application = new Application(site, await freeMembers(3), snapshot);
  await roll(application, site.processes);
  return [...(await application.throwInCommands()), ...(await application.finish())];
}

export class Application implements Subject {
  readonly goesBack = true;
  readonly #site: Site;
  readonly #members: { readonly [id: number]: string };
  readonly #snapshot: SnapshotPolicyOptions;
  /** The processes make only a few calls each second. */
  readonly #isLight: boolean;
  /** If set, all processes are workers that share this directory. */
  readonly #sharedDir: string | undefined;
  readonly #records: Record[] = [];
  /** The unread answers of each process. */
  readonly #answers = new Map<string, unknown[]>();

  constructor(
    site: Site,
    members: { [id: number]: string },
    snapshot: SnapshotPolicyOptions,
    {
      isLight = false,
      sharedDir,
    }: { readonly isLight?: boolean; readonly sharedDir?: string } = {},
  ) {
    this.#isLight = isLight;
    this.#sharedDir = sharedDir;
    this.#site = site;
    this.#members = members;
    this.#snapshot = snapshot;
    for (const release of ["old", "new"] as const) {
      stage(PROGRAM, site.checkouts[release], join(site.dir, release));
      // A directory that a new worker has founded is never one of the old release.
      if (release === "old" || sharedDir === undefined) this.join(`${release}-client`, release);
    }
  }

  /** Starts a client, or a worker if there is a shared directory. */
  join(name: string, release: Release): void {
    const [sharedDir, snapshot] = [this.#sharedDir, this.#snapshot];
    this.#launch(name, release, { members: Object.values(this.#members), sharedDir, snapshot });
  }

  start(id: number, release: Release, version = 1): void {
    const name = `member-${id}`;
    const dir = join(this.#site.dir, name);
    this.#launch(name, release, {
      id,
      dir,
      version,
      members: this.#members,
      snapshot: this.#snapshot,
    });
  }

  async progress(): Promise<void> {
    const { processes } = this.#site;
    const from = this.#records.length;
    for (const name of processes.names) {
      for (const [kind, count] of Object.entries(
        this.#isLight ? { ...WORK, acknowledged: 6 } : WORK,
      )) {
        const isWanted = (record: Record): boolean => record.by === name && record.kind === kind;
        const isDone = (): boolean => this.#records.slice(from).filter(isWanted).length >= count;
        await processes.until(`${name} reports "${kind}" ${count} times`, isDone);
      }
      await processes.until(`${name} is well`, async () => !(await this.ask(name, "trouble")));
    }
    const runs = (): number => only(this.#records.slice(from), "ran").length;
    await processes.until("the schedules run", () => runs() >= 4);
  }

  async lead(id: number): Promise<void> {
    const leads = async (): Promise<boolean> => (await this.ask(`member-${id}`, "lead")) === "done";
    await this.#site.processes.until(`member ${id} leads`, leads);
  }

  async throwInCommands(): Promise<readonly string[]> {
    const faults: string[] = [];
    for (const name of ["old-client", "new-client", "member-1"]) {
      const outcome = String(await this.ask(name, "throw"));
      printLine(`  a command throws, and ${name} sees ${outcome}`);
      if (!outcome.includes("A bug in a command")) faults.push(`${name} got ${outcome}`);
    }
    await this.progress();
    return faults;
  }

  async finish(): Promise<readonly string[]> {
    const { processes } = this.#site;
    const askAll = (request: Request): Promise<unknown[]> =>
      Promise.all(processes.names.map((name) => this.ask(name, request)));
    await this.#passSchedules();
    await askAll("rest");
    let contents: Contents = { writes: [], map: [] };
    // The copies of a map may be a moment late.
    await processes.until("all processes have the same state and map", async () => {
      const all = await askAll("contents");
      contents = all[0] as Contents;
      return all.every((one) => isDeepStrictEqual(one, contents));
    });
    const records = this.#records;
    const [writes, holds, jobs, runs] = (["acknowledged", "held", "job-done", "ran"] as const).map(
      (kind) => only(records, kind).length,
    );
    printLine(
      `  ${writes} commands, ${holds} holders of the lock, ${jobs} jobs, ${runs} scheduled runs`,
    );
    printLine(
      `  ${only(records, "watched").length} answers of watches, ${only(records, "expired").length} expired keys`,
    );
    return [
      ...checkWrites(records, contents.writes),
      ...checkLock(records),
      ...checkJobs(records),
      ...checkSchedules(records),
      ...checkExpiry(records),
      ...checkWatches(records),
      ...checkMap(records, contents.map),
      ...only(records, "differs").map(({ by, text }) => `${by} reports: ${text}`),
    ];
  }

  /** The last old process restarts, so that each release gets a failed run to retry. */
  async #passSchedules(): Promise<void> {
    const { processes } = this.#site;
    const retries = (release: Release): Promise<unknown> => {
      const from = this.#records.length;
      return processes.until(`the ${release} release retries a run`, () =>
        only(this.#records.slice(from), "ran").some(
          (run) => run.schedule === "flaky" && run.release === release,
        ),
      );
    };
    await processes.stop("old-client", "SIGTERM");
    await retries("new");
    this.join("old-client", "old");
    await retries("old");
  }

  #launch(name: string, release: Release, options: object): void {
    const { dir, processes } = this.#site;
    const answers: unknown[] = [];
    this.#answers.set(name, answers);
    const command = [
      process.execPath,
      join(dir, release, "user.js"),
      name,
      JSON.stringify({ ...options, release, isLight: this.#isLight }),
    ];
    processes.start(name, command, { hasChannel: true }).child.on("message", (message: Message) => {
      if (message.kind === "answer") answers.push(message.value);
      else this.#records.push({ ...message, by: name, release });
    });
  }

  async ask(name: string, request: Request): Promise<unknown> {
    const { processes } = this.#site;
    const answers = this.#answers.get(name) ?? [];
    processes.get(name).child.send(request);
    await processes.until(`${name} answers "${request}"`, () => answers.length > 0);
    return answers.shift();
  }
}
