/** Commands that are sent faster than they are answered, which takes a client to the leader. */

import { numberOf } from "@holdfast/replica";
import type { Ending } from "../checks/calls.ts";
import type { Scene } from "../scene.ts";
import { addressesOf } from "../world/member.ts";
import { leadersOf } from "../world/members.ts";
import type { Program } from "../world/program.ts";
import { command, isTooEarly } from "./machine-calls.ts";

const BURST = 24;
/** A client tries the leader at least every five minutes. */
const FINDING_MS = 700_000;
const AGAIN_MS = 2000;

/** Rare enough that all may be well again when the first one after an election begins. */
export async function bursts(scene: Scene, program: Program, untilMs: number): Promise<void> {
  for (;;) {
    await program.sleep(program.dice.between(1000, 6000));
    if (scene.ageMs >= untilMs || program.isClosing) return;
    await burst(scene, program);
  }
}

/** Commands of version 2, from a process that starts while a member still has version 1. */
export async function newCommands(scene: Scene, program: Program): Promise<void> {
  const { world, judge, faults } = scene;
  const hasOld = world.hosts.some(({ node, version }) => node > 0 && version === 1);
  if (program.version === 1 || !hasOld) return;
  const limits = { timeoutMs: 15_000 };
  const endings: Promise<Ending<number>>[] = [];
  while (endings.length < 6 && !program.isClosing) {
    const id = scene.nextId();
    const fails = ["not-done", "unknown"] as const;
    const spec = { ...limits, text: `do.note ${id}`, fails, isExcused: isTooEarly };
    const call = (): Promise<number> => program.cluster.with(limits).do.note({ id });
    endings.push(command(scene, program, id, spec, call));
    await program.sleep(program.dice.between(0, 100));
  }
  const places = await placesOf(endings);
  if (places.length < 2 || [...faults.keys()].some((name) => name !== "upgrade")) return;
  const check = "do: commands that wait for an upgrade keep their order";
  judge.expect(check, isAscending(places), program, () => `the lines are ${places}`);
}

/** For when the faults have ended. */
export async function findLeader(scene: Scene, program: Program): Promise<void> {
  const { world, judge } = scene;
  const addresses = addressesOf(world.plan.members);
  const isThere = (): boolean =>
    leadersOf(world).some(
      (one) => addresses[numberOf(one.status().id) - 1] === program.client?.member,
    );
  for (const endsAt = scene.now + FINDING_MS; !isThere() && scene.now < endsAt; ) {
    await burst(scene, program);
    if (!isThere()) await program.sleep(AGAIN_MS);
  }
  const detail = (): string => `it is at ${program.client?.member}`;
  judge.expect("connect: a busy client finds the leader", isThere(), program, detail);
}

async function burst(scene: Scene, program: Program): Promise<void> {
  const { world, judge, calm, now: beganAt } = scene;
  const from = program.client?.member;
  const endings: Promise<Ending<number>>[] = [];
  while (endings.length < BURST && !program.isClosing) {
    const id = scene.nextId();
    const spec = { text: `do.write ${id}`, fails: ["not-done", "unknown"] as const };
    endings.push(command(scene, program, id, spec, () => program.cluster.do.write({ id })));
    // Less than the extra hop over a follower.
    await program.sleep(0.75 * world.plan.latencyMs);
  }
  const places = await placesOf(endings);
  if (!calm.isSince(program, beganAt)) return;
  const check = "do: commands keep their order while all is well";
  judge.expect(check, isAscending(places), program, () => `the lines are ${places}`);
  if (program.client?.member !== from) {
    judge.situations.add("a client moves to the leader during a burst");
  }
}

async function placesOf(endings: readonly Promise<Ending<number>>[]): Promise<readonly number[]> {
  return (await Promise.all(endings)).flatMap((one) => (one.kind === "ok" ? one.value : []));
}

function isAscending(places: readonly number[]): boolean {
  return places.every((place, at) => place > (places[at - 1] ?? 0));
}
