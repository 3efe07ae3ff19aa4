/** The sequences of requests that are sent by gRPC. A seed determines one. */

import type { WatchFilter, WatchId } from "@holdfast/kv/internal";
import { Random } from "@holdfast/virtual";
import type { Answers, Ask, Outcome } from "../comparison.ts";
import { LEASES, RequestDraw } from "../draw-request.ts";
import { AFTER_EXPIRY, ALL, EXPIRY_TTL, requestsBeforeExpiry } from "../expiry.ts";
import { REQUESTS_PER_SEQUENCE, RESET, SEEDS_PER_EXPIRY } from "../sequences.ts";
import type { GrpcPair } from "./grpc-pair.ts";
import { type GrpcRequest, watchOf } from "./grpc-request.ts";

/** Mostly chosen by the server. */
const WATCH_IDS: readonly WatchId[] = [0, 0, 0, 0, 0, 1, 2, -5, 2n ** 62n + 1n];
const UNKNOWN_WATCH = 77;

/** One fits into a fragment, but two don't. */
const LARGE = new Uint8Array(1_100_000);
const TOO_LARGE = new Uint8Array(1_600_000);

export async function runGrpcSequence(
  pair: GrpcPair,
  seed: number,
  ask: Ask<GrpcRequest>,
): Promise<Outcome<GrpcRequest>> {
  const random = new Random(seed);
  let outcome: Outcome<GrpcRequest> = await ask(RESET);
  // What earlier sequences did then no longer matters.
  outcome ??= await ask([{ kind: "compact", revision: pair.revision }]);
  if (seed % SEEDS_PER_EXPIRY === 0) outcome ??= await endLease(random, ask);
  else if (seed % SEEDS_PER_EXPIRY === 1) outcome ??= await ask(largeRequests(random));
  else outcome ??= await useKeys(pair, random, ask);
  if (pair.watchIds.length > 0) outcome ??= await ask([{ kind: "watch-progress" }]);
  return outcome ?? (await ask([{ kind: "watch-close" }]));
}

async function useKeys(
  pair: GrpcPair,
  random: Random,
  ask: Ask<GrpcRequest>,
): Promise<Answers<GrpcRequest> | undefined> {
  const draw = new RequestDraw(random);
  const hasWatches = random.chance(1, 2);
  let difference: Answers<GrpcRequest> | undefined;
  for (let count = 0; count < REQUESTS_PER_SEQUENCE; count++) {
    if (hasWatches && random.chance(1, 4)) difference ??= await ask(watchSteps(pair, random, draw));
    if (random.chance(1, 30)) difference ??= await ask([leaseQuery(random)]);
    difference ??= await ask(draw.next(pair.revision));
  }
  return difference;
}

function watchSteps(pair: GrpcPair, random: Random, draw: RequestDraw): readonly GrpcRequest[] {
  const kind = pair.watchIds.length === 0 ? 0 : random.below(8);
  if (kind === 7) return [{ kind: "watch-progress" }];
  // See the known difference about watches that a compaction has canceled.
  const watchId = pick(random, kind === 6 ? [...pair.watchIds, UNKNOWN_WATCH] : WATCH_IDS);
  if (kind === 6) return [{ kind: "watch-cancel", watchId }];
  if (pair.compacted.has(watchId)) return [];
  // Fewer, because etcd looks at the history only every 100 ms.
  const isPast = random.chance(1, 8);
  const drawn = isPast
    ? draw.pastWatch(pair.revision, pair.compactedRevision)
    : draw.watch(pair.revision);
  const { key, rangeEnd = new Uint8Array(0), startRevision = 0, prevKv = false } = drawn;
  const filters: WatchFilter[] = [];
  if (drawn.noPut === true) filters.push("noput");
  if (drawn.noDelete === true) filters.push("nodelete");
  const flags = { prevKv, fragment: random.chance(1, 4), progressNotify: random.chance(1, 4) };
  const watch = watchOf({ key, rangeEnd, startRevision, filters, watchId, ...flags });
  if (!isPast) return [random.chance(1, 8) ? { ...watch, ...oddity(random) } : watch];
  if (startRevision >= pair.compactedRevision) return [watch];
  // It will be canceled, and its id must not be used again.
  return [{ ...watch, watchId: 0 }, { kind: "watch-progress" }];
}

function oddity(random: Random): Parameters<typeof watchOf>[0] {
  return pick<Parameters<typeof watchOf>[0]>(random, [
    { key: new Uint8Array(0) },
    { key: Uint8Array.of(98), rangeEnd: Uint8Array.of(97 + random.below(2)) },
    { filters: ["nodelete", "noput", "noput"] },
    { filters: ["unknown"] },
  ]);
}

function leaseQuery(random: Random): GrpcRequest {
  if (random.chance(1, 3)) return { kind: "lease-leases" };
  return { kind: "lease-time-to-live", id: pick(random, LEASES), keys: random.chance(1, 2) };
}

/** A revision that one watch gets in fragments, and another one whole. */
function largeRequests(random: Random): readonly GrpcRequest[] {
  const keys = Array.from({ length: 2 + random.below(2) }, (_, at) => Uint8Array.of(97 + at));
  return [
    ...keys.map((key) => ({ kind: "put", key, value: LARGE }) as const),
    { kind: "put", key: ALL.key, value: TOO_LARGE },
    watchOf({ ...ALL, prevKv: true, fragment: true }),
    watchOf({ ...ALL, prevKv: true }),
    { kind: "delete-range", ...ALL },
  ];
}

async function endLease(random: Random, ask: Ask<GrpcRequest>): Promise<Outcome<GrpcRequest>> {
  const startedAt = performance.now();
  const difference = await ask([
    watchOf({ ...ALL, prevKv: true }),
    ...requestsBeforeExpiry(random),
  ]);
  // The lease may already have ended in one of them.
  if (performance.now() - startedAt >= EXPIRY_TTL * 1000) return "late";
  return difference ?? (await ask([{ kind: "watch-deletion" }, ...AFTER_EXPIRY]));
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}
