/** Whole runs with state machines that throw (fault:machine-throws). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MachineError, type Position } from "@holdfast/replica";
import type { Plan } from "@holdfast/sim";
import { drawPlan } from "@holdfast/sim";
import type { TraceEvent } from "@holdfast/trace";
import { hostPump } from "@holdfast/virtual";
import type { Application } from "../src/application.ts";
import { KeyValueMachine, type Result } from "../src/key-value/machine.ts";
import { KEY_VALUE } from "../src/key-value/workload.ts";
import { runApplication } from "../src/run.ts";

/** No replica can apply the command at this index until it runs a better release. */
const BAD_INDEX = 25;

/** Throws from that index on, as long as `isFixed` returns false. */
class FailingMachine extends KeyValueMachine {
  readonly #isFixed: () => boolean;
  readonly #tried: () => void;

  constructor(isFixed: () => boolean, tried: () => void) {
    super();
    this.#isFixed = isFixed;
    this.#tried = tried;
  }

  override apply(bytes: Uint8Array, at: Position): Result {
    if (at.index >= BAD_INDEX && !this.#isFixed()) {
      this.#tried();
      throw new RangeError("bad command");
    }
    return super.apply(bytes, at);
  }
}

interface Failing {
  readonly application: Application;
  /** Number of failed attempts, by node. */
  readonly tries: number[];
}

/** The better release comes with the healing. */
function failing(isExpected: boolean): Failing {
  const tries: number[] = [];
  const application: Application = {
    machine: (node, { plan, scheduler }) =>
      new FailingMachine(
        () => scheduler.now >= plan.safetyMs,
        () => {
          tries[node] = (tries[node] ?? 0) + 1;
        },
      ),
    workload: KEY_VALUE.workload,
    ...(isExpected ? { isExpectedError: (error) => error instanceof MachineError } : {}),
  };
  return { application, tries };
}

function quiet(seed: number): Plan {
  const load = { clients: 4, thinkMs: 50, readIndex: 0 };
  const plan = drawPlan(seed, { nodes: 3, faults: "none", recipe: "none", safetyMs: 8000, load });
  // Otherwise two may stop before the third hears of the commit, and it never gets that far.
  const prompt = { commitIndexDelayMs: 0, coalesceMs: 0, windowMessages: 64, windowBytes: 1 << 20 };
  return { ...plan, knobs: { ...plan.knobs, ...prompt }, supervisorMs: 700 };
}

test("G12 a command that throws stops each replica at every start, until a better release applies it", async () => {
  for (let seed = 201; seed < 207; seed++) {
    const { application, tries } = failing(true);
    const events: TraceEvent[] = [];
    const trace = (event: TraceEvent): void => void events.push(event);
    const { failure, figures } = await runApplication(quiet(seed), application, {
      pump: hostPump,
      trace,
    });

    // All answers are consistent with the log, and every node has applied it in the end.
    assert.equal(failure, undefined, `seed ${seed}: ${failure?.message}`);
    assert.ok(figures.recovery !== undefined && figures.committed > BAD_INDEX);
    const stops = events.filter((event) => event.kind === "failed");
    for (const node of [1, 2, 3]) {
      const own = stops.filter((event) => event.node === node);
      assert.ok(
        own.length > 0 && own.length === tries[node],
        `seed ${seed}: node ${node}: ${own.length} of ${tries[node]}`,
      );
    }
    const places = new Set<number>();
    for (const { code, message } of stops) {
      assert.equal(code, "MACHINE_FAILED");
      const [, index] = /applying a command \(index (\d+)\): bad command\. /.exec(message) ?? [];
      places.add(Number(index));
    }
    // All stopped at the first command from that index on, and none skipped it.
    assert.equal(places.size, 1, [...places].join());
    const before = events.filter(({ kind, at }) => kind === "applied" && at < 8000);
    const [place = 0] = places;
    for (const event of before) {
      if (event.kind === "applied") assert.ok(event.index < place, `seed ${seed}: ${event.index}`);
    }
  }
});

test("G12 a machine that throws unexpectedly fails the run with the index and the error", async () => {
  const { application } = failing(false);
  const { failure } = await runApplication(quiet(211), application, { pump: hostPump });
  assert.equal(failure?.check, "server: stopped itself");
  assert.match(
    failure?.message ?? "",
    /MACHINE_FAILED .* applying a command \(index \d+\): bad command/,
  );
});
