/** The settings of etcd 3.4 to 3.7, without `experimental-`, and what becomes of each. */

import type { EtcdSettings } from "./etcd-settings.ts";
import { lacksCertificate, TLS_HONORED, TLS_IGNORED } from "./tls-settings.ts";

export interface Treatment {
  readonly kind: "honored" | "ignored" | "refused";
  /** As a flag, it needs no value. */
  readonly isSwitch: boolean;
  /** What to do instead of a setting that is refused. */
  readonly remedy?: string;
  /** Values at which it asks for nothing, besides an empty one and a switch that is off. */
  readonly off?: RegExp;
  /** Whether a setting that is otherwise refused is only ignored among these. */
  readonly isHarmless?: (settings: EtcdSettings) => boolean;
}

/** In these lists, a `?` marks a switch. */
const HONORED = `
  config-file name data-dir listen-client-urls advertise-client-urls listen-peer-urls
  initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token
  election-timeout heartbeat-interval
  listen-metrics-urls watch-progress-notify-interval quota-backend-bytes auto-compaction-mode
  auto-compaction-retention max-request-bytes max-txn-ops log-level debug? snapshot-count
  host-whitelist`;

const IGNORED = `
  max-snapshots max-wals backend-batch-interval backend-batch-limit backend-bbolt-freelist-type
  pre-vote? initial-election-tick-advance? strict-reconfig-check? logger log-outputs log-output
  log-format log-package-levels enable-log-rotation? log-rotation-config-json metrics enable-pprof?
  grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout feature-gates
  initial-corrupt-check? corrupt-check-time compact-hash-check-enabled? compact-hash-check-time
  enable-v2? enable-v2v3 v2-deprecation enable-grpc-gateway? max-concurrent-streams max-learners
  socket-reuse-port? socket-reuse-address? raft-read-timeout raft-write-timeout bcrypt-cost
  auth-token-ttl self-signed-cert-validity enable-lease-checkpoint? enable-lease-checkpoint-persist?
  compaction-batch-limit compaction-sleep-interval warning-apply-duration
  warning-unary-request-duration downgrade-check-time memory-mlock? snapshot-catchup-entries
  txn-mode-write-with-shared-buffer? bootstrap-defrag-threshold-megabytes unsafe-no-fsync?
  stop-grpc-service-on-defrag? wait-cluster-ready-timeout set-member-localaddr?
  enable-distributed-tracing? distributed-tracing-address distributed-tracing-service-name
  distributed-tracing-instance-id distributed-tracing-sampling-rate discovery-fallback
  discovery-proxy discovery-srv-name proxy-failure-wait proxy-refresh-interval proxy-dial-timeout
  proxy-write-timeout proxy-read-timeout discovery-dial-timeout discovery-request-timeout
  discovery-keepalive-time discovery-keepalive-timeout discovery-insecure-transport?
  discovery-insecure-skip-tls-verify? discovery-cert discovery-key discovery-cacert discovery-user
  discovery-password`;

type Refusal = readonly [
  names: string,
  remedy: string,
  unless?: Pick<Treatment, "off" | "isHarmless">,
];

const MAKE_CERTIFICATES = "make certificates, and pass their files";

const REFUSED: readonly Refusal[] = [
  ["peer-skip-client-san-verification?", "put the host of each member into its certificate"],
  // etcd makes a certificate only for an https URL that has none.
  ["auto-tls?", MAKE_CERTIFICATES, { isHarmless: (all) => !lacksCertificate(all, "client") }],
  ["peer-auto-tls?", MAKE_CERTIFICATES, { isHarmless: (all) => !lacksCertificate(all, "peer") }],
  // etcd reads no options of simple tokens.
  ["auth-token", "remove it; Holdfast has its own kind of tokens", { off: /^simple(,|$)/ }],
  [
    "cors",
    "remove it; web pages of other origins need a proxy",
    { isHarmless: (all) => all.list("cors").includes("*") },
  ],
  ["force-new-cluster?", "remove it; if a majority is lost, use holdfast recover"],
  [
    "discovery discovery-srv discovery-token discovery-endpoints",
    "list the members in initial-cluster",
  ],
  ["proxy", "let clients connect to the members", { off: /^off$/ }],
  ["wal-dir", "remove it, and put data-dir on that disk"],
  ["listen-client-http-urls", "add these URLs to listen-client-urls, which serve HTTP too"],
];

export const ETCD_SETTINGS: ReadonlyMap<string, Treatment> = new Map([
  ...rowsOf(HONORED, { kind: "honored" }),
  ...rowsOf(TLS_HONORED, { kind: "honored" }),
  ...rowsOf(IGNORED, { kind: "ignored" }),
  ...rowsOf(TLS_IGNORED, { kind: "ignored" }),
  ...REFUSED.flatMap(([names, remedy, unless]) =>
    rowsOf(names, { kind: "refused", remedy, ...unless }),
  ),
]);

/** The name in {@link ETCD_SETTINGS}, if it is there. */
export function plainName(name: string): string {
  return name.replace(/^experimental-/, "");
}

function rowsOf(names: string, treatment: Omit<Treatment, "isSwitch">): [string, Treatment][] {
  return (names.match(/\S+/g) ?? []).map((name) => [
    name.replace("?", ""),
    { isSwitch: name.endsWith("?"), ...treatment },
  ]);
}
