/** Redis and Postgres on this machine, each as a primary and one replica that sync every write. */

import { execFileSync } from "node:child_process";
import { chownSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { freeAddresses, type ProgramGroup } from "@holdfast/testkit";

/** Set by `--redis FILE` and `--postgres DIR`, and otherwise empty. */
export const REDIS: string = process.env["REDIS_SERVER"] ?? "";
export const POSTGRES: string = process.env["POSTGRES_BIN"] ?? "";

const HOST = "127.0.0.1";
/** Postgres refuses to run as root, so root runs it as the user `nobody`. */
const OWNER = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined;

/** Resolves with the URL of the primary once the replica follows it. */
export async function startRedis(
  group: ProgramGroup,
  dir: string,
  { hasReplica = true }: { readonly hasReplica?: boolean } = {},
): Promise<string> {
  console.log(String(execFileSync(REDIS, ["--version"])).trim());
  const [primary = "", replica = ""] = await freePorts();
  const start = (port: string, ready: string, ...flags: string[]): Promise<void> => {
    mkdirSync(join(dir, port));
    const place = ["--bind", HOST, "--port", port, "--dir", join(dir, port)];
    const syncs = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""];
    const server = group.start(`redis-${port}`, [REDIS, ...place, ...syncs, ...flags]);
    return group.until(ready, () => server.output.includes(ready));
  };
  await start(primary, "Ready to accept", "--repl-diskless-sync-delay", "0");
  if (hasReplica)
    await start(replica, "AOF rewrite finished successfully", "--replicaof", HOST, primary);
  return `redis://${HOST}:${primary}`;
}

/** Resolves with the URL of the primary once its commits wait for the replica's sync. */
export async function startPostgres(group: ProgramGroup, dir: string): Promise<string> {
  if (OWNER !== undefined) chownSync(dir, OWNER.uid, OWNER.gid);
  const options = { cwd: dir, env: { LC_ALL: "C" }, ...OWNER };
  const run = (program: string, ...args: string[]): string =>
    String(execFileSync(join(POSTGRES, program), args, options));
  const start = (port: string) => {
    const flags = ["-D", port, "-h", HOST, "-p", port, "-k", "", "--synchronous_standby_names=*"];
    return group.start(`postgres-${port}`, [join(POSTGRES, "postgres"), ...flags], options);
  };
  console.log(run("postgres", "--version").trim());
  const [primary = "", replica = ""] = await freePorts();
  const url = `postgres://bench@${HOST}:${primary}/postgres`;
  run("initdb", "-D", primary, "--username=bench", "--auth=trust");
  const server = start(primary);
  const logs = (text: string) => group.until(text, () => server.output.includes(text));
  await logs("ready to accept connections");
  run("pg_basebackup", "-D", replica, "-d", url, "--write-recovery-conf", "--checkpoint=fast");
  start(replica);
  await logs("is now a synchronous standby");
  return url;
}

async function freePorts(): Promise<readonly string[]> {
  return (await freeAddresses(2)).map((address) => address.slice(address.lastIndexOf(":") + 1));
}
