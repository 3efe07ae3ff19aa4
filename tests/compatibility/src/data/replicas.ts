/** Replicas that find each other by a name, which this process resolves to loopback addresses. */

import dns from "node:dns";
import { type BackupOptions, type Member, open } from "holdfast";
import { type FeeCommands, type FeeQueries, fees } from "./fees.ts";
import { until } from "./surroundings.ts";

export type Replica = Member<FeeCommands, FeeQueries>;

interface Deployment {
  readonly dir: string;
  readonly port: number;
  /** The last byte of each replica's IP address. The first three replicas are numbered. */
  readonly hosts: readonly number[];
  readonly backup?: BackupOptions;
}

const NAME = "replicas.test";
const { lookup } = dns;

/** Resolves when all are ready. Deployments that run together must have the same hosts. */
export async function deploy({
  dir,
  port,
  hosts,
  backup,
}: Deployment): Promise<[Replica, ...Replica[]]> {
  const found = hosts.map((host) => ({ address: `127.0.0.${host}`, family: 4 }));
  Reflect.set(dns, "lookup", (host: string, options: object, done: (...all: unknown[]) => void) =>
    host === NAME ? setImmediate(done, null, found) : lookup(host, options, done),
  );
  const replicas = await Promise.all(
    found.map(({ address }, at) =>
      open({
        ...(at < 3 && { id: at + 1 }),
        dir: `${dir}/${at + 1}`,
        discover: `${NAME}:${port}`,
        listen: `${address}:${port}`,
        machine: fees(),
        backup,
      }),
    ),
  );
  await until(() => replicas.every((one) => one.status().trouble === undefined));
  return replicas as [Replica, ...Replica[]];
}
