/** Episodes with what comes and goes beside a healthy service: scripts, and reloads. */

import type { ScheduledRun } from "@holdfast/library";
import { programOf } from "../world/scripted-cluster.ts";
import type { Service } from "./service.ts";

const DEFAULT_TTL_MS = 10_000;
const INTERRUPTED = /interrupted \d+ times/;

/** The other workers are scripts with the schedule. They get no runs, whatever its TTL. */
export async function scripts(service: Service): Promise<void> {
  const { cluster, sharing } = service;
  sharing.startsScripts = true;
  for (const one of service.others) await cluster.inject(one, "close");
  for (const ttlMs of cluster.dice.shuffled([5000, DEFAULT_TTL_MS]).concat(DEFAULT_TTL_MS + 1)) {
    const stop = new AbortController();
    await service.start({ ttlMs, signal: stop.signal });
    for (const _ of [1, 2, 3]) {
      const { host, holder } = await service.next();
      cluster.expect("a script gets no runs", host === service.host, { holder, ttlMs });
    }
    await cluster.clock.sleep(200);
    stop.abort();
  }
}

/** One long run meets reloads and crashes in any order. Only the second crash warns. */
export async function reloads(service: Service): Promise<void> {
  const { cluster } = service;
  await service.start({ ttlMs: 5000 });
  service.task = (_, run) => (cluster.dice.chance(50) ? obey(run) : new Promise(() => {}));
  let crashes = 0;
  let attempt = await service.next();
  const ends = ["close", "grace", "killed", "close", "crash", "crash"] as const;
  for (const end of cluster.dice.shuffled(ends)) {
    await cluster.clock.sleep(cluster.dice.between(0, 3000));
    const next = service.next();
    // A process manager kills a worker that takes too long to close.
    if (end === "killed") void programOf(attempt.host).cluster.close();
    if (end === "killed") await cluster.clock.sleep(1600);
    if (end === "grace") await programOf(attempt.host).cluster.close({ graceMs: 0 });
    await service.replace(attempt.host, end === "close" ? "close" : "crash");
    if (attempt.host === service.host) service.sharing.moveTo(programOf(service.host));
    attempt = await next;
    crashes += Number(end === "crash");
    const lines = service.warnings(INTERRUPTED);
    const isRight = lines.length === Number(crashes === 2);
    cluster.expect("only interruptions without close warn", isRight, { crashes, lines });
  }
}

function obey({ signal }: ScheduledRun): Promise<void> {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}
