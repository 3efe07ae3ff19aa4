/** What `holdfast serve` starts, whether its settings are those of Holdfast or of etcd. */

import type { ServerOptions } from "@holdfast/server";
import { formatAddress } from "holdfast/internal";
import type { ServeOptions } from "./serve-options.ts";

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;

export interface Launch {
  readonly server: ServerOptions;
  readonly machineFile: string | undefined;
  readonly logLevel: (typeof LOG_LEVELS)[number];
}

export function launchOf(options: ServeOptions): Launch {
  const { id, dir, listen, client, clientNames, peers, timing, trace, tls } = options;
  const { historyMb, quotaMb } = options;
  const server = {
    id,
    dir,
    listen: formatAddress(listen),
    peers: Object.fromEntries([...peers].map(([peer, at]) => [peer, formatAddress(at)])),
    client: formatAddress(client),
    clientNames,
    timing,
    snapshot: { everyEntries: options.snapshotEntries },
    requestTimeoutMs: options.requestTimeoutMs,
    etcd: { http2: options.http2 },
    ...(historyMb === undefined ? {} : { historyBytesMax: historyMb * 1e6 }),
    ...(quotaMb === undefined ? {} : { quotaBytes: quotaMb * 1e6 }),
    ...(trace === undefined ? {} : { trace }),
    ...(tls === undefined ? {} : { tls }),
  };
  return { server, machineFile: options.machine, logLevel: "info" };
}
