/**
 * The clients that are connected to a member when it falls ill. One keeps calling and holds a lock,
 * one makes its next call much later, one only watches, and one holds a lock through a load
 * balancer. All must find a healthy member.
 */

import { type Checker, PATIENT } from "../library/checks/checker.ts";
import { checkReport } from "./large-results.ts";
import type { Connect } from "./testbed.ts";

export type Expect = (check: string, isKept: boolean, detail: unknown) => void;

/** The states of the ill member that can excuse a put which times out. */
interface IllMember {
  /** It is a busy leader that must stay. */
  readonly staysBusy: () => boolean;
  readonly followsBusy: () => boolean;
  readonly keepsCrashing: boolean;
}

const CALL_GAP_MS = 1000;
/** A member with a busy event loop needs several turns to pass an event on. */
const EVENT_MS = 3000;

/**
 * Connects the clients. Call the result when the illness begins: it takes `settlingMs`, checks all
 * clients, and closes them.
 */
export async function connectClients(
  connect: Connect,
  checker: Checker,
  expect: Expect,
  { staysBusy, followsBusy, keepsCrashing }: IllMember,
): Promise<(settlingMs: number) => Promise<void>> {
  const { clock } = checker;
  const [busy, idle, watcher] = [connect("busy"), connect("idle"), connect("watcher")];
  const remote = connect("remote", "balancer");
  const locks = [await busy.lock("busy client"), await remote.lock("remote client")];
  await idle.kv.get("idle client");
  const change = yieldsAny(watcher.kv.watch("idle client")).catch(String);
  await watcher.kv.get("idle client");
  const before = await busy.ask.count();
  const put = ({ kv }: ReturnType<Connect>, key: string): Promise<unknown> =>
    kv.put(key, "").catch((error: unknown) => {
      const isLate = /answered in time/.test(String(error));
      const mayBeBack = keepsCrashing && kv === remote.kv;
      if (checker.judge.excuses("balancer-chooses-crashing-member", isLate && mayBeBack))
        return kv.put(key, "", PATIENT);
      if (checker.judge.excuses("busy-follower-keeps-client", isLate && followsBusy()))
        return kv.put(key, "");
      if (!checker.judge.excuses("busy-leader-stays", isLate && staysBusy())) throw error;
      return kv.put(key, "", PATIENT);
    });

  return async (settlingMs) => {
    const patient = busy.with({ timeoutMs: settlingMs });
    const calls: Promise<string | undefined>[] = [];
    while (calls.length * CALL_GAP_MS < settlingMs) {
      const id = -1 - calls.length;
      // A large result may never come, but waiting for it must not hold up the later calls.
      const call =
        calls.length === 1
          ? checkReport(checker, id, patient.do.report({ id }), () => true)
          : patient.do.write({ id });
      calls.push(failureOf(call));
      await clock.sleep(CALL_GAP_MS);
    }
    const late = [
      put(busy, "busy client"),
      put(idle, "idle client"),
      put(remote, "remote client"),
    ].map(failureOf);
    for (const failure of await Promise.all([...late, ...calls]))
      expect("minority: its clients are served", failure === undefined, failure);
    const seen = await Promise.race([change, clock.sleep(EVENT_MS)]);
    expect("minority: its clients are served", seen === true, `the watch has seen ${seen}`);
    const applied = (await busy.ask.count()) - before;
    expect("minority: open calls apply once", applied === calls.length, applied);
    for (const { signal } of locks) expect("minority: locks stay", !signal.aborted, signal.reason);
    await Promise.all([busy, idle, watcher, remote].map((client) => client.close()));
  };
}

function failureOf(call: Promise<unknown>): Promise<string | undefined> {
  return call.then(() => undefined, String);
}

async function yieldsAny(items: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _ of items) return true;
  return false;
}
