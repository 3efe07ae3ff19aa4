/** `/version`, `/health`, `/livez` and `/readyz`, with the parameters and answers of etcd. */

import type { NodeStatus } from "@holdfast/node";
import { arrivals, oneLine, sentence } from "@holdfast/node";
import { messageOf } from "@holdfast/replica";
import { CLUSTER_VERSION, isLearner, SERVER_VERSION } from "../etcd/standing.ts";
import type { KvService } from "../service/kv-service.ts";
import type { HttpRequest } from "./http-messages.ts";
import type { ApiResponse, StreamedResponse } from "./response-writer.ts";
import { getRoute, type Route } from "./routes.ts";

/** Returns or throws why it fails. */
type Check = (service: KvService) => Promise<string | undefined> | string | undefined;
type Checks = readonly (readonly [name: string, check: Check])[];

const STOPPED = "has stopped";

const PROBES: Readonly<Record<string, Checks>> = {
  // A member that waits for its first state can't read either, but a restart wouldn't help it.
  "/livez": [["serializable_read", whyStopped]],
  "/readyz": [
    ["data_corruption", (service) => whyAlarmed(service, ["NOSPACE"])],
    ["serializable_read", whyNoLocalRead],
    ["linearizable_read", whyNoRead],
    ["non_learner", whyNoVote],
  ],
};

export function healthRoutes(service: KvService): [string, Route][] {
  const version = {
    etcdserver: SERVER_VERSION,
    etcdcluster: CLUSTER_VERSION,
    storage: CLUSTER_VERSION,
  };
  const probes = Object.entries(PROBES).flatMap(([path, checks]) => [
    getRoute(path, (request) => probe(service, checks, queryOf(request))),
    ...checks.map((one) =>
      getRoute(`${path}/${one[0]}`, (request) => probe(service, [one], queryOf(request))),
    ),
  ]);
  return [
    getRoute("/version", () => ({ status: 200, body: version })),
    getRoute("/health", (request) => health(service, queryOf(request))),
    ...probes,
  ];
}

function queryOf({ url = "" }: HttpRequest): URLSearchParams {
  return new URLSearchParams(url.includes("?") ? url.slice(url.indexOf("?")) : "");
}

async function health(service: KvService, query: URLSearchParams): Promise<ApiResponse> {
  const check = query.get("serializable") === "true" ? whyNoLocalRead : whyTroubled;
  const reason = whyAlarmed(service, query.getAll("exclude")) ?? (await failureOf(check, service));
  if (reason === undefined) return { status: 200, body: { health: "true" } };
  return { status: 503, body: { health: "false", reason } };
}

async function probe(
  service: KvService,
  checks: Checks,
  query: URLSearchParams,
): Promise<StreamedResponse> {
  const excluded = query.getAll("exclude");
  let report = "";
  let isOk = true;
  for (const [name, check] of checks) {
    if (excluded.includes(name)) continue;
    const failure = await failureOf(check, service);
    report += failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
    isOk &&= failure === undefined;
  }
  const headers = {
    "content-type": "text/plain; charset=utf-8",
    "x-content-type-options": "nosniff",
  };
  if (!isOk) return { status: 503, headers, chunks: [report] };
  return { status: 200, headers, chunks: [`${query.has("verbose") ? report : ""}ok\n`] };
}

async function failureOf(check: Check, service: KvService): Promise<string | undefined> {
  try {
    const failure = await check(service);
    return failure && oneLine(failure);
  } catch (error) {
    return oneLine(messageOf(error));
  }
}

/** Not the quota: all members would fail at once, and no client could delete keys through them. */
function whyAlarmed({ store }: KvService, excluded: readonly string[]): string | undefined {
  const types = store.local.alarms.map(({ type }) => type.toUpperCase());
  const type = types.find((one) => one !== "NONE" && !excluded.includes(one));
  return type && `ALARM ${type}`;
}

/** With discovery, each replica beyond the third is a learner that is meant to serve clients. */
function whyNoVote(service: KvService): string | undefined {
  return isLearner(service) && !service.node.hasDiscovery ? "not supported for learner" : undefined;
}

function whyStopped(service: KvService): string | undefined {
  const status = service.node.status();
  const hasEnded = status.state === "failed" || status.state === "closed";
  return hasEnded ? (troubleIn(status, service) ?? sentence(status.id, STOPPED)) : undefined;
}

function whyNoLocalRead(service: KvService): string | undefined {
  return whyStopped(service) ?? service.checkState();
}

async function whyTroubled(service: KvService): Promise<string | undefined> {
  await arrivals();
  return troubleIn(service.node.status(), service);
}

/** These routes are open to anyone, and the error that stopped a member may quote its data. */
function troubleIn({ id, trouble, failure }: NodeStatus, { store }: KvService): string | undefined {
  const isPrivate = failure !== undefined && store.local.auth.isEnabled;
  return trouble && sentence(id, isPrivate ? `${STOPPED}: its log says why` : trouble);
}

/** Known trouble comes first, because the read would take its whole time limit to fail. */
async function whyNoRead(service: KvService): Promise<string | undefined> {
  return (await whyTroubled(service)) ?? (await service.ask(() => undefined));
}
