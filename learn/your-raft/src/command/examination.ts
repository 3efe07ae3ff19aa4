/** What the command does with a compiled solution: search or replay, shorten, and report. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import path from "node:path";
import type { Program } from "../go/build.ts";
import { NoVerdict } from "../no-verdict.ts";
import { pictureFile } from "../picture/picture-file.ts";
import { printable } from "../story/printable.ts";
import { printsText, storyText } from "../story/story.ts";
import type { Plan } from "../world/plan.ts";
import type { Watched } from "./jobs.ts";
import type { Options } from "./options.ts";
import { planFor, type Replay, replayText, unusedName } from "./replay-file.ts";
import { Runner } from "./runner.ts";
import { type Search, search, type Tally } from "./search.ts";
import { counted, progress, quoted, say } from "./terminal.ts";

const NEARBY_RUNS = 200;
/** A scenario takes much longer to play than a shortened run. */
const NEARBY_SCENARIOS = 20;
const SHRINK_MS_MAX = 60_000;

/** The exit codes. */
export const EXIT = { passed: 0, failed: 1, none: 2 } as const;

/** Its methods resolve with the exit code. After the interrupt, they report what they have. */
export class Examination {
  readonly #program: Program;
  readonly #options: Options;
  readonly #interrupt: AbortSignal;
  readonly #runners: [Runner, ...Runner[]];

  constructor(program: Program, options: Options, interrupt: AbortSignal) {
    this.#program = program;
    this.#options = options;
    this.#interrupt = interrupt;
    this.#runners = [new Runner(program)];
    while (this.#runners.length < availableParallelism()) this.#runners.push(new Runner(program));
  }

  async explore(): Promise<number> {
    const { runs, seed, part } = this.#options;
    await this.#runners[0].run("probe", [], { signal: this.#interrupt });
    const tally = await this.#search(runs, (runner, number, signal) =>
      runner.run("explore", [seed + number, part], { signal }),
    );
    if (tally.failing === undefined) return this.#sayNoFailure(tally, "run");
    say(`Run ${tally.runs.toLocaleString("en-US")} of ${runs.toLocaleString("en-US")} fails.`);
    return await this.#report(tally.failing, `your-raft-${seed - 1 + tally.runs}`);
  }

  async replay(saved: Replay, file: string): Promise<number> {
    const { goVersion, placeNames } = this.#program;
    if (saved.goVersion !== goVersion) {
      say(`The run was saved with Go ${printable(saved.goVersion)}, so it may go differently now.`);
    }
    const [plan, name] = [planFor(saved, placeNames), path.parse(file).name];
    const watched = await this.#watch(plan);
    say(printsText(watched.run));
    if (watched.run.verdict === "failed") {
      say("The saved run fails.");
      await tell(watched, name);
      return EXIT.failed;
    }
    const { sample } = watched.run;
    const runs = plan.scenario === undefined ? NEARBY_RUNS : NEARBY_SCENARIOS;
    const result = watched.run.verdict === "passed" ? "passes" : "has no verdict";
    say(
      sample
        ? `The saved run stalls, but only ${sample.stalls} of ${sample.seeds} seeds do. That can be bad luck, so nearby runs follow.`
        : `The saved run ${result} now. An edit can merely shift the timing, so nearby runs follow.`,
    );
    const tally = await this.#search(runs, (runner, number, signal) =>
      runner.run("nearby", [plan, number + 1], { signal }),
    );
    if (tally.failing === undefined) return this.#sayNoFailure(tally, "nearby run");
    say(`Nearby run ${tally.runs} of ${runs} fails.`);
    return await this.#report(tally.failing, `${name}-${tally.runs}`);
  }

  async close(): Promise<void> {
    await Promise.all(this.#runners.map((runner) => runner.stop()));
  }

  #search(runsMax: number, job: Search<Runner>["job"]): Promise<Tally> {
    const onProgress = ({ runs }: Tally): void =>
      progress(
        `Tried ${runs.toLocaleString("en-US")} of ${counted(runsMax, "run")}. Ctrl-C gives the result so far.`,
      );
    return search({ workers: this.#runners, runsMax, job, onProgress }, this.#interrupt);
  }

  #sayNoFailure({ runs, undecided }: Tally, noun: string): number {
    const isStopped = this.#interrupt.aborted;
    if (undecided > 0) {
      say(
        `No verdict in ${counted(undecided, noun)}, because of too many steps or too much output. Look for RPCs that are sent without a pause, or for very short sleeps.`,
      );
    }
    if (undecided > runs / 2) return EXIT.none;
    say(`${isStopped ? "Stopped. " : ""}No failure in ${counted(runs - undecided, noun)}.`);
    say(
      "That is not a proof, and data races don't show here. Also run the course's tests with -race.",
    );
    return isStopped ? EXIT.none : EXIT.passed;
  }

  async #report(failing: Plan, stem: string): Promise<number> {
    const plan = await this.#shorten(failing);
    const text = replayText(plan, this.#program.goVersion, this.#program.placeNames);
    const name = unusedName(stem, text);
    await tell(await this.#watch(plan), name);
    save(`${name}.json`, text);
    const args = [this.#options.folder, "--replay", `${name}.json`].map(quoted).join(" ");
    say(`Again, with your own prints: npm run your-raft -- ${args}`);
    return EXIT.failed;
  }

  async #shorten(failing: Plan): Promise<Plan> {
    let best = failing;
    const onResult = (plan: Plan): void => {
      best = plan;
      progress(
        `Shortening${plan.scenario ? "" : `: ${counted(plan.moves.length, "move")}`}. Ctrl-C gives the result so far.`,
      );
    };
    const limit = new AbortController();
    const timer = setTimeout(() => limit.abort(), SHRINK_MS_MAX);
    const signal = AbortSignal.any([this.#interrupt, limit.signal]);
    try {
      await this.#runners[0].run("shrink", [failing], { signal, onResult });
    } catch (error) {
      // If a candidate exceeds a limit, the best run so far is still worth a report.
      if (!(error instanceof NoVerdict)) throw error;
    } finally {
      clearTimeout(timer);
    }
    const [before, after] = [failing.moves.length, best.moves.length];
    if (after < before) say(`Shortened from ${counted(before, "move")} to ${after}.`);
    return best;
  }

  async #watch(plan: Plan): Promise<Watched> {
    progress("Recording the run.");
    const [watched] = await this.#runners[0].run("watch", [plan]);
    assert(watched !== undefined, "examination: no watched run");
    if (watched.ignored.length > 0) {
      say(
        `Ignored ${printable(watched.ignored.join(", "))} from your environment, because the run would not repeat otherwise. Set the value in your code instead.`,
      );
    }
    return watched;
  }
}

async function tell({ run, story }: Watched, name: string): Promise<void> {
  assert(story !== undefined, "examination: a failing plan has passed");
  say(`\n${storyText(story).trimEnd()}\n`);
  save(`${name}.html`, await pictureFile(run, story));
  say(`Picture: ${path.resolve(`${name}.html`)}`);
}

function save(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new NoVerdict(
      `${path.resolve(file)} can't be written (${code}). Run the command in another folder`,
      { cause: error },
    );
  }
}
