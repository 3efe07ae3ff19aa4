/** Clues from the state in which a run ends: who waits where, and what the servers keep doing. */

import type { Frame, Goroutine } from "../subject.ts";
import type { EventOf, Run } from "../world/run.ts";
import { abridged } from "./phrases.ts";
import { type Clues, type Scene, scenesWith } from "./scenes.ts";

/** Between two steps without pauses, a healthy server has no goroutine that waits for a lock. */
export function isBlocked({ waitsFor, isService }: Goroutine): boolean {
  return waitsFor === "lock" || isService;
}

/** Says who holds a lock, and who waits for one. */
export function deadlockClues(
  id: number,
  goroutines: readonly Goroutine[],
  scenes: readonly Scene[],
): Clues {
  const involved = goroutines.filter(({ holds, isService }) => holds.length > 0 || isService);
  const others = goroutines.filter((one) => one.waitsFor === "lock" && !involved.includes(one));
  const lines = [...new Set(others.flatMap(({ stack }) => stack[0]?.line ?? []))];
  const queue =
    lines.length > 0 ? [`Other goroutines wait for a lock at ${lines.join(", ")}.`] : [];
  const isActive = ({ on, changes, events }: Scene): boolean =>
    on === id &&
    (changes.length > 0 || events.some(({ kind }) => kind === "reply" || kind === "apply"));
  return {
    findings: [...new Set(involved.map((one) => waitText(id, one))), ...queue],
    essential: scenes.filter(isActive).slice(-1),
    helpful: [],
  };
}

/** Without a deadlock, a stall shows in the servers' fields, and in the calls that they repeat. */
export function stallClues(run: Run, scenes: readonly Scene[]): Clues {
  const laggard = laggardOf(run);
  const all = run.events.filter((event): event is EventOf<"return"> => event.kind === "return");
  // If the laggard is the one that calls, the replies of its peer show why it gets nowhere.
  const last = all.at(-1)?.call;
  const id = last?.from === laggard ? last.to : laggard;
  const returns = all.filter(({ call }) => call.to === id);
  const ids = [...new Set([id, returns.at(-1)?.on ?? id])];
  const restartedAt =
    run.events.findLast(({ kind, on }) => kind === "restart" && on === id)?.step ?? 0;
  const unanswered = run.events.find(
    (event) =>
      event.kind === "receive" && event.on === id && !event.call.reply && event.step > restartedAt,
  );
  // Healthy goroutines also wait to receive, so those are suspects only if a handler hangs.
  const isStuck = ({ waitsFor }: Goroutine): boolean =>
    waitsFor === "send" ||
    waitsFor === "loop" ||
    (unanswered !== undefined && waitsFor === "receive");
  const stuck = ids.flatMap((on) =>
    (run.waiting[on] ?? []).filter(isStuck).map((one) => waitText(on, one)),
  );
  const hangs = unanswered
    ? [`S${id} never replies to the request that it gets at ${Math.round(unanswered.at)} ms.`]
    : [];
  // Each different reply is told once, if possible where it has an effect.
  const byEffect = scenesWith(scenes, returns.slice(-20)).sort(
    (a, b) => a.changes.length - b.changes.length,
  );
  const replyIn = ({ events: [first] }: Scene): string =>
    JSON.stringify(first?.kind === "return" && first.call.reply);
  const cycle = [...new Map(byEffect.map((scene) => [replyIn(scene), scene])).values()];
  const repeats =
    returns.length >= 20 && cycle.length <= 3
      ? [`S${id} keeps giving the last ${cycle.length === 1 ? "reply" : "replies"} below.`]
      : [];
  const handler = run.events.find(
    (event) => event.kind === "reply" && event.call === returns.at(-1)?.call,
  );
  return {
    findings: [
      ...(unanswered ? hangs : repeats),
      ...new Set(stuck),
      ...ids.flatMap((on) => fieldsAtEnd(on, scenes)),
    ],
    essential: unanswered ? scenesWith(scenes, [unanswered]) : cycle.slice(-3),
    helpful: scenesWith(scenes, [handler]),
  };
}

/** The server that has applied nothing for the longest time. */
export function laggardOf({ events, plan }: Run): number {
  const positions = Array.from({ length: plan.size }, (_, id) =>
    events.findLastIndex(({ kind, on }) => on === id && kind === "apply"),
  );
  return positions.indexOf(Math.min(...positions));
}

const WAITS: Record<Goroutine["waitsFor"], string> = {
  lock: "waits for a lock",
  send: "waits to send",
  receive: "waits to receive",
  select: "waits in a select",
  condition: "waits for a condition",
  call: "waits for a reply",
  sleep: "sleeps",
  loop: "is in an endless loop",
  ended: "has ended after the Lock",
};

/** Says where a goroutine of a server waits, and which locks it holds. */
export function waitText(id: number, { isService, waitsFor, stack, holds }: Goroutine): string {
  const who = isService ? "the service can't read applyCh, as it" : "a goroutine";
  const lock = holds.length > 0 ? ` It holds the lock from ${holds.join(", ")}.` : "";
  return `On S${id}, ${who} ${WAITS[waitsFor]} at ${stackText(stack)}.${lock}`;
}

/** The innermost calls of a stack. */
export function stackText(stack: readonly Frame[]): string {
  return stack
    .slice(0, 3)
    .map(({ line, within }) => `${line} (${within})`)
    .join(", called from ");
}

/** Leaves out the fields that never change on any server. */
export function fieldsAtEnd(id: number, scenes: readonly Scene[]): string[] {
  const names = new Set(scenes.flatMap(({ changes }) => changes.map(({ name }) => name)));
  const fields = Object.entries(scenes.findLast(({ on }) => on === id)?.fields ?? {})
    .filter(([name]) => names.has(name))
    .map(([name, value]) => `${name}:${abridged(value)}`);
  return fields.length > 0 ? [`S${id} ends with ${fields.join(" ")}`] : [];
}
