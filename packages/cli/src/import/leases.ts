/**
 * The leases of an import. They have the ids and TTLs of the source, and only the source decides
 * when one ends: until then they are renewed here, even while the source can't be reached.
 */

import { KEEP_ALIVE, LEASE_GRANT, LEASE_REVOKE, LEASES, TIME_TO_LIVE } from "@holdfast/server";
import { CliError } from "../program/cli-error.ts";
import type { Endpoint } from "./endpoint.ts";
import { revisionOf } from "./source.ts";

interface Lease {
  readonly ttlMs: number;
  /** In the target, at the earliest; as `performance.now`. */
  endsAt: number;
  /** It has ended in the source, at this revision or before. */
  endedBy?: number;
}

const RENEW_EVERY_MS = 250;
/** A renewal gives the whole TTL, so long leases get it late: the source may never renew them. */
const MARGIN_MS_MAX = 60_000;
/** For a lease that has ended in the source, while changes from before that need it. */
const ENDED_TTL_S = 60;
const CALLS_MAX = 64;
const NOT_FOUND = "requested lease not found";

/** Whether a lease has ended in the target by itself, and has taken keys with it. */
export function isLeaseLost(error: unknown): boolean {
  return error instanceof Error && error.message.includes(NOT_FOUND);
}

export class Leases {
  readonly #source: Endpoint;
  readonly #target: Endpoint;
  readonly #leases = new Map<bigint, Lease>();
  /** Granted for earlier copies. They may have ended in the source since. */
  readonly #earlier: bigint[];
  readonly #timer: NodeJS.Timeout;
  #renewal: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** `earlier` are those of a copy that was given up. */
  constructor(source: Endpoint, target: Endpoint, earlier?: Leases) {
    this.#earlier = earlier === undefined ? [] : [...earlier.#earlier, ...earlier.#leases.keys()];
    this.#source = source;
    this.#target = target;
    this.#timer = setInterval(() => {
      this.#renewal ??= this.#renewDue();
    }, RENEW_EVERY_MS);
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Grants those that the target lacks. 0 is no lease. */
  async ensure(ids: readonly bigint[]): Promise<void> {
    const lacking = [...new Set(ids)].filter((id) => id !== 0n && !this.#leases.has(id));
    await forEach(lacking, async (id) => {
      const { grantedTtl } = await this.#source.call(TIME_TO_LIVE, { id, keys: false });
      await this.#grant(id, grantedTtl || ENDED_TTL_S);
    });
  }

  /**
   * Grants new leases, also those without keys, and revokes those that had ended by the revision
   * `applied`. Throws what has made a renewal fail.
   */
  async follow(applied: number): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    const listed = new Set((await this.#source.call(LEASES, {})).leases.map(({ id }) => id));
    await this.ensure([...listed]);
    const stale = this.#earlier.filter((id) => !this.#leases.has(id));
    await forEach(stale, (id) => this.#revoke(id));
    this.#earlier.length = 0;
    await forEach([...this.#leases], async ([id, lease]) => {
      if (listed.has(id)) delete lease.endedBy;
      else if (lease.endedBy === undefined) await this.#noteEnd(id, lease);
      if (lease.endedBy === undefined || lease.endedBy > applied) return;
      this.#leases.delete(id);
      await this.#revoke(id);
    });
  }

  /** Renews those that would otherwise end here before they do in the source. */
  async finish(applied: number): Promise<void> {
    await this.follow(applied);
    await forEach([...this.#leases], async ([id, lease]) => {
      const { ttl } = await this.#source.call(TIME_TO_LIVE, { id, keys: false });
      if (performance.now() + (ttl + 1) * 1000 > lease.endsAt) await this.#renew(id, lease);
    });
  }

  close(): void {
    clearInterval(this.#timer);
  }

  /** The list is that of one member, which may lag. */
  async #noteEnd(id: bigint, lease: Lease): Promise<void> {
    const { grantedTtl } = await this.#source.call(TIME_TO_LIVE, { id, keys: false });
    if (grantedTtl === 0) lease.endedBy = await revisionOf(this.#source);
  }

  async #grant(id: bigint, ttl: number): Promise<void> {
    const lease = { ttlMs: ttl * 1000, endsAt: performance.now() + ttl * 1000 };
    try {
      await this.#target.call(LEASE_GRANT, { kind: "lease-grant", id, ttl });
    } catch (error) {
      if (!(error instanceof Error && error.message.includes("lease already exists"))) throw error;
      await this.#renew(id, lease);
    }
    this.#leases.set(id, lease);
  }

  async #revoke(id: bigint): Promise<void> {
    try {
      await this.#target.call(LEASE_REVOKE, { kind: "lease-revoke", id });
    } catch (error) {
      if (!isLeaseLost(error)) throw error;
    }
  }

  async #renewDue(): Promise<void> {
    const now = performance.now();
    const due = [...this.#leases].filter(
      ([, { endsAt, ttlMs }]) => endsAt - now < Math.min((ttlMs * 2) / 3, MARGIN_MS_MAX),
    );
    try {
      await forEach(due, ([id, lease]) => this.#renew(id, lease));
    } catch (error) {
      this.#failure = { error };
    }
    this.#renewal = undefined;
  }

  async #renew(id: bigint, lease: Lease): Promise<void> {
    const sentAt = performance.now();
    const { ttl } = await this.#target.call(KEEP_ALIVE, { kind: "lease-keep-alive", id });
    lease.endsAt = sentAt + ttl * 1000;
    if (ttl > 0 || this.#leases.get(id) !== lease) return;
    throw new CliError(`Lease ${id.toString(16)} has expired in the target: ${NOT_FOUND}`);
  }
}

async function forEach<T>(items: readonly T[], use: (item: T) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += CALLS_MAX) {
    await Promise.all(items.slice(at, at + CALLS_MAX).map(use));
  }
}
