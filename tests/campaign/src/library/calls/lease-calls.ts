/** Locks, semaphores, leaders and plain leases, and the work that is done under them. */

import type { Lease, NotDone } from "@holdfast/library";
import type { CallSpec, Ending } from "../checks/calls.ts";
import { LAG_MS } from "../checks/calm.ts";
import type { Claim, Holder } from "../checks/holders.ts";
import { processOf } from "../checks/queues.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { put } from "./key-calls.ts";
import { write } from "./machine-calls.ts";

interface Options {
  readonly ttlMs: number;
  readonly signal?: AbortSignal;
  readonly waitMs?: number;
}

/** The longest step of work, in which a holder doesn't look at its signal. */
const STEP_MS = 900;
const RELEASE_MS = 5000;
/** The cluster gets this long to answer, however short `waitMs` is. */
const ANSWER_MS = 1000;
/** A process has at least this many calls for names in flight before the next one has to wait. */
const IN_FLIGHT_MIN = 4;
/** The calls for names that are pending, or have given up and may still be in flight. */
const unanswered = new WeakMap<Program, number>();
const NEVER = Number.POSITIVE_INFINITY;

export async function leaseCall(scene: Scene, program: Program): Promise<void> {
  const { crowd = 0 } = scene.world.plan;
  if (crowd > 0 && program.dice.chance(15)) return await crowdCalls(scene, program, crowd);
  const call = program.dice.weighted([
    [5, lock],
    [3, lockWithTask],
    [2, tryLock],
    [3, semaphore],
    [2, holder],
    [1, lead],
    [1, lease],
  ]);
  await call(scene, program, scene.nameFor("locks", program));
}

/** Works for a while, and writes with the lease. */
export async function work(scene: Scene, claim: Claim, granted: Lease): Promise<Holder> {
  const { holders, judge } = scene;
  const { program } = claim;
  const { dice } = program;
  scene.heritage.given(program, "tokens", granted.token);
  const holder = holders.granted(claim, granted);
  holder.until += dice.chance(25) ? dice.between(2000, 9000) : dice.spread(1, 500);
  const hasKeys = scene.world.plan.families.includes("keys");
  let isHeld = true;
  while (isHeld && scene.now < holder.until && !scene.isOver) {
    await program.sleep(Math.min(holder.until - scene.now, dice.between(1, STEP_MS)));
    // Before it looks at the signal, like a write that was on its way.
    if (dice.chance(15)) judge.spawn(write(scene, program, holder));
    if (hasKeys && dice.chance(10))
      judge.spawn(put(scene, program, scene.nameFor("keys", program), granted));
    isHeld = holders.works(holder);
  }
  holders.all.delete(holder);
  judge.say(program, `is done with ${claim.name}`);
  return holder;
}

/** A wait for a lease that outlives the run gets a signal, as its holder may have died. */
export function leaseOptions(scene: Scene, program: Program): Options {
  if (scene.world.has("patient")) return { ttlMs: 600_000, signal: scene.loopSignal(program) };
  const ttlMs = program.dice.pick([5000, 5000, 5000, 7500]);
  return { ttlMs, ...scene.signalFor(program, 6000) };
}

export function waitOptions(scene: Scene, program: Program): Options {
  const { dice } = program;
  const waitMs = dice.chance(20) ? 0 : dice.spreadWhole(10, 5000);
  return { ...leaseOptions(scene, program), ...(dice.chance(30) && { waitMs }) };
}

/** Makes a call that may find its name taken, and checks that it was, and how it waited. */
export async function waiting<T>(
  scene: Scene,
  claim: Claim,
  spec: CallSpec & Pick<Options, "waitMs">,
  call: () => Promise<T>,
): Promise<Ending<T>> {
  const { holders, judge, calm, ticks, now: beganAt } = scene;
  const { program, name = "" } = claim;
  // That call may have lost its key.
  const followsOwnJob = holders.followsOwnJob(claim);
  const queue = holders.queues.of(name);
  const left = queue.entered - queue.keys.length;
  const { waitMs = NEVER } = spec;
  const beganMs = program.clock.now();
  // `waitMs` limits the wait for the cluster, too.
  const isTimeUp = (): boolean =>
    waitMs > 0 && program.clock.now() - beganMs >= Math.max(waitMs, ANSWER_MS) - 1;
  const isExcused = (error: Error): boolean =>
    isBusy(error) || isTimeUp() || spec.isExcused?.(error) === true;
  let hasQueued = false;
  const look = (): void => {
    hasQueued ||= scene.now - beganAt > LAG_MS && calm.isFor(program, LAG_MS);
  };
  ticks.add(look);
  const ending = await inTurn(scene, program, { ...spec, isExcused }, call);
  ticks.delete(look);
  if (waitMs > 0 && !program.isClosing && spec.signal?.aborted !== true && !isTimeUp()) {
    // Only a call that the cluster hasn't answered yet may fail.
    const reason = ending.kind === "not-done" ? (ending.error as NotDone).reason : undefined;
    const isKept = reason === undefined || (!hasQueued && reason !== "lease-ended");
    judge.expect("lock: a waiter outlives an outage", isKept, program, () => `${name}: ${reason}`);
  }
  if (ending.kind === "ok" ? ending.value === "busy" : isBusy(ending.error)) {
    // With `waitMs: 0` it may have no key of its own. Timers may fire 1 ms early.
    const wasTaken = followsOwnJob || queue.entered - left > (waitMs === 0 ? 0 : 1);
    const isRight = wasTaken && program.clock.now() - beganMs >= waitMs - 1;
    const check = spec.text.startsWith("tryLock")
      ? "tryLock: undefined only if the name was taken"
      : "waitMs: busy only after waiting for a holder";
    judge.expect(check, isRight, program, () => spec.text);
  }
  return ending;
}

/** Calls of one process that wait for each other, and whose leases are renewed together. */
async function crowdCalls(scene: Scene, program: Program, callsMax: number): Promise<void> {
  const { dice } = program;
  const name = scene.nameFor("locks", program);
  const kinds = dice.pick([[lock], [lock, lockWithTask], [semaphore], [lock, semaphore]]);
  const length = dice.between(Math.ceil(callsMax / 2), callsMax);
  await Promise.all(Array.from({ length }, () => dice.pick(kinds)(scene, program, name)));
}

function claimOf(program: Program, name: string | undefined, { signal }: Options): Claim {
  const check = "lock: one holder at a time";
  return { program, name, permits: 1, check, given: signal, isTask: false };
}

function lock(scene: Scene, program: Program, name: string): Promise<void> {
  const options = waitOptions(scene, program);
  const take = (): Promise<Lease> => program.cluster.lock(name, options);
  return hold(scene, claimOf(program, name, options), `lock ${name}`, options, take);
}

export function tryLock(scene: Scene, program: Program, name: string): Promise<void> {
  const options = leaseOptions(scene, program);
  const take = async (): Promise<Lease | "busy"> =>
    (await program.cluster.tryLock(name, options)) ?? "busy";
  return hold(
    scene,
    claimOf(program, name, options),
    `tryLock ${name}`,
    { ...options, waitMs: 0 },
    take,
  );
}

function semaphore(scene: Scene, program: Program, name: string): Promise<void> {
  const options = waitOptions(scene, program);
  const permits = program.dice.pick([2, 2, 3]);
  // Mostly apart from locks, which would rarely let several hold it.
  const own = program.dice.chance(70) ? `${name}/s` : name;
  const check = "semaphore: no more holders than permits";
  const claim = { ...claimOf(program, own, options), permits, check } as const;
  const take = (): Promise<Lease> => program.cluster.semaphore(own, permits, options);
  return hold(scene, claim, `semaphore ${own} ${permits}`, options, take);
}

function lease(scene: Scene, program: Program): Promise<void> {
  const options = leaseOptions(scene, program);
  const take = (): Promise<Lease> => program.cluster.kv.lease(options);
  return hold(
    scene,
    claimOf(program, undefined, options),
    "kv.lease",
    { ...options, waitMs: 0 },
    take,
  );
}

async function hold(
  scene: Scene,
  claim: Claim,
  text: string,
  { signal, waitMs = NEVER }: Options,
  take: () => Promise<Lease | "busy">,
): Promise<void> {
  const timeoutMs = waitMs === 0 ? undefined : Math.max(waitMs, ANSWER_MS);
  const spec = { text, fails: ["not-done"] as const, timeoutMs, waitMs, signal };
  await scene.holders.claiming(claim, async () => {
    let working: Promise<Holder> | undefined;
    // The work begins in the turn of the grant, before anything else can happen.
    await waiting(scene, claim, spec, async () => {
      const granted = await take();
      if (granted !== "busy") working = work(scene, claim, granted);
      return granted;
    });
    if (working !== undefined) await release(scene, await working);
  });
}

async function release({ calls, judge, holders }: Scene, holder: Holder): Promise<void> {
  const { program, name, lease } = holder;
  const beganMs = program.clock.now();
  const spec = { text: `release ${name}`, fails: [], timeoutMs: RELEASE_MS };
  const released = calls.make(program, spec, () => lease.release());
  judge.expect(
    "lease.signal: fires before the name is free",
    holder.signal.aborted,
    program,
    () => spec.text,
  );
  await released;
  if (program.isClosing || program.clock.now() - beganMs >= RELEASE_MS - 1) return;
  const check = "lease.release: the name is free when it resolves";
  judge.expect(check, !holders.hasKey(holder), program, () => spec.text);
}

async function lockWithTask(scene: Scene, program: Program, name: string): Promise<void> {
  const options = waitOptions(scene, program);
  const claim = { ...claimOf(program, name, options), isTask: true };
  const spec = {
    ...options,
    text: `lock ${name} with a task`,
    fails: ["not-done"] as const,
    timeoutMs: NEVER,
  };
  const task = (granted: Lease): Promise<Holder> => work(scene, claim, granted);
  await scene.holders.claiming(claim, () =>
    waiting(scene, claim, spec, () => program.cluster.lock(name, task, options)),
  );
}

async function holder(
  { truth, calls, judge, holders }: Scene,
  program: Program,
  name: string,
): Promise<void> {
  const before = truth.revision;
  const spec = { text: `holder ${name}`, fails: ["not-done"] as const };
  const ending = await calls.make(program, spec, () => program.cluster.holder(name));
  if (ending.kind !== "ok") return;
  const { holder: who, token } = ending.value ?? {};
  const { history } = holders.queues.of(name);
  const isRight = history
    .slice(history.findLastIndex(({ revision }) => revision <= before))
    .some(({ keys: [key] }) => key?.createRevision === token && (key && processOf(key)) === who);
  judge.expect(
    "holder: the first in the queue",
    isRight,
    program,
    () => `${name}: ${who} ${token}`,
  );
}

async function lead(scene: Scene, program: Program, name: string): Promise<void> {
  const signal = scene.loopSignal(program);
  const options = { ttlMs: scene.world.has("patient") ? 600_000 : 5000, signal };
  const check = "lead: one leader at a time";
  const claim = { ...claimOf(program, name, options), check, isTask: true } as const;
  // It tries again by itself, so it fails only if the cluster was closed before.
  const fails = program.isClosing ? (["not-done"] as const) : [];
  const loop = async (): Promise<void> => {
    for await (const term of program.cluster.lead(name, options)) {
      await work(scene, claim, term);
      if (program.dice.chance(40) || scene.isOver) return;
    }
    scene.judge.expect(check, signal.aborted || program.isClosing, program, () => "the loop ends");
  };
  const spec = { text: `lead ${name}`, fails, timeoutMs: NEVER, signal };
  await scene.holders.claiming(claim, () => scene.calls.make(program, spec, loop));
}

/** The time of a `tryLock` counts from the last answer to the calls that it has waited behind. */
async function inTurn<T>(
  { calls }: Scene,
  program: Program,
  spec: CallSpec & Pick<Options, "waitMs">,
  call: () => Promise<T>,
): Promise<Ending<T>> {
  const before = unanswered.get(program) ?? 0;
  const mayRestart = spec.waitMs === 0 && before >= IN_FLIGHT_MIN;
  unanswered.set(program, before + 1);
  const ending = await calls.make(program, { ...spec, mayRestart }, call);
  const isAnswered = ending.kind === "ok" || isBusy(ending.error);
  if (isAnswered) unanswered.set(program, (unanswered.get(program) ?? 1) - 1);
  return ending;
}

function isBusy(error: Error): boolean {
  return (error as NotDone).reason === "busy";
}
