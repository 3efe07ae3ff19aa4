/** Locks, leaders and plain leases, and the work that is done under them. */

import type { Lease, LeaseOptions } from "@holdfast/cluster";
import type { Claim } from "../checks/holders.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { write } from "./machine-calls.ts";

/** The longest step of work, in which a holder doesn't look at its signal. */
const STEP_MS = 900;

export async function leaseCall(scene: Scene, program: Program): Promise<void> {
  const call = program.dice.weighted([
    [8, lock],
    [1, lead],
    [1, lease],
  ]);
  await call(scene, program);
}

export function ttlOf({ world }: Scene, { dice }: Program): number {
  return world.has("patient") ? 600_000 : dice.pick([5000, 5000, 5000, 7500]);
}

/** Works for a while, and writes with the lease. Resolves with whether it was held to the end. */
export async function work(scene: Scene, claim: Claim, granted: Lease): Promise<boolean> {
  const { holders, judge } = scene;
  const { program } = claim;
  const { dice } = program;
  const holder = holders.granted(claim, granted);
  const until = scene.now + (dice.chance(25) ? dice.between(2000, 9000) : dice.spread(1, 500));
  let isHeld = true;
  while (isHeld && scene.now < until && !scene.isOver) {
    await program.sleep(Math.min(until - scene.now, dice.between(1, STEP_MS)));
    // Before it looks at the signal, like a write that was on its way.
    if (dice.chance(20)) judge.spawn(write(scene, program, holder));
    isHeld = holders.works(holder);
  }
  holders.all.delete(holder);
  judge.say(program, `is done with ${claim.name}`);
  return isHeld;
}

/** A signal that ends the wait at the latest when the run is over. */
export function optionsOf(scene: Scene, program: Program): LeaseOptions & { signal?: AbortSignal } {
  const ttlMs = ttlOf(scene, program);
  if (scene.world.has("patient")) return { ttlMs, signal: scene.loopSignal(program) };
  return { ttlMs, ...scene.signalFor(program, 6000) };
}

async function lock(scene: Scene, program: Program): Promise<void> {
  const name = scene.nameFor("locks", program);
  const options = optionsOf(scene, program);
  await hold(scene, program, name, options, () => program.cluster.lock(name, options));
}

async function lease(scene: Scene, program: Program): Promise<void> {
  const options = optionsOf(scene, program);
  await hold(scene, program, undefined, options, () => program.cluster.kv.lease(options));
}

async function hold(
  scene: Scene,
  program: Program,
  name: string | undefined,
  { signal }: { readonly signal?: AbortSignal },
  take: () => Promise<Lease>,
): Promise<void> {
  const claim = {
    program,
    name,
    check: "lock: one holder at a time",
    given: signal,
    isTask: false,
  } as const;
  const text = name === undefined ? "kv.lease" : `lock ${name}`;
  const spec = { text, fails: ["not-done"] as const, timeoutMs: Number.POSITIVE_INFINITY, signal };
  await scene.holders.claiming(claim, () =>
    scene.calls.make(program, spec, async () => {
      const granted = await take();
      await work(scene, claim, granted);
      await granted[Symbol.asyncDispose]();
    }),
  );
}

async function lead(scene: Scene, program: Program): Promise<void> {
  const name = scene.nameFor("locks", program);
  const signal = scene.loopSignal(program);
  const options = { ttlMs: ttlOf(scene, program), signal };
  const claim = {
    program,
    name,
    check: "lead: one leader at a time",
    given: signal,
    isTask: true,
  } as const;
  // It tries again by itself, so it fails only if the cluster was closed before.
  const fails = program.isClosing ? (["not-done"] as const) : [];
  await scene.holders.claiming(claim, () =>
    scene.calls.make(
      program,
      { text: `lead ${name}`, fails, timeoutMs: Number.POSITIVE_INFINITY, signal },
      async () => {
        for await (const term of program.cluster.lead(name, options)) {
          await work(scene, claim, term);
          if (program.dice.chance(40)) return;
        }
        const isWanted = !signal.aborted && !program.isClosing;
        scene.judge.expect("lead: one leader at a time", !isWanted, program, () => "the loop ends");
      },
    ),
  );
}
