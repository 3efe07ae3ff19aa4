/** Commands, queries, watches and peeks of the application's machine. */

import type { NotDone, Refused } from "@holdfast/library";
import { NotCommittedError } from "@holdfast/replica";
import type { CallSpec, Ending } from "../checks/calls.ts";
import type { Holder } from "../checks/holders.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";

const FAILS = ["refused", "not-done", "unknown"] as const;
const ODD_NAMES = ["__proto__", "constructor", "", "\ud83d", "plain"];

export async function machineCall(scene: Scene, program: Program): Promise<void> {
  const mistakes = scene.world.has("mistakes") ? 1 : 0;
  const call = program.dice.weighted<(scene: Scene, program: Program) => Promise<void> | void>([
    [8, write],
    [4, ask],
    [2, watch],
    [program.member === undefined ? 0 : 1, peek],
    [program.version > 1 ? 3 : 0, note],
    [2, arm],
    [1, checked],
    [mistakes, refuse],
    [mistakes, fail],
    [mistakes, keep],
  ]);
  await call(scene, program);
}

/** A command, with the lease of `holder` if there is one. */
export async function write(scene: Scene, program: Program, holder?: Holder): Promise<void> {
  const id = scene.nextId();
  const limits = scene.limitsFor(program);
  const calls = program.cluster.with({ ...limits, ...(holder && { lease: holder.lease }) });
  const spec = { ...limits, text: `do.write ${id}`, fails: holder ? FAILS : FAILS.slice(1) };
  await command(scene, program, id, spec, () => calls.do.write({ id }));
  if (holder === undefined) return;
  scene.finally.push(() => {
    const { truth, judge } = scene;
    const { revision = 0 } = truth.lines[truth.placeOf(id) - 1] ?? {};
    const end = truth.changes.find(
      ({ key, value }) => key === holder.key?.key && value === undefined,
    );
    const isHeld = end === undefined || revision < end.revision;
    judge.expect("do: refused unless the lease is held", isHeld, program, () => `command ${id}`);
  });
}

/** For commands that add the line `id`, and return its place. */
export async function command(
  { truth, judge, calls, finally: atEnd }: Scene,
  program: Program,
  id: number,
  spec: CallSpec,
  call: () => Promise<number>,
): Promise<Ending<number>> {
  const before = truth.lines.length;
  const ending = await calls.settle(program, spec, call);
  if (ending.kind === "ok") {
    const place = truth.placeOf(id);
    const detail = (): string => `command ${id} returns ${ending.value}, and is line ${place}`;
    judge.expect(
      "do: sees the newest state",
      ending.value === place && place > before,
      program,
      detail,
    );
  } else if (ending.kind === "not-done" || ending.kind === "refused") {
    const detail = (): string => `command ${id} has run, after ${ending.error}`;
    const check = "do: NotDone and Refused change nothing";
    atEnd.push(() => judge.expect(check, truth.placeOf(id) === 0, program, detail));
  }
  return ending;
}

/** Whether a new command was refused because not all members have it yet. */
export function isTooEarly(error: Error): boolean {
  return ["old-members", "unknown-name"].includes((error as NotDone).reason);
}

/** Only version 2 has it. */
async function note(scene: Scene, program: Program): Promise<void> {
  const id = scene.nextId();
  const hasOld = scene.world.hosts.some(({ node, program: one }) => node > 0 && one?.version !== 2);
  // Clients of etcd add members that never start.
  const mayWait = hasOld || scene.world.plan.etcdClients !== undefined;
  const isExcused = (error: Error): boolean => mayWait && isTooEarly(error);
  const spec = { text: `do.note ${id}`, fails: FAILS.slice(1), timeoutMs: 2500, isExcused };
  const call = (): Promise<number> => program.cluster.with({ timeoutMs: 2500 }).do.note({ id });
  const { kind } = await command(scene, program, id, spec, call);
  if (kind === "ok") scene.judge.situations.add("a command of version 2 runs");
}

/** Sets a timer, replaces it, or cancels it. */
async function arm(scene: Scene, program: Program): Promise<void> {
  const { dice } = program;
  const id = scene.nextId();
  const afterMs = dice.chance(20) ? undefined : dice.pick([0, 10, 500, 2000, 4000]);
  const input = { id, key: dice.pick(["a", "b", "c"]), afterMs };
  const spec = { text: `do.arm ${id} ${input.key} ${afterMs}`, fails: FAILS.slice(1) };
  await command(scene, program, id, spec, () => program.cluster.do.arm(input));
}

async function checked(scene: Scene, program: Program): Promise<void> {
  const id = scene.nextId();
  const isValid = program.dice.chance(50);
  const spec = { text: `do.checked ${id} ${isValid}`, fails: isValid ? FAILS.slice(1) : FAILS };
  const call = (): Promise<number> => program.cluster.do.checked(isValid ? String(id) : id);
  const ending = await command(scene, program, id, spec, call);
  if (isValid || ending.kind === "not-done" || ending.kind === "unknown") return;
  const code = ending.kind === "ok" ? "ok" : (ending.error as Refused).code;
  scene.judge.expect("do: invalid input is refused", code === "INVALID_INPUT", program, () => code);
}

async function refuse(scene: Scene, program: Program): Promise<void> {
  const id = scene.nextId();
  const spec = { text: `do.refuse ${id}`, fails: FAILS };
  const ending = await command(scene, program, id, spec, () => program.cluster.do.refuse({ id }));
  expectNoLine(scene, program, id);
  if (ending.kind !== "refused") return;
  const { code, seat } = ending.error as Error & { code?: string; seat?: number };
  const expected = id % 2 === 0 ? `SEAT_TAKEN ${id}` : "REFUSED undefined";
  const got = `${code} ${seat}`;
  scene.judge.expect(
    "do: a refusal keeps its code and fields",
    got === expected,
    program,
    () => got,
  );
}

/** Throws after it has changed the state, or at once because its input is null. */
async function fail(scene: Scene, program: Program): Promise<void> {
  const id = scene.nextId();
  const input = program.dice.chance(50) ? { id } : null;
  const spec = { text: `do.fail ${input?.id}`, fails: ["threw", "not-done", "unknown"] as const };
  const call = (): Promise<number> => program.cluster.do.fail(input as { id: number });
  const ending = await command(scene, program, id, spec, call);
  const keepsLine = scene.world.plan.isNotAtomic === true && input !== null;
  if (!keepsLine) expectNoLine(scene, program, id);
  if (ending.kind !== "threw") return;
  const { code } = ending.error as { code?: string };
  const isRight = code === "COMMAND_FAILED" && scene.truth.placeOf(id) > 0 === keepsLine;
  const check = "do: a command that throws fails only its call";
  scene.judge.expect(check, isRight, program, () => `${id}: ${ending.error}`);
}

/** Also if the caller has got no answer, the command must never add its line. */
function expectNoLine({ truth, judge, finally: atEnd }: Scene, program: Program, id: number): void {
  const check = "do: nothing remains of a command that throws or refuses";
  atEnd.push(() => judge.expect(check, truth.placeOf(id) === 0, program, () => `line ${id}`));
}

/** Keeps an input with an odd name, or one that is nested about as deep as inputs may be. */
async function keep(scene: Scene, program: Program): Promise<void> {
  const { dice } = program;
  const id = scene.nextId();
  let value: unknown = { id };
  for (let depth = dice.chance(20) ? dice.between(490, 502) : 0; depth > 0; depth--)
    value = [value];
  const input = { id, name: dice.pick(ODD_NAMES), value };
  const spec = {
    text: `do.keep ${id} ${JSON.stringify(input.name)}`,
    fails: [...FAILS, "threw"] as const,
  };
  await command(scene, program, id, spec, () => program.cluster.do.keep(input));
}

export async function ask(scene: Scene, program: Program): Promise<void> {
  const { truth, judge, calls } = scene;
  const limits = scene.limitsFor(program);
  const before = truth.lines.length;
  const spec = { ...limits, text: "ask.count", fails: ["not-done"] as const };
  const ending = await calls.make(program, spec, () => program.cluster.with(limits).ask.count());
  if (ending.kind !== "ok") return;
  const isNewest = ending.value >= before && ending.value <= truth.lines.length;
  const detail = (): string => `${ending.value} lines, but ${before} were done before`;
  judge.expect("ask: sees the newest state", isNewest, program, detail);
}

/** A member that doesn't know which state it had may refuse. */
export function peek({ truth, judge, calm, peeked }: Scene, program: Program): void {
  const { member, node } = program;
  if (member?.parts === undefined || program.isClosing) return;
  const isCalm = calm.isFor(program, 0);
  const check = "peek: the copy of this member";
  try {
    const count = Number(member.parts.replica.peek(() => member.machine.peek("count", undefined)));
    const least = Math.max(isCalm ? calm.past.lines : 0, peeked.get(node) ?? 0);
    const isRight = count >= least && count <= truth.lines.length;
    judge.expect(check, isRight, program, () => `${count} lines, after ${least}`);
    peeked.set(node, count);
  } catch (error) {
    judge.expect(
      check,
      (error instanceof NotCommittedError || member.isHalted) && !isCalm,
      program,
      () => `${error}`,
    );
  }
}

export async function watch(scene: Scene, program: Program, isLasting = false): Promise<void> {
  const { truth, judge, calls } = scene;
  const signal = scene.loopSignal(program, isLasting);
  const before = truth.lines.length;
  let last = -1;
  const end = scene.demand(program, ({ lines }) => {
    const detail = (): string => `has ${last} lines of ${lines}`;
    judge.expect(
      "watch: each later state arrives",
      signal.aborted || last >= lines,
      program,
      detail,
    );
  });
  const spec = {
    text: "watch.count",
    fails: ["not-done"] as const,
    timeoutMs: Number.POSITIVE_INFINITY,
    signal,
  };
  await calls.make(program, spec, async () => {
    for await (const count of program.cluster.with({ signal }).watch.count()) {
      const detail = (): string => `${count} lines after ${Math.max(last, before)}`;
      if (last < 0) judge.expect("watch: first the newest state", count >= before, program, detail);
      else judge.expect("watch: never goes back", count > last, program, detail);
      last = count;
      if (program.dice.chance(2)) return;
    }
    const isWanted = !signal.aborted && !program.isClosing;
    judge.expect("watch: each later state arrives", !isWanted, program, () => "the loop ends");
  });
  end();
}
