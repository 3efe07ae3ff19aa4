/** Three servers on this machine that take the flags of etcd, and sync to disk by default. */

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { freeAddresses } from "./free-address.ts";

/** Set by `npm run bench -- --etcd FILE`. */
export const ETCD: string = process.env["ETCD"] ?? "etcd";

const NAMES = ["1", "2", "3"];

export interface EtcdServers {
  /** For clients, as `host:port`. */
  readonly addresses: readonly string[];
  readonly pids: () => readonly number[];
  /** Of all three, on Linux. */
  readonly cpuUs: () => number;
  readonly residentBytes: () => number;
  /** `kill -9` of the server with this index in `addresses`. Resolves when it has ended. */
  readonly kill: (at: number) => Promise<unknown>;
  /** Starts it again, on its directory. */
  readonly restart: (at: number) => void;
  readonly end: () => void;
}

/** Resolves with its name and version, or ends the process with advice. */
export async function etcdVersion(): Promise<string> {
  const { stdout } = await promisify(execFile)(ETCD, ["--version"]).catch(() => {
    console.error(`Can't run ${ETCD}: install it with apt-get install etcd-server, or set --etcd`);
    return process.exit(1);
  });
  return stdout.split("\n")[0] ?? "";
}

/** `command` is a program with its first arguments. The servers may not be ready yet. */
export async function startServers(
  dir: string,
  [program = ETCD, ...first]: readonly string[] = [],
): Promise<EtcdServers> {
  const addresses = await freeAddresses(2 * NAMES.length);
  const urls = addresses.map((address) => `http://${address}`);
  const peers = NAMES.map((name, at) => `${name}=${urls[at]}`).join(",");
  const start = (at: number): ChildProcess => {
    const name = NAMES[at];
    const [peer, client] = [urls[at], urls[at + NAMES.length]];
    const flags = {
      name,
      "data-dir": join(dir, `server-${name}`),
      "initial-cluster": peers,
      "initial-advertise-peer-urls": peer,
      "listen-peer-urls": peer,
      "advertise-client-urls": client,
      "listen-client-urls": client,
      logger: "zap",
      "log-level": "panic",
    };
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    return spawn(program, [...first, ...args], { stdio: "ignore" });
  };
  const servers = NAMES.map((_, at) => start(at));
  await Promise.all(servers.map((server) => once(server, "spawn")));
  const end = (): void => {
    for (const server of servers) server.kill("SIGKILL");
  };
  process.once("exit", end);
  const pids = (): number[] => servers.map(({ pid = 0 }) => pid);
  const sum = (of: (pid: number) => number) => () =>
    pids().reduce((total, pid) => total + of(pid), 0);
  return {
    addresses: addresses.slice(NAMES.length),
    pids,
    cpuUs: sum(usedUs),
    residentBytes: sum(residentBytes),
    kill: (at) => {
      const server = servers[at] as ChildProcess;
      server.kill("SIGKILL");
      return once(server, "exit");
    },
    restart: (at) => {
      servers[at] = start(at);
    },
    end,
  };
}

function usedUs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  // In ticks of 10 ms: in user mode, and in the kernel.
  return 10_000 * (Number(fields[11]) + Number(fields[12]));
}

function residentBytes(pid: number): number {
  return 1024 * Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
}
