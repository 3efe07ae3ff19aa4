/** Leases with locks, and watchers, for the tables of the page. */

import type { LeasePage } from "@holdfast/server/internal";
import type { FakeStore } from "./fake-store.ts";

export function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

/** Its keys are created in the revisions given. */
export function leaseOf(id: string, keys: Readonly<Record<string, number>>): LeasePage {
  const all = Object.entries(keys);
  return {
    id,
    ttlSeconds: 10,
    leftMs: 8200,
    keyCount: all.length,
    keys: all.map(([key, createRevision]) => ({ key: base64(key), createRevision })),
  };
}

export function fillLeases(store: FakeStore): void {
  const [backup, order, idle] = ["694d9a3f5c1e0a07", "694d9a3f5c1e0a31", "694d9a3f5c1e0b12"];
  store.leases = [
    leaseOf(order, { [`lock/order:42/${order}`]: 21, [`lock/backup/${order}`]: 22 }),
    leaseOf(backup, { [`lock/backup/${backup}`]: 20 }),
    leaseOf(idle, {}),
  ];
  const claim = (holder: string, token: number, lease: string) => ({ holder, token, lease });
  const lock = { kind: "lock", permits: 1, waiters: [], queued: 1 } as const;
  const waiters = [claim("web-2 4711", 22, order)];
  const locks = [
    { ...lock, name: "lock/backup", holders: [claim("web-1 812", 20, backup)], waiters, queued: 2 },
    { ...lock, name: "lock/order:42", holders: [claim("web-2 4711", 21, order)] },
  ];
  const failures = [{ command: "pay", count: 2, text: "entry 88: No account bob" }];
  store.application = {
    locks: { first: locks, count: 2, isWhole: true },
    maps: { first: [{ name: "orders", items: 2 }], count: 1, isWhole: true },
    machines: [1, 2, 3].map((id) => ({ id, version: 2, running: 2, problems: [], failures })),
  };
  const watcher = { client: "10.0.4.17:51644", events: 212, behind: 0, rangeEnd: "" };
  store.watchers = [
    { ...watcher, key: base64("flags/"), rangeEnd: base64("flags0") },
    { ...watcher, key: base64("config/rate-limit"), events: 3 },
    { ...watcher, key: base64("\0"), rangeEnd: base64("\0"), events: 18_204, behind: 41 },
  ];
}
