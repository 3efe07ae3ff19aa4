/** Runs the examples in the simulator's README and compares their output. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type SimulationFailedError, simulate } from "@holdfast/sim";
import { simulated } from "holdfast";
import { counter, stock, tickets, till } from "./simulated-machines.ts";

const fileOf = (address: string): string =>
  readFileSync(fileURLToPath(new URL(address, import.meta.url)), "utf8");

const readme = fileOf("../../../sim/README.md");
const sources = fileOf("../../test/simulated-machines.ts");

/** The code between the markers with this name. */
function shown(name: string): string {
  const [, code] = sources.split(`// README: ${name}\n`);
  assert.ok(code !== undefined, `no part "${name}"`);
  const end = code.indexOf("// README: end");
  return code.slice(0, end).trim();
}

test("README: the failing machine is the one tested here", () => {
  assert.ok(readme.includes(`\n${shown("a variable outside the state")}\n`));
});

async function messageOf(run: Promise<unknown>): Promise<string> {
  try {
    await run;
  } catch (error) {
    return (error as SimulationFailedError).message;
  }
  return assert.fail("no failure was found");
}

/** The message in the README after the given text. */
function messageIn(after: string): string {
  const rest = readme.slice(readme.indexOf(after));
  const [, text] = /```text\n(.*?)```/s.exec(rest) ?? [];
  assert.ok(text !== undefined, `no message after "${after}"`);
  return text.trim();
}

/**
 * Masks what depends on the outside variable, and what simulation plans of later releases may
 * change: values, which node was asked first, and how small the schedule became.
 */
function masked(message: string): string {
  return message
    .replaceAll(/^ {4}(\S.*?) (gave|has) /gm, "    WHO $2 ")
    .replace(/(\n {4}WHO gave [^\n]*)+/, (lines) => lines.split("\n").slice(0, 3).join("\n"))
    .replace(/(\n {2}[^\n]*)*\n {2}no fault is needed/, "\n  no fault is needed")
    .replaceAll(/\d+/g, "N");
}

test("README: a variable outside the state gives the message shown, except for values", async () => {
  const message = await messageOf(
    simulate({
      machine: tickets,
      workload: (random) => ({ buy: `guest ${random.below(100)}` }),
      seed: 1,
    }),
  );
  assert.equal(masked(message), masked(messageIn("const tickets")));
});

test("a refused command that has changed the state is named, with its remedy", async () => {
  const message = await messageOf(
    simulate({
      machine: () => simulated(stock),
      workload: (random) => ({ take: random.below(10) }),
      seed: 1,
    }),
  );
  assert.match(
    message,
    /Command "take" refused, but had changed the state: check first, then change/,
  );
  assert.match(message, /no fault is needed/);
});

test("an incomplete snapshot is shown with the states before and after it", async () => {
  const message = await messageOf(
    simulate({
      machine: () => simulated(till),
      workload: (random) => ({ pay: random.below(100) }),
      seed: 1,
    }),
  );
  assert.match(message, /^Simulation failed: machine: a snapshot loses something/);
  assert.match(message, /before has .*"sales":[1-9].*\n.*restored one has .*"sales":0/);
});

test("simulate knows the types of a machine's commands", async () => {
  const report = await simulate({
    machine: () => simulated(counter),
    workload: (random) => ({ add: random.below(10) }),
    invariant: (one) => assert.ok(one.state().total >= 0),
    seed: 5,
    durationMs: 2000,
  });
  assert.ok(report.commands > 0);
  const wrong = simulate({
    machine: () => simulated(counter),
    // @ts-expect-error: the workload must give the machine's own commands
    workload: () => ({ plus: 1 }),
    seed: 1,
  });
  await assert.rejects(wrong, { message: /has no command \\"plus\\"/ });
});
