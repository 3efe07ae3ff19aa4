/** The sequences of requests that are compared. A seed determines one. */

import { Random } from "@holdfast/virtual";
import type { Answers, Ask, Outcome } from "./comparison.ts";
import { AUTH_END, AUTH_START, AuthDraw } from "./draw-auth.ts";
import { type KeyRequest, LEASES, RequestDraw } from "./draw-request.ts";
import { AFTER_EXPIRY, ALL, EXPIRY_TTL, requestsBeforeExpiry } from "./expiry.ts";
import type { Request } from "./gateway-request.ts";
import type { Pair } from "./pair.ts";
import type { OpenWatch } from "./watch-pair.ts";

export const REQUESTS_PER_SEQUENCE = 20;
/** One of this number of sequences is about users and their rights. */
const SEQUENCES_PER_AUTH = 4;
/** One of this number of seeds waits for the end of a lease. */
export const SEEDS_PER_EXPIRY = 250;

/** A sequence starts without keys, and with one lease. */
export const RESET: readonly KeyRequest[] = [
  { kind: "delete-range", key: new Uint8Array(1), rangeEnd: new Uint8Array(1) },
  ...LEASES.map((id) => ({ kind: "lease-revoke", id }) as const),
  { kind: "lease-grant", id: LEASES[0] ?? 1n, ttl: 5000 },
];

type Difference = Answers<Request> | undefined;

export async function runSequence(
  pair: Pair,
  seed: number,
  ask: Ask<Request>,
): Promise<Outcome<Request>> {
  const random = new Random(seed);
  let difference = await ask(RESET);
  // What earlier sequences did then no longer matters.
  difference ??= await ask([{ kind: "compact", revision: pair.revision }]);
  if (difference !== undefined) return difference;
  if (seed % SEEDS_PER_EXPIRY === 0) return await endLease(pair, random, ask);
  if (random.chance(1, SEQUENCES_PER_AUTH)) return await useAccounts(random, ask);
  return await useKeys(pair, random, ask);
}

async function useKeys(pair: Pair, random: Random, ask: Ask<Request>): Promise<Difference> {
  const draw = new RequestDraw(random);
  // A third of the sequences.
  const watchAt = random.below(3 * REQUESTS_PER_SEQUENCE);
  let watch: OpenWatch | undefined;
  let difference: Difference;
  for (let count = 0; count < REQUESTS_PER_SEQUENCE; count++) {
    if (count === watchAt) {
      watch = draw.watch(pair.revision);
      difference ??= await ask([watch]);
    }
    difference ??= await ask(draw.next(pair.revision));
  }
  // Fewer, because etcd looks at the history only every 100 ms.
  if (watch === undefined && random.chance(1, 12)) {
    watch = draw.pastWatch(pair.revision, pair.compactedRevision);
    difference ??= await ask([watch]);
  }
  return difference ?? (watch && (await endWatch(pair, watch, ask)));
}

/** Leads to another event. If it comes next, none was missing or too many. */
async function endWatch(
  pair: Pair,
  { key, startRevision = 0 }: OpenWatch,
  ask: Ask<Request>,
): Promise<Difference> {
  let difference: Difference;
  do {
    difference = await ask([
      { kind: "put", key },
      { kind: "delete-range", key },
    ]);
  } while (difference === undefined && pair.revision < startRevision);
  return difference;
}

async function useAccounts(random: Random, ask: Ask<Request>): Promise<Difference> {
  const draw = new AuthDraw(random);
  let difference = await ask(AUTH_START);
  for (let count = 0; count < REQUESTS_PER_SEQUENCE; count++) difference ??= await ask(draw.next());
  return difference ?? (await ask(AUTH_END));
}

async function endLease(pair: Pair, random: Random, ask: Ask<Request>): Promise<Outcome<Request>> {
  const startedAt = performance.now();
  const difference = await ask([
    { kind: "watch", ...ALL, prevKv: true },
    ...requestsBeforeExpiry(random),
  ]);
  // The lease may already have ended in etcd.
  if (performance.now() - startedAt >= EXPIRY_TTL * 1000) return "late";
  return difference ?? (await pair.expire(EXPIRY_TTL)) ?? (await ask(AFTER_EXPIRY));
}
