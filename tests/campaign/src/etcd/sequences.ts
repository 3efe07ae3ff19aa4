/** The sequences of requests that are compared. A seed determines one. */

import type { WatchId } from "@holdfast/kv";
import { Random } from "@holdfast/virtual";
import { AUTH_END, AUTH_START, AuthDraw } from "./draw-auth.ts";
import { LEASES, RequestDraw } from "./draw-request.ts";
import type { Answers, Pair } from "./pair.ts";
import { bytes, type Request, watchOf } from "./request.ts";

/** Sends requests to both, and returns the first difference. */
export type Ask = (requests: readonly Request[]) => Promise<Answers | undefined>;

/**
 * The first difference of a sequence. `late` means that the machine was too busy for a comparison
 * that depends on time, and that the pair can't be used again.
 */
export type Outcome = Answers | "late" | undefined;

const REQUESTS_PER_SEQUENCE = 20;
/** Sequences about users are few and long, as each begins with hashing passwords. */
const SEEDS_PER_AUTH = 20;
const REQUESTS_PER_AUTH = 150;
/** One of this number of seeds waits for the end of a lease, and one has large values. */
const SEEDS_PER_EXPIRY = 250;
/** In s. Enough for a few requests, unless the machine is very busy. */
const EXPIRY_TTL = 3;

const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
const [LONG, SHORT] = LEASES as [bigint, bigint];

/** A sequence starts without keys, and with one lease. */
const RESET: readonly Request[] = [
  { kind: "delete-range", ...ALL },
  ...LEASES.map((id) => ({ kind: "lease-revoke", id }) as const),
  { kind: "lease-grant", id: LONG, ttl: 5000 },
];

/** Mostly chosen by the server. */
const WATCH_IDS: readonly WatchId[] = [0, 0, 0, 0, 0, 1, 2, -5, 2n ** 63n - 1n, -(2n ** 63n)];
const UNKNOWN_WATCH = 77;
const DISTANT_WATCH = 78;

/** One fits into a fragment, but two don't. */
const LARGE = new Uint8Array(1_100_000);
const TOO_LARGE = new Uint8Array(1_600_000);

export async function runSequence(pair: Pair, seed: number, ask: Ask): Promise<Outcome> {
  const random = new Random(seed);
  let outcome: Outcome = await ask(RESET);
  // What earlier sequences did then no longer matters.
  outcome ??= await ask([{ kind: "compact", revision: pair.revision }]);
  if (seed % SEEDS_PER_EXPIRY === 0) outcome ??= await endLease(random, ask);
  else if (seed % SEEDS_PER_EXPIRY === 1) outcome ??= await ask(largeRequests(random));
  else if (seed % SEEDS_PER_AUTH === 2) outcome ??= await ask(authRequests(pair, random));
  else outcome ??= await useKeys(pair, random, ask);
  if (pair.watchIds.length > 0) outcome ??= await ask([{ kind: "watch-progress" }]);
  return outcome ?? (await ask([{ kind: "watch-close" }]));
}

async function useKeys(pair: Pair, random: Random, ask: Ask): Promise<Answers | undefined> {
  const draw = new RequestDraw(random, pair.isOld);
  const hasWatches = random.chance(1, 2);
  let difference: Answers | undefined;
  for (let count = 0; count < REQUESTS_PER_SEQUENCE; count++) {
    if (hasWatches && random.chance(1, 4)) difference ??= await ask(watchSteps(pair, random, draw));
    if (random.chance(1, 30)) difference ??= await ask([leaseQuery(random)]);
    difference ??= await ask(draw.next(pair.revision));
  }
  return difference;
}

function authRequests({ isOld }: Pair, random: Random): readonly Request[] {
  const draw = new AuthDraw(random, isOld);
  const drawn = Array.from({ length: REQUESTS_PER_AUTH }, () => draw.next());
  return [...AUTH_START, ...drawn.flat(), ...AUTH_END];
}

function watchSteps(pair: Pair, random: Random, draw: RequestDraw): readonly Request[] {
  const kind = pair.watchIds.length === 0 ? 0 : random.below(8);
  if (kind === 7) return [{ kind: "watch-progress" }];
  const watchId = pick(random, kind === 6 ? [...pair.watchIds, UNKNOWN_WATCH] : WATCH_IDS);
  if (kind === 6) return [{ kind: "watch-cancel", watchId }];
  // Fewer, because etcd looks at the history only every 100 ms.
  const isPast = random.chance(1, 8);
  const drawn = isPast
    ? draw.pastWatch(pair.revision, pair.compactedRevision)
    : draw.watch(pair.revision);
  const watch = { ...drawn, watchId };
  if (!isPast && random.chance(1, 12)) {
    // It never begins, and until it is canceled there is no progress.
    const startRevision = pick(random, [2 ** 32 + 2, 2 ** 63]);
    const put = { kind: "put", key: watch.key } as const;
    const cancel = { kind: "watch-cancel", watchId: DISTANT_WATCH } as const;
    return [{ ...watch, startRevision, watchId: DISTANT_WATCH }, put, cancel];
  }
  if (!isPast) return [random.chance(1, 8) ? { ...watch, ...oddity(random) } : watch];
  if (watch.startRevision >= pair.compactedRevision) return [watch];
  // Until both have canceled it, they could disagree on whether its id is free.
  return [watch, { kind: "watch-progress" }];
}

function oddity(random: Random): Parameters<typeof watchOf>[0] {
  return pick<Parameters<typeof watchOf>[0]>(random, [
    { key: new Uint8Array(0) },
    { key: Uint8Array.of(98), rangeEnd: Uint8Array.of(97 + random.below(2)) },
    { filters: ["nodelete", "noput", "noput"] },
    { filters: ["unknown"] },
  ]);
}

function leaseQuery(random: Random): Request {
  if (random.chance(1, 3)) return { kind: "lease-leases" };
  return { kind: "lease-time-to-live", id: pick(random, LEASES), keys: random.chance(1, 2) };
}

/** A revision that one watch gets in fragments, and another one whole. */
function largeRequests(random: Random): readonly Request[] {
  const keys = Array.from({ length: 2 + random.below(2) }, (_, at) => Uint8Array.of(97 + at));
  return [
    ...keys.map((key) => ({ kind: "put", key, value: LARGE }) as const),
    { kind: "put", key: ALL.key, value: TOO_LARGE },
    watchOf({ ...ALL, prevKv: true, fragment: true }),
    watchOf({ ...ALL, prevKv: true }),
    { kind: "delete-range", ...ALL },
  ];
}

/** Puts keys with a lease, with another one and without, and waits until the first one ends. */
async function endLease(random: Random, ask: Ask): Promise<Outcome> {
  const puts = Array.from({ length: 10 }, (): Request => {
    const key = bytes(pick(random, [..."abcdef"]));
    return { kind: "put", key, lease: pick(random, [0n, LONG, SHORT, SHORT]) };
  });
  const startedAt = performance.now();
  const difference = await ask([
    watchOf({ ...ALL, prevKv: true }),
    { kind: "lease-grant", id: SHORT, ttl: EXPIRY_TTL },
    ...puts,
    // At least one key, so that the end of the lease is an event.
    { kind: "put", key: bytes("f"), lease: SHORT },
  ]);
  // The lease may already have ended in one of them.
  if (performance.now() - startedAt >= EXPIRY_TTL * 1000) return "late";
  const afterwards: readonly Request[] = [
    { kind: "watch-deletion" },
    { kind: "range", ...ALL },
    { kind: "lease-keep-alive", id: SHORT },
    { kind: "lease-keep-alive", id: LONG },
    { kind: "lease-revoke", id: SHORT },
  ];
  return difference ?? (await ask(afterwards));
}

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}
