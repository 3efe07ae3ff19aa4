/** All servers of a cluster, and which of them to send a request to. */

import { setTimeout as sleep } from "node:timers/promises";
import { isHidden } from "@holdfast/node";
import { type ServerAddress, WatchedServer, type Watching } from "./watched-server.ts";

/** Statuses older than this are refreshed before a choice depends on them. */
const FRESH_MS = 1000;

/** Time to wait for statuses. Servers that take longer don't delay the others. */
const PATIENCE_MS = 100;

export class WatchedServers {
  #given: readonly WatchedServer[];
  /** The other voters, at their peer addresses. */
  #found: readonly WatchedServer[] = [];
  readonly #watching: Watching;
  readonly #findsOthers: boolean;
  #refreshedAt = Number.NEGATIVE_INFINITY;

  /** With `findsOthers`, it also watches the members that the given servers know. */
  constructor(servers: readonly ServerAddress[], watching: Watching, findsOthers: boolean) {
    this.#given = servers.map((server) => new WatchedServer(server, watching));
    this.#watching = watching;
    this.#findsOthers = findsOthers;
  }

  get all(): readonly WatchedServer[] {
    return [...this.#given, ...this.#found];
  }

  /** Watches this peer port in place of the given servers. */
  moveTo(address: string): void {
    this.#given = [new WatchedServer({ address, kind: "peer" }, this.#watching)];
  }

  /** Asks all servers for their status, and waits for those that answer quickly. */
  async refresh(): Promise<void> {
    this.#refreshedAt = performance.now();
    await refreshAll(this.all);
    if (this.#findsOthers) await refreshAll(this.#findOthers());
  }

  /** All servers, those most likely to answer first: the leader, then healthy followers. */
  async inOrder(): Promise<readonly WatchedServer[]> {
    if (performance.now() - this.#refreshedAt > FRESH_MS) await this.refresh();
    return this.all.toSorted(byRank);
  }

  /**
   * Ids of the servers in order of `all`. A server that has never answered gets an id that its
   * peers name and no other server has, or else the lowest free one.
   */
  ids(): readonly number[] {
    const known = new Set(this.all.map(({ id }) => id));
    const members = this.all.flatMap(({ status }) => status?.peers.map(({ id }) => id) ?? []);
    const numbers = this.all.map((_, i) => i + 1);
    const free = [...new Set([...members.toSorted((a, b) => a - b), ...numbers])];
    const unused = free.filter((id) => !known.has(id)).values();
    return this.all.map(({ id }) => id ?? unused.next().value ?? 0);
  }

  /** Follows the members as the best informed server knows them. Returns the new ones. */
  #findOthers(): readonly WatchedServer[] {
    const members = this.all.toSorted(byRank)[0]?.status?.members ?? [];
    for (const server of this.#given) {
      server.id ??= members.find(({ address }) => address === server.address)?.id;
    }
    // A server that has never answered could be any of the members.
    if (members.length === 0 || this.#given.some(({ id }) => id === undefined)) return [];
    const before = this.#found;
    this.#found = members
      .filter(({ id, part }) => part !== "learner" && !this.#given.some((one) => one.id === id))
      .filter(({ address }) => address !== "" && !isHidden(address))
      .map(
        ({ id, address }) =>
          before.find((one) => one.id === id && one.address === address) ??
          new WatchedServer({ id, address, kind: "peer" }, this.#watching),
      );
    return this.#found.filter((server) => !before.includes(server));
  }
}

async function refreshAll(servers: readonly WatchedServer[]): Promise<void> {
  if (servers.length === 0) return;
  await Promise.race([Promise.all(servers.map((server) => server.refresh())), sleep(PATIENCE_MS)]);
}

function byRank(a: WatchedServer, b: WatchedServer): number {
  return rank(a) - rank(b) || termOf(b) - termOf(a);
}

/** A former leader may not know yet that it is one. The current leader has a higher term. */
function termOf({ status }: WatchedServer): number {
  return status?.term ?? 0;
}

/** Lower is better. */
function rank({ isDown, status }: WatchedServer): number {
  if (isDown || status === null || status.state !== "running") return 3;
  if (status.trouble !== undefined) return 2;
  return status.role === "leader" ? 0 : 1;
}
