/** Turns etcd's settings into the options of a server, with etcd's defaults. */

import { DEFAULTS } from "@holdfast/raft";
import type { InternalServerOptions } from "@holdfast/server";
import { attempt, readAll } from "../../program/refusals.ts";
import { type EtcdSettings, urlText } from "./etcd-settings.ts";
import { clientTlsIn, hasHttps } from "./tls-settings.ts";

/** All but those that say which member this is, and how its peers connect. */
export type EtcdOptions = Omit<InternalServerOptions, "id" | "peers" | "listen" | "tls">;
type ForEtcd = NonNullable<InternalServerOptions["etcd"]>;
type Note = (line: string) => void;

const CLIENT_URL = "http://localhost:2379";
const HOUR_MS = 3_600_000;
/** A command has a little more than its request. */
const COMMAND_EXTRA_BYTES = 64 << 10;
const REQUEST_BYTES_MAX = 32 << 20;

/** Throws `UsageError`. `note` gets a line for each value that means something else in etcd. */
export function etcdOptions(settings: EtcdSettings, note: Note): EtcdOptions {
  const urlsIn = (name: string): string[] => settings.urls(name).map(urlText);
  const [name, dir, listen, advertise, listenMetrics, clientTls, ...rest] = readAll(
    () => nameIn(settings),
    () => dataDirIn(settings),
    () => urlsIn("listen-client-urls"),
    () => urlsIn("advertise-client-urls"),
    () => urlsIn("listen-metrics-urls"),
    () => (hasHttps(settings, "client") ? clientTlsIn(settings) : undefined),
    () => settings.integer("quota-backend-bytes"),
    () => settings.integer("snapshot-count", 0),
    () => limitsIn(settings, note),
    () => hostsIn(settings, note),
    () => timingIn(settings),
    () => compactionIn(settings, note),
  );
  const [quota, everyEntries, limits, clientNames, timing, autoCompaction] = rest;
  const commandBytesMax = (limits.requestBytesMax ?? 0) + COMMAND_EXTRA_BYTES;
  return {
    dir,
    client: listen.length > 0 ? listen : [CLIENT_URL],
    advertise: advertise.length > 0 ? advertise : undefined,
    clientNames,
    clientTls,
    timing,
    etcd: {
      name,
      listenMetrics,
      limits,
      autoCompaction,
      ...(!settings.isOn("client-cert-auth") && { ignoresCertificateNames: true }),
    },
    ...(quota && { quotaBytes: quota < 0 ? Number.POSITIVE_INFINITY : quota }),
    ...(everyEntries && { snapshot: { everyEntries } }),
    ...(commandBytesMax > DEFAULTS.commandBytesMax && { limits: { commandBytesMax } }),
  };
}

export function nameIn(settings: EtcdSettings): string {
  return settings.text("name") ?? "default";
}

export function dataDirIn(settings: EtcdSettings): string {
  return settings.path("data-dir") ?? `${nameIn(settings)}.etcd`;
}

function timingIn(settings: EtcdSettings): NonNullable<InternalServerOptions["timing"]> {
  const electionIn = (): number => settings.integer("election-timeout", 10, HOUR_MS) ?? 1000;
  // If the election timeout is wrong, the heartbeat is checked against the longest one.
  const heartbeatMsMax = Math.floor((attempt(electionIn, []) ?? HOUR_MS) / 2);
  const [electionTimeoutMs, given] = readAll(electionIn, () =>
    settings.integer("heartbeat-interval", 1, heartbeatMsMax),
  );
  const heartbeatMs = given ?? Math.min(100, Math.floor(electionTimeoutMs / 5));
  return { electionTimeoutMs, electionTimeoutMaxMs: 2 * electionTimeoutMs, heartbeatMs };
}

function hostsIn(settings: EtcdSettings, note: Note): readonly string[] {
  const hosts = settings.list("host-whitelist");
  if (hosts.length > 0 && !hosts.includes("*")) {
    const source = settings.sourceOf("host-whitelist");
    note(`also answers to IP addresses, localhost and the hosts in its URLs, besides ${source}`);
  }
  return hosts;
}

function limitsIn(settings: EtcdSettings, note: Note): NonNullable<ForEtcd["limits"]> {
  const limitIn = (name: string): number | undefined => {
    const limit = settings.integer(name, 0);
    if (limit === 0) {
      note(
        `uses the default for ${settings.sourceOf(name)}: at 0, etcd refuses every such request`,
      );
    }
    return limit;
  };
  const [bytes = 0, operationsMax, progressMs = 0] = readAll(
    () => limitIn("max-request-bytes"),
    () => limitIn("max-txn-ops"),
    () => settings.durationMs("watch-progress-notify-interval", "ns"),
  );
  if (bytes > REQUEST_BYTES_MAX) {
    note(`takes requests of up to 32 MiB, less than ${settings.sourceOf("max-request-bytes")}`);
  }
  return {
    ...(bytes > 0 && { requestBytesMax: Math.min(bytes, REQUEST_BYTES_MAX) }),
    ...(operationsMax && { operationsMax }),
    // etcd has the same minimum. The maximum is that of a timer.
    ...(progressMs > 0 && { progressMs: Math.min(Math.max(progressMs, 100), 2 ** 31 - 1) }),
  };
}

function compactionIn(settings: EtcdSettings, note: Note): ForEtcd["autoCompaction"] {
  const [modeName, name] = ["auto-compaction-mode", "auto-compaction-retention"];
  const [mode = "periodic"] = readAll(
    () => settings.choice(modeName, ["periodic", "revision"]),
    () => checkRetention(settings, name),
  );
  const source = settings.sourceOf(name);
  const ms = settings.durationMs(name, mode === "periodic" ? "h" : "ns") ?? 0;
  if (ms === 0) return undefined;
  if (settings.isEmpty(modeName)) {
    note(`compacts periodically, although ${source} has no ${modeName}: etcd 3.5 would not`);
  }
  if (mode === "periodic") return { mode, retention: ms };
  // etcd reads a duration in this mode too, and takes its nanoseconds for revisions.
  const retention = Math.min(Math.round(ms * 1e6), Number.MAX_SAFE_INTEGER);
  if (/\D$/.test(settings.text(name) ?? "")) {
    note(`keeps ${retention} revisions, as etcd would: for a time in ${source}, use mode periodic`);
  }
  return { mode, retention };
}

/** The unit of a bare number depends on the mode, but whether the value is valid doesn't. */
function checkRetention(settings: EtcdSettings, name: string): void {
  if ((settings.durationMs(name, "h") ?? 0) >= 0) return;
  throw settings.error(name, "must not be negative: 0 turns compaction off");
}
