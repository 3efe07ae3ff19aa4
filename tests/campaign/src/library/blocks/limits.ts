/** Episodes about what the lease thread must not renew, or only for some time. */

import { PATIENT } from "../checks/checker.ts";
import type { Schedule } from "../runs/schedule.ts";
import type { Sharing } from "../runs/sharing.ts";
import { Service } from "../workers/service.ts";
import { programOf } from "../world/scripted-cluster.ts";
import { expectFree, FREES, KEEPS, SLACK_MS, TTL_MS } from "./holders.ts";

const MINUTE_MS = 60_000;
const BLOCK_MS_MAX = 15 * MINUTE_MS;
const GRACE_MS = 5000;
const WARNS = "a block is reported once, after a minute";

export async function endlessBlock(schedule: Schedule): Promise<void> {
  const { cluster, operator } = schedule;
  const host = cluster.dice.pick(schedule.workers);
  const { cluster: handle, warnings } = programOf(host);
  await handle.lock("order");
  // The limit is for one block, so an earlier one doesn't count.
  await cluster.injectFor(host, "block", MINUTE_MS - SLACK_MS);
  await cluster.clock.sleep(1000);
  cluster.equal(WARNS, warnings, []);
  await cluster.inject(host, "block");
  await cluster.clock.sleep(BLOCK_MS_MAX);
  cluster.expect(KEEPS, (await operator.cluster.holder("order")) !== undefined, "order");
  const isNamed = /keeps "order" \(key "order\/\w+"\).*holdfast del/.test(`${warnings[0]}`);
  cluster.expect(WARNS, warnings.length === 1 && isNamed, warnings);
  await expectFree(schedule, "order", TTL_MS + SLACK_MS);
}

/** The process also holds a lock, so its thread is at work. */
export async function unprotected(schedule: Schedule): Promise<void> {
  const { cluster, operator } = schedule;
  const host = cluster.dice.pick([...schedule.workers, ...cluster.members]);
  const handle = programOf(host).cluster;
  const [stop, taken] = [new AbortController(), await operator.cluster.lock("waited for")];
  await handle.lock("held");
  await handle.lock("given up", { signal: stop.signal });
  await handle.lead("leader")[Symbol.asyncIterator]().next();
  await handle.kv.put("service", "", { ...PATIENT, lease: await handle.kv.lease() });
  handle.lock("waited for").catch(() => {});
  await cluster.clock.sleep(1000);
  stop.abort();
  await cluster.inject(host, "block");
  await taken.release();
  const names = ["leader", "waited for", "given up"];
  await Promise.all(names.map((name) => expectFree(schedule, name, TTL_MS + 2 * SLACK_MS)));
  await cluster.clock.sleep(TTL_MS);
  cluster.equal(FREES, await operator.cluster.kv.get("service", PATIENT), undefined);
  cluster.expect(KEEPS, (await operator.cluster.holder("held")) !== undefined, "held");
}

/** A worker of `share` blocks beyond the time limit of its run, or is stopped during that run. */
export async function runsEnd(schedule: Schedule, sharing: Sharing): Promise<void> {
  const service = new Service(schedule, sharing);
  const { cluster, attempts } = schedule;
  const timeoutMs = cluster.dice.between(20_000, 35_000);
  await service.start({ timeoutMs, ttlMs: TTL_MS });
  for (const fault of cluster.dice.shuffled(["block", "pause"] as const)) {
    await service.next();
    await cluster.clock.sleep(200);
    service.task = () => new Promise(() => {});
    const { host, beganAt } = await service.next();
    service.task = () => {};
    const from = attempts.length;
    await cluster.inject(host, fault);
    const again = await cluster.until(FREES, () => attempts[from]);
    const lateMs = again.beganAt - beganAt - (fault === "block" ? timeoutMs + GRACE_MS : 0);
    cluster.expect(KEEPS, lateMs > 0, { fault, lateMs });
    cluster.expect(FREES, lateMs <= TTL_MS + SLACK_MS, { fault, lateMs });
    await service.replace(host, "crash");
  }
}
