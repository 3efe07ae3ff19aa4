/** `holdfast status`: shows the leader and the progress of each node. */

import { isStatusPage } from "@holdfast/server/internal";
import { callAt, parseAddress, type StatusSummary } from "holdfast/internal";
import type { TlsOptions } from "holdfast/replica";
import { EXIT_FAILED, lineOf } from "../program/cli-error.ts";
import type { Command } from "../program/command.ts";
import type { Settings } from "../program/flags.ts";
import { printLine, table } from "../program/output.ts";
import { PEER_FLAGS, peersIn } from "../remote/any-node.ts";
import { ENDPOINTS_FLAG, endpointsIn } from "../remote/endpoints.ts";
import { parseTls } from "../remote/tls-flags.ts";

/** A server that doesn't respond within this time counts as unreachable. */
const RESPONSE_TIMEOUT_MS = 2000;
const OLDER_RELEASE = "runs an older release: use holdfast member list";
const HUNG_UP = ["UND_ERR_SOCKET", "ECONNRESET"];

/** The status of one server, or why there is none. */
export interface EndpointStatus {
  readonly endpoint: string;
  readonly status?: StatusSummary;
  readonly error?: string;
}

export const status: Command = {
  call: "holdfast status",
  summary: "Show the leader and the progress of each node; fails if there is no leader",
  flags: [ENDPOINTS_FLAG, ...PEER_FLAGS, { name: "json", help: "Print JSON" }],
  examples: [
    "holdfast status",
    "holdfast status --endpoints 127.0.0.1:7001 --json",
    "holdfast status --peer 10.0.0.1:7101,10.0.0.2:7101,10.0.0.3:7101",
  ],
  async run(settings) {
    const statuses = await Promise.all(askAll(settings));
    const leader = leaderOf(statuses);
    if (settings.has("json")) {
      printLine(JSON.stringify({ leader: leader ?? null, endpoints: statuses }, undefined, 2));
    } else {
      printLine(render(statuses));
      for (const line of problemsOf(statuses)) printLine(line);
      const isUnknown = statuses.some(({ error }) => error === OLDER_RELEASE);
      if (leader === undefined) printLine(isUnknown ? "the leader is unknown" : "no leader");
    }
    return leader === undefined ? EXIT_FAILED : 0;
  },
};

function askAll(settings: Settings): readonly Promise<EndpointStatus>[] {
  const tls = parseTls(settings);
  const hasEndpoints = settings.has(ENDPOINTS_FLAG.name);
  const peers = hasEndpoints && !settings.has("peer") ? undefined : peersIn(settings);
  const endpoints = hasEndpoints || peers === undefined ? endpointsIn(settings) : [];
  return [
    ...endpoints.map((endpoint) => askServer(endpoint, tls)),
    ...(peers ?? []).map((peer) => askPeer(peer, tls)),
  ];
}

async function askPeer(endpoint: string, tls: TlsOptions | undefined): Promise<EndpointStatus> {
  try {
    const summary = await callAt(parseAddress(endpoint), { call: "status" }, tls);
    return { endpoint, status: summary as StatusSummary };
  } catch (error) {
    const reason = lineOf(error).replace(`${endpoint}: `, "");
    return { endpoint, error: reason.startsWith("Unknown request") ? OLDER_RELEASE : reason };
  }
}

async function askServer(endpoint: string, tls: TlsOptions | undefined): Promise<EndpointStatus> {
  try {
    const response = await fetch(`http://${endpoint}/status`, {
      signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
    });
    const page: unknown = await response.json().catch(() => undefined);
    if (!response.ok)
      return { endpoint, error: errorMessageIn(page) ?? `HTTP status ${response.status}` };
    if (!isStatusPage(page)) return { endpoint, error: "not a holdfast server" };
    return { endpoint, status: page };
  } catch (error) {
    const reason = reasonOf(error);
    // A peer port hangs up on HTTP, and it is the only port of an application's member.
    return HUNG_UP.includes(reason) ? await askPeer(endpoint, tls) : { endpoint, error: reason };
  }
}

/** Message of an error response from a Holdfast server. */
function errorMessageIn(page: unknown): string | undefined {
  if (typeof page !== "object" || page === null || !("message" in page)) return undefined;
  return String(page.message);
}

/** `fetch` puts the actual reason into `cause`. */
function reasonOf(error: unknown): string {
  if (error instanceof Error && error.name === "TimeoutError") {
    return `no response in ${RESPONSE_TIMEOUT_MS} ms`;
  }
  const cause = error instanceof Error ? error.cause : undefined;
  if (cause instanceof Error && "code" in cause) return String(cause.code);
  return lineOf(error);
}

/**
 * The leader according to the server with the highest term. Undefined if that one doesn't know any.
 */
export function leaderOf(statuses: readonly EndpointStatus[]): number | undefined {
  const term = Math.max(...statuses.map((one) => one.status?.term ?? 0));
  const newest = statuses.filter((one) => one.status?.term === term);
  const leader = newest.find((one) => (one.status?.leader ?? 0) !== 0);
  return leader?.status?.leader;
}

/** Problems that the table has no column for. */
function problemsOf(statuses: readonly EndpointStatus[]): readonly string[] {
  return statuses.flatMap(({ endpoint, status: page }) =>
    (page?.explanation ?? []).map((text) => `${endpoint}: ${text}`),
  );
}

function render(statuses: readonly EndpointStatus[]): string {
  const header = [
    "endpoint",
    "id",
    "role",
    "term",
    "leader",
    "commit",
    "applied",
    "log",
    "snapshot",
  ];
  return table(
    header,
    statuses.map(({ endpoint, status: page, error }) => {
      if (page === undefined) return [endpoint, "-", error ?? "unreachable"];
      return [
        endpoint,
        String(page.id),
        page.state === "running" ? page.role : page.state,
        String(page.term),
        page.leader === 0 ? "-" : String(page.leader),
        String(page.commit),
        String(page.applied),
        page.log.last < page.log.first ? "empty" : `${page.log.first}..${page.log.last}`,
        page.snapshot === null ? "-" : `${page.snapshot.index} (${page.snapshot.bytes} bytes)`,
      ];
    }),
  );
}
