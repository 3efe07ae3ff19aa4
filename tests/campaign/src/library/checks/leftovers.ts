/** What may be left once all calls have ended, and once a process has closed its cluster. */

import type { Scene } from "../scene.ts";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";

/** The longest that `close` waits: for work, for releases, and for pending calls. */
const CLOSE_MS = 12_500;
/** Work that ignores its signal for a while has ended by then. */
const WIND_DOWN_MS = 1500;

/** Closes the cluster of a process, and checks that nothing is left of it. */
export async function closeProgram(scene: Scene, program: Program): Promise<void> {
  const { judge, calls, holders, world } = scene;
  program.closingAt = scene.now;
  scene.onClosing(program);
  const options = program.dice.chance(20) ? { graceMs: 0 } : undefined;
  program.graceMs = options?.graceMs;
  const spec = { text: `close ${options?.graceMs ?? ""}`.trim(), fails: [], timeoutMs: CLOSE_MS };
  const closed = calls.make(program, spec, () => program.cluster.close(options));
  for (const { name, signal, program: owner } of holders.all) {
    if (owner === program)
      judge.expect("close: fires all signals", signal.aborted, program, () => `${name}`);
  }
  await closed;
  const lateTask = scene.lateTasks.get(program);
  if (lateTask !== undefined && !(await lateTask.ended)) return;
  await program.sleep(1);
  const left = {
    timers: program.clock.timers,
    connections: world.connectionsOf(program).filter((one) => {
      return one.client === program && one.isOpenAtClient;
    }).length,
  };
  const isClean = Object.values(left).every((count) => count === 0);
  judge.expect("close: leaves nothing running", isClean, program, () => JSON.stringify(left));
  const isWorking = [...holders.all].some((holder) => holder.program === program);
  if (isWorking) await program.sleep(WIND_DOWN_MS);
  const pending = calls.pendingOf(program);
  judge.expect("close: ends all calls", pending.length === 0, program, () => pending.join());
  const watches = program.member?.watches ?? 0;
  judge.expect("close: leaves nothing running", watches === 0, program, () => `${watches} watches`);
  calls.checkSignals(program);
}

/**
 * What a member keeps for calls, when there are none. Undefined if it is nothing. While members may
 * still be repairing a difference, the ledger entries that they propose don't count, nor does the
 * one read of a backup.
 */
export function keptBy(
  member: Member,
  maps: number,
  isRepairing: boolean,
  pooled = 0,
): string | undefined {
  const { waitingProposals: all = 0, waitingReads: reads = 0 } =
    member.parts?.replica.status() ?? {};
  const waitingReads = reads - (isRepairing && member.parts?.port.backups ? 1 : 0);
  const waitingProposals = all - (isRepairing ? member.ledgerProposals : 0);
  const clients = (member.parts?.peerPort.size ?? 0) - pooled;
  // Open maps have a watch each, and share one that reports progress.
  const needed = maps === 0 ? 0 : maps + 1;
  const watches = member.watches - needed;
  // A backup or a transfer may hold a snapshot that would otherwise be removed (space-1).
  const snapshots = isRepairing ? 0 : member.extraSnapshots;
  const kept = { waitingProposals, waitingReads, clients, watches, snapshots };
  return Object.values(kept).some((count) => count > 0) ? JSON.stringify(kept) : undefined;
}
