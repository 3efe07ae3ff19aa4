/**
 * Looks up host names so that slow ones don't delay the others (fault:dns-slow). A lookup can't be
 * canceled, and libuv runs only two at a time by default, for the whole process.
 */

import dns, { type LookupAddress } from "node:dns";
import { performance } from "../system/performance.ts";
import { isPoolFull, Marker } from "../system/thread-pool.ts";
import { clearTimeout, setTimeout } from "../system/timers.ts";

/** The addresses of a name, and why they aren't fresh. With a `problem`, there may be none. */
export interface Resolution {
  readonly addresses: readonly LookupAddress[];
  readonly problem: string | undefined;
}

export type SystemLookup = (
  host: string,
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void;

/** Wait for a fresh answer before the last good one is used. */
const FRESH_MS = 250;
/** A name whose lookup took this long is looked up only while no other one is. */
const SLOW_MS = 1000;
/** Above the timeouts of a system's resolver. Slow names don't wait for such a lookup any more. */
const HUNG_MS = 60_000;
/** Lookups that libuv runs at a time, with its default of four threads. */
const SYSTEM_LOOKUPS = 2;
/** Lanes and clients that still need a name ask for it more often. */
const WANTED_MS = 10_000;
/** Node's code for both NXDOMAIN and a name without addresses. An outage gives `EAI_AGAIN`. */
export const NO_SUCH_NAME = "ENOTFOUND";

interface Name {
  readonly host: string;
  readonly waiters: Set<(resolution: Resolution) => void>;
  /** The last answer. It is empty once DNS has said that the name doesn't exist. */
  addresses: readonly LookupAddress[];
  /** Since when a lookup runs or is queued. */
  pendingSince: number | undefined;
  wantedAt: number;
  isSlow: boolean;
}

export class Resolver {
  readonly #lookup: SystemLookup;
  readonly #now: () => number;
  readonly #names = new Map<string, Name>();
  /** Slow names that wait for their turn, oldest first. */
  readonly #queue: Name[] = [];
  /** When each running lookup began. */
  readonly #running = new Map<Name, number>();

  constructor(lookup: SystemLookup = systemLookup, now: () => number = () => performance.now()) {
    this.#lookup = lookup;
    this.#now = now;
  }

  /**
   * Calls `done` once, later. Without a last good answer it waits as long as the lookup takes.
   * Returns a function that ends the wait; the lookup goes on, and its answer is kept.
   */
  resolve(host: string, done: (resolution: Resolution) => void): () => void {
    const name = this.#nameOf(host);
    let timer: NodeJS.Timeout | undefined;
    const cancel = (): void => {
      clearTimeout(timer);
      name.waiters.delete(finish);
    };
    const finish = (resolution: Resolution): void => {
      cancel();
      done(resolution);
    };
    name.waiters.add(finish);
    name.wantedAt = this.#now();
    const { addresses, pendingSince = name.wantedAt } = name;
    if (addresses.length > 0) {
      const waitMs = name.isSlow ? 0 : Math.max(0, pendingSince + FRESH_MS - name.wantedAt);
      timer = setTimeout(() => finish({ addresses, problem: unanswered(host) }), waitMs);
    }
    if (name.pendingSince === undefined) {
      name.pendingSince = pendingSince;
      if (name.isSlow) this.#queue.push(name);
      else this.#start(name);
    }
    this.#startQueued();
    return cancel;
  }

  #nameOf(host: string): Name {
    const name = this.#names.get(host) ?? {
      host,
      waiters: new Set(),
      addresses: [],
      pendingSince: undefined,
      wantedAt: 0,
      isSlow: false,
    };
    this.#names.set(host, name);
    return name;
  }

  #start(name: Name): void {
    const startedAt = this.#now();
    // Then a late answer may be the fault of the other names.
    const mustWait = this.#running.size >= SYSTEM_LOOKUPS;
    this.#running.set(name, startedAt);
    this.#lookup(name.host, (error, addresses) => {
      this.#running.delete(name);
      name.pendingSince = undefined;
      name.isSlow = this.#now() - startedAt >= SLOW_MS && (error !== null || !mustWait);
      if (error === null) name.addresses = addresses;
      // That is an answer, not an outage. Another process may have got the last address by now.
      else if (error.code === NO_SUCH_NAME) name.addresses = [];
      this.#startQueued();
      const problem = error === null ? undefined : lookupFault(name.host, error);
      for (const finish of [...name.waiters]) finish({ addresses: name.addresses, problem });
    });
  }

  #startQueued(): void {
    while ([...this.#running.values()].every((since) => this.#now() - since >= HUNG_MS)) {
      const name = this.#queue.shift();
      if (name === undefined) return;
      // A needless lookup would keep the process from exiting.
      if (name.waiters.size > 0 || this.#now() - name.wantedAt < WANTED_MS) this.#start(name);
      else name.pendingSince = undefined;
    }
  }
}

export function unanswered(host: string): string {
  if (isPoolFull()) return `the DNS lookup of ${host} waits for libuv's full thread pool`;
  return `DNS hasn't answered for ${host}`;
}

export function lookupFault(host: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === NO_SUCH_NAME) return `DNS has no address for ${host} (${code})`;
  return `the DNS lookup of ${host} failed (${code ?? message})`;
}

/**
 * Without `hints`, it finds the address at which a server of that name listens. `ADDRCONFIG` would
 * leave out `::1` on a machine whose other interfaces have only IPv4.
 */
export function systemLookup(host: string, done: Parameters<SystemLookup>[1], hints = 0): void {
  // Only to notice a full pool.
  void new Marker();
  dns.lookup(host, { all: true, hints }, done);
}
