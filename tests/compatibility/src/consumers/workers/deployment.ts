/** Takes the workers of one directory through a start, kills, reloads, scaling and a stop. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { printLine } from "@holdfast/cli";
import { userOf } from "@holdfast/node";
import { eventually, isAlive, sleep } from "@holdfast/testkit";
import { save } from "../project.ts";
import type { Scene } from "../scene.ts";
import { Journal, type Release } from "./journal.ts";
import type { Manager } from "./managers.ts";
import { savedWrites } from "./saved-writes.ts";

interface Plan extends Pick<Release, "patienceMs"> {
  readonly kills: number;
  readonly manage: (journal: Journal) => Manager;
}

const SEED = 1;
const WORKERS = 4;

export class Deployment {
  readonly #scene: Scene;
  readonly #plan: Plan;
  readonly #journal: Journal;
  readonly #manager: Manager;

  /** `holdfast` is installed in the scene. */
  constructor(scene: Scene, plan: Plan) {
    for (const old of ["data", "journal"])
      rmSync(join(scene.dir, old), { recursive: true, force: true });
    cpSync(new URL("program.js", import.meta.url), join(scene.dir, "worker.mjs"));
    this.#scene = scene;
    this.#plan = plan;
    this.#journal = new Journal(scene.dir);
    this.#manager = plan.manage(this.#journal);
  }

  async run(): Promise<void> {
    const scale = (what: string, count: number): Promise<void> =>
      this.#step(what, count, () => this.#manager.scale(count));
    this.#release(1);
    await scale("eight workers start at once", 8);
    await scale("four of them stop", WORKERS);
    await this.#step(`${this.#plan.kills} kills with seed ${SEED}`, WORKERS, () => this.#kill());
    await this.#step("a reload moves the member once", WORKERS, () => this.#reload(1));
    await this.#step("so does one with a new version", WORKERS, () => this.#reload(2));
    await scale("one worker is left", 1);
    await scale("three join it", WORKERS);
    await this.#step("a stop saves all writes", 0, () => this.#stop());
  }

  async #step(what: string, count: number, work: () => Promise<void>): Promise<void> {
    const journal = this.#journal;
    const from = journal.notes.length;
    await this.#scene.check(`${this.#manager.name}: ${what}`, async () => {
      await work();
      await this.#untilAllWrite(count);
      journal.check();
      const warnings = journal.of("warned", from).map(({ values }) => values[1]);
      // On an overloaded machine, a host can be silent for so long that a warning is right.
      const isPatient = this.#plan.patienceMs !== undefined;
      const unwanted = isPatient ? /ECONNREFUSED|client: has no/ : /client: (can't|has no)/;
      assert.doesNotMatch(warnings.join("\n"), unwanted);
    });
    const longest = (kind: "acknowledged" | "closed"): number =>
      journal
        .of(kind, from)
        .reduce((ms, { values }) => Math.max(ms, Math.round(Number(values.at(-1)))), 0);
    const counts = (["acknowledged", "entered", "ran", "warned"] as const).map(
      (kind) => `${journal.of(kind, from).length} ${kind}`,
    );
    printLine(
      `      ${counts.join(", ")}; longest write ${longest("acknowledged")} ms, close ${longest("closed")} ms`,
    );
  }

  #untilAllWrite(count: number): Promise<void> {
    const from = this.#journal.notes.length;
    return eventually(`${count} workers write`, () => {
      const [{ workers }, writers] = [this.#journal, this.#journal.pidsOf("acknowledged", from)];
      return workers.length === count && workers.every((pid) => writers.includes(pid));
    });
  }

  #release(version: Release["version"]): void {
    const release: Release = { version, patienceMs: this.#plan.patienceMs };
    save(this.#scene, "release.json", JSON.stringify(release));
  }

  /** Of four kills, two hit the host, one its successor as it starts, and one any worker. */
  async #kill(): Promise<void> {
    let victim = 0;
    for (let nth = 0; nth < this.#plan.kills; nth++) {
      const random = createHash("sha256").update(`${SEED} ${nth}`).digest();
      const isTakeover = nth % 4 === 1;
      if (!isTakeover) await this.#untilAllWrite(WORKERS);
      const anyWorker = this.#journal.workers[random.readUInt8(0) % WORKERS];
      victim = nth % 4 === 2 ? Number(anyWorker) : await this.#hostAfter(victim);
      await sleep(random.readUInt32LE(1) % (isTakeover ? 100 : 500));
      this.#journal.kill(victim);
    }
  }

  async #hostAfter(killed: number): Promise<number> {
    let pid = 0;
    const hasHost = async (): Promise<boolean> => {
      pid = Number(/\d+/.exec((await userOf(join(this.#scene.dir, "data"))) ?? ""));
      return pid !== 0 && pid !== killed;
    };
    await eventually("a worker has the directory", hasHost, 2);
    return pid;
  }

  async #reload(version: Release["version"]): Promise<void> {
    const journal = this.#journal;
    const [{ workers }, { length: hosts }] = [journal, journal.pidsOf("applied")];
    this.#release(version);
    await this.#manager.reload();
    await this.#untilClosed(workers);
    await this.#untilAllWrite(WORKERS);
    // On an overloaded machine, the newest worker may miss its turn.
    if (this.#plan.patienceMs === undefined)
      assert.equal(journal.pidsOf("applied").length, hosts + 1);
  }

  async #stop(): Promise<void> {
    const [{ workers }, now] = [this.#journal, Date.now()];
    const lastDue = (): number => Number(this.#journal.of("ran").at(-1)?.values[0]);
    await eventually("the schedule is up to date", () => lastDue() >= now);
    await this.#manager.scale(0);
    await this.#untilClosed(workers);
    this.#journal.checkWrites(await savedWrites(join(this.#scene.dir, "data")));
  }

  async #untilClosed(workers: readonly number[]): Promise<void> {
    await eventually("the workers have ended", () => !workers.some(isAlive));
    const closed = this.#journal.pidsOf("closed");
    assert.ok(
      workers.every((pid) => closed.includes(pid)),
      "A worker was killed as it closed",
    );
  }
}
