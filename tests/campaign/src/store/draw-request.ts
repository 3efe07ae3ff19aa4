/** Draws what simulated clients ask the store for. */

import type { Caller, Command, KeyRange, RangeRequest } from "@holdfast/kv";
import type { Random } from "@holdfast/virtual";
import type { Replay } from "./replay.ts";
import { NO_SPACE, ROLE, ROOT, USER } from "./users.ts";

export type Request = Command | ({ readonly kind: "range" } & RangeRequest);

const KEYS = 8;
/** Short, so that they end during a run. */
const TTLS_S = [2, 2, 3, 4];
/** Clients use only the newest leases, or most would have ended. */
const LEASES = 4;
/** Compactions leave up to so many revisions. */
const LEFT = 8;
/** Commands between two alarms, and until an alarm ends. */
const FULL_EVERY = 50;
const FULL_FOR = 5;

export class RequestDraw {
  readonly #replay: Replay;
  readonly #valueBytes: number;
  /** Of 1000. */
  readonly #reads: number;
  /** Also draws requests whose outcome or order depends on values. */
  readonly #usesValues: boolean;
  #nth = 0;
  #leases = 0;

  constructor(
    replay: Replay,
    { valueBytes, reads }: { valueBytes: number; reads: number },
    usesValues = false,
  ) {
    this.#usesValues = usesValues;
    this.#replay = replay;
    this.#valueBytes = Math.max(8, valueBytes);
    this.#reads = reads;
  }

  next(random: Random): Request {
    this.#nth++;
    if (random.below(1000) < this.#reads) return this.#read(random);
    return this.#usesValues && random.chance(1, 5) ? this.#byValue(random) : this.#write(random);
  }

  /** Who sends the request. A permission may change before it is carried out. */
  caller(random: Random): Caller {
    const { revision } = this.#replay.model.auth;
    return { user: random.chance(1, 3) ? USER : ROOT, authRevision: revision };
  }

  #read(random: Random): Request {
    const { seenRevision } = this.#replay;
    const revision = Math.max(1, seenRevision - random.below(2 * LEFT));
    const limit = random.below(KEYS);
    return {
      kind: "range",
      ...drawRange(random),
      ...(random.chance(1, 2) && { revision }),
      ...(random.chance(1, 4) && { limit }),
      ...(this.#usesValues && random.chance(1, 4) && { sortTarget: "value", sortOrder: "descend" }),
    };
  }

  #write(random: Random): Command {
    const { hasUsers, model } = this.#replay;
    if (random.chance(1, model.isFull ? FULL_FOR : FULL_EVERY)) {
      return {
        kind: "alarm",
        action: model.isFull ? "deactivate" : "activate",
        ...NO_SPACE,
      };
    }
    if (hasUsers && random.chance(1, 10)) return drawPermission(random);
    const roll = random.below(100);
    if (roll < 45) return { kind: "put", ...this.#put(random), prevKv: random.chance(1, 4) };
    if (roll < 55) {
      return { kind: "delete-range", ...drawRange(random), prevKv: random.chance(1, 2) };
    }
    if (roll < 70) {
      const swap = this.#swap(random);
      return random.chance(1, 3) ? { kind: "txn", success: [swap] } : swap;
    }
    if (roll < 80) return { kind: "lease-grant", id: this.#newLease(), ttl: pick(random, TTLS_S) };
    const id = this.#lease(random);
    if (roll < 92) return { kind: "lease-keep-alive", id };
    if (roll < 96) return { kind: "lease-revoke", id };
    return { kind: "compact", revision: this.#replay.seenRevision - random.below(LEFT) };
  }

  /** A write that needs an earlier value on every node. */
  #byValue(random: Random): Command {
    const put = this.#put(random);
    const { key, lease } = put;
    if (random.chance(1, 3)) return { kind: "put", key, lease, ignoreValue: true };
    const operand = this.#replay.model.read({ key }).kvs[0]?.value ?? put.value;
    const result = random.chance(1, 2) ? "equal" : "greater";
    const range = result === "equal" ? { key } : drawRange(random);
    return {
      kind: "txn",
      compare: [{ ...range, target: "value", result, operand }],
      success: [{ kind: "put", ...put }],
    };
  }

  /** Sets a key if it is still as a client has seen it, or thinks that it has. */
  #swap(random: Random): Extract<Command, { readonly kind: "txn" }> {
    const put = this.#put(random);
    const { kvs } = this.#replay.model.read({ key: put.key });
    const seen = random.chance(1, 4) ? this.#replay.seenRevision : (kvs[0]?.modRevision ?? 0);
    return {
      kind: "txn",
      compare: [{ key: put.key, target: "mod", result: "equal", operand: seen }],
      success: [
        { kind: "put", ...put },
        { kind: "range", ...drawRange(random) },
      ],
      failure: [{ kind: "range", key: put.key }],
    };
  }

  #put(random: Random): { key: Uint8Array; value: Uint8Array; lease: bigint } {
    // All values differ, such as "27bbbbbb".
    const value = new Uint8Array(this.#valueBytes).fill(97 + (this.#nth % 26));
    value.set(Buffer.from(`${this.#nth}`));
    const lease = random.chance(1, 3) ? this.#lease(random) : 0n;
    return { key: drawKey(random), value, lease };
  }

  #newLease(): bigint {
    return BigInt(++this.#leases);
  }

  #lease(random: Random): bigint {
    return BigInt(Math.max(1, this.#leases - random.below(LEASES)));
  }
}

/** Allows or forbids the use of some keys. */
function drawPermission(random: Random): Command {
  const range = drawRange(random);
  if (random.chance(1, 3)) return { kind: "role-revoke-permission", role: ROLE, ...range };
  const permission = { type: "readwrite", ...range } as const;
  return { kind: "role-grant-permission", name: ROLE, permission };
}

export function drawRange(random: Random): KeyRange {
  const key = drawKey(random);
  const roll = random.below(4);
  if (roll < 2) return { key };
  // From the key on, or from the start on.
  return { key: roll === 2 ? key : Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
}

function drawKey(random: Random): Uint8Array {
  return Uint8Array.of(97 + random.below(KEYS));
}

function pick(random: Random, values: readonly number[]): number {
  return values[random.below(values.length)] ?? 0;
}
