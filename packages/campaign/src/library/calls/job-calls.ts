/** Jobs that several processes want to run once. */

import type { Lease } from "@holdfast/cluster";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { optionsOf, work } from "./lease-calls.ts";

/** There are new jobs this often. */
const EPOCH_MS = 3000;

interface Job {
  starts: number;
  /** The last start that has come to its end; 0 if none has. */
  finished: number;
  /** A caller has learned that it is done. */
  isDone: boolean;
}

class TaskFailed extends Error {}

export class JobCalls {
  readonly #scene: Scene;
  readonly #jobs = new Map<string, Job>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  async call(program: Program): Promise<void> {
    const scene = this.#scene;
    const { judge, calls, holders, calm } = scene;
    const epoch = Math.max(0, Math.floor(scene.now / EPOCH_MS) - program.dice.between(0, 2));
    const name = scene.nameFor("jobs", program) + (epoch === 0 ? "" : `/${epoch}`);
    const job = this.#jobs.get(name) ?? { starts: 0, finished: 0, isDone: false };
    this.#jobs.set(name, job);
    const options = optionsOf(scene, program);
    const { signal } = options;
    const claim = {
      program,
      name,
      check: "once: one process at a time",
      given: signal,
      isTask: true,
    } as const;
    const expect = (isKept: boolean, what: string): void =>
      judge.expect("once: to the end once", isKept, program, () => `${name} ${what}`);
    const beganAt = scene.now;
    let start = 0;
    const task = async (lease: Lease): Promise<void> => {
      expect(!job.isDone, "starts although it is done");
      start = ++job.starts;
      if (start > 1) judge.situations.add("a job is started again");
      await work(scene, claim, lease);
      if (program.dice.chance(15)) throw new TaskFailed();
      job.finished = start;
    };
    const fails = ["not-done", "lease-ended", "threw"] as const;
    const isExcused = (): boolean => scene.faults.has("evict");
    const spec = {
      text: `once ${name}`,
      fails,
      timeoutMs: Number.POSITIVE_INFINITY,
      signal,
      isExcused,
    };
    const ending = await holders.claiming(claim, () =>
      calls.make(program, spec, () => program.cluster.once(name, task, options)),
    );
    if (ending.kind === "threw") expect(ending.error instanceof TaskFailed, `${ending.error}`);
    else if (ending.kind === "not-done") expect(start === 0, "has run, but is NotDone");
    else if (ending.kind !== "ok") {
      expect(
        isExcused() || !calm.isSince(program, beganAt),
        "has run to its end, and isn't marked",
      );
    } else if (ending.value) expect(start === job.starts, "counts as done here, but ran again");
    else expect(start === 0 && job.finished > 0, "counts as done elsewhere");
    job.isDone ||= ending.kind === "ok";
  }
}
