/** The ways in which the benchmark `minority` makes a real process ill. None of them needs root. */

import { appendFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

export interface Patient {
  readonly pid: number;
  /** Its data directory. */
  readonly dir: string;
  /** Aborts before the process is stopped. */
  readonly signal: AbortSignal;
}

export interface Illness {
  readonly name: string;
  /** No application shares the process of etcd. */
  readonly isOfNode?: true;
  /** The words before the server's command. They must leave the server with their process ID. */
  wrapper?(dir: string): readonly string[];
  /** Makes the process ill, and keeps it ill. Without this, the wrapper does so from the start. */
  run?(patient: Patient): Promise<unknown>;
}

const BUSY_APPLICATION = new URL("./busy-application.js", import.meta.url);
const MOUNT = 'mkdir -p "$0" && mount -t tmpfs -o size=400m,mode=700 volume "$0" && exec "$@"';

export const ILLNESSES: readonly Illness[] = [
  {
    name: "busy loop",
    isOfNode: true,
    wrapper: () => ["env", `NODE_OPTIONS=--import=${BUSY_APPLICATION}`],
    run: async ({ pid }) => process.kill(pid, "SIGUSR2"),
  },
  { name: "starved CPU", run: starve },
  {
    name: "slow syncs",
    wrapper: () => [
      ...["strace", "--daemonize", "--follow-forks", "--seccomp-bpf", "--output=/dev/null"],
      ...["--trace=fsync,fdatasync", "--inject=fsync,fdatasync:delay_enter=200ms"],
    ],
  },
  { name: "full volume", wrapper: (dir) => ["unshare", "-rm", "sh", "-c", MOUNT, dir], run: fill },
];

/** The process runs for 10 ms in each 100, like a container that has used up its CPU limit. */
async function starve({ pid, signal }: Patient): Promise<void> {
  while (!signal.aborted) {
    process.kill(pid, "SIGSTOP");
    await sleep(90);
    process.kill(pid, "SIGCONT");
    await sleep(10);
  }
}

/** Another program takes all free space, including any that the server frees later. */
async function fill({ pid, dir, signal }: Patient): Promise<void> {
  const chunk = new Uint8Array(4 << 20);
  // Only the server's own namespace has the mount.
  const file = `/proc/${pid}/root${dir}/other.log`;
  while (!signal.aborted) await appendFile(file, chunk).catch(() => sleep(200));
}
