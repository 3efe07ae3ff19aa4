/** Three servers on this machine that take the flags of etcd, and sync to disk by default. */

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { freeAddresses, httpCall, ProgramGroup } from "@holdfast/testkit";
import { residentBytes, usedUs } from "./process-usage.ts";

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
  readonly kill: (at: number) => Promise<void>;
  /** Starts it again, on its directory. Resolves when all are healthy. */
  readonly restart: (at: number) => Promise<void>;
  readonly end: () => Promise<void>;
}

export interface Place {
  readonly name: string;
  readonly dir: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
}

/** Resolves with its name and version, or ends the process with advice. */
export async function etcdVersion(): Promise<string> {
  const { stdout } = await promisify(execFile)(ETCD, ["--version"]).catch(() => {
    console.error(`Can't run ${ETCD}: install it with apt-get install etcd-server, or set --etcd`);
    return process.exit(1);
  });
  return stdout.split("\n")[0] ?? "";
}

/**
 * `command` is a program with its first arguments, and `wrapper` precedes it for the first server.
 * Resolves when all are healthy.
 */
export async function startServers(
  dir: string,
  command: readonly string[] = [ETCD],
  wrapper: readonly string[] = [],
): Promise<EtcdServers> {
  const addresses = await freeAddresses(2 * NAMES.length);
  const urls = addresses.map((address) => `http://${address}`);
  const peers = NAMES.map((name, at) => `${name}=${urls[at]}`).join(",");
  const group = new ProgramGroup();
  for (const [at, name] of NAMES.entries()) {
    const [peerUrl = "", clientUrl = ""] = [urls[at], urls[at + NAMES.length]];
    const place = { name, dir: join(dir, `server-${name}`), peerUrl, clientUrl };
    group.start(name, [...(at === 0 ? wrapper : []), ...command, ...flagsOf(place, peers)]);
  }
  const healthy = async (): Promise<void> => {
    for (const url of urls.slice(NAMES.length)) {
      await group.until(`${url} is healthy`, async () => {
        return (await httpCall(`${url}/health`).catch(() => undefined))?.status === 200;
      });
    }
  };
  await healthy();
  const pids = (): number[] => NAMES.map((name) => group.get(name).pid);
  const sum = (of: (pid: number) => number) => () =>
    pids().reduce((total, pid) => total + of(pid), 0);
  return {
    addresses: addresses.slice(NAMES.length),
    pids,
    cpuUs: sum(usedUs),
    residentBytes: sum(residentBytes),
    kill: async (at) => {
      // etcd ends by itself on a full disk.
      if (!group.get(`${NAMES[at]}`).hasExited) await group.stop(`${NAMES[at]}`);
    },
    restart: (at) => {
      group.restart(`${NAMES[at]}`);
      return healthy();
    },
    end: () => group.killAll(),
  };
}

/** The index of the server that leads. Rejects if none does. */
export async function leaderOf(addresses: readonly string[]): Promise<number> {
  for (const [at, address] of addresses.entries()) {
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return at;
  }
  throw new Error("No server leads");
}

/** `peers` is the initial cluster, as `name=url,...`. */
export function flagsOf({ name, dir, peerUrl, clientUrl }: Place, peers: string): string[] {
  const flags = {
    name,
    "data-dir": dir,
    "initial-cluster": peers,
    "initial-advertise-peer-urls": peerUrl,
    "listen-peer-urls": peerUrl,
    "advertise-client-urls": clientUrl,
    "listen-client-urls": clientUrl,
    logger: "zap",
    "log-level": "panic",
  };
  return Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
}
