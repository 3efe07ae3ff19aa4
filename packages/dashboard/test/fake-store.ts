/** A few keys, leases and watchers behind the API of the servers, without a cluster. */

import type {
  HistoryPage,
  LeasePage,
  MachineState,
  PastRun,
  StorePage,
  WatcherPage,
} from "@holdfast/server";

interface Change {
  readonly key: Buffer;
  /** Undefined if the key was deleted. */
  readonly value: Buffer | undefined;
  readonly revision: number;
  readonly version: number;
}

interface KvRequest {
  readonly key?: string;
  readonly value?: string;
  readonly range_end?: string;
  readonly limit?: string;
  readonly keys_only?: boolean;
  readonly revision?: string;
  readonly compare?: readonly { readonly key: string; readonly mod_revision: string }[];
  readonly success?: readonly { request_put?: KvRequest; request_delete_range?: KvRequest }[];
}

const HISTORY_MAX = 20;
const START_BYTES = 100;

export class FakeStore {
  leases: readonly LeasePage[] = [];
  watchers: readonly WatcherPage[] = [];
  application: Partial<StorePage> = {};
  machine: MachineState | undefined;
  /** By schedule. */
  runs: Map<string, readonly PastRun[]> = new Map();
  compactedRevision = 0;
  /** Oldest first. */
  readonly #changes: Change[] = [];

  get size(): number {
    return this.#pairs().length;
  }

  get(key: string): Buffer | undefined {
    return this.#changesOf(Buffer.from(key)).at(-1)?.value;
  }

  put(key: string | Buffer, value: string | Buffer): void {
    this.#change(Buffer.from(key), Buffer.from(value));
  }

  delete(key: string | Buffer): void {
    this.#change(Buffer.from(key), undefined);
  }

  /** Answers `GET /store` of the page server. */
  view(): StorePage {
    const { leases, watchers, compactedRevision } = this;
    return {
      revision: this.#revision,
      compactedRevision,
      historyBytes: 0,
      leaseCount: leases.length,
      jobLeaseCount: 0,
      leases,
      watcherCount: watchers.length,
      watchers,
      locks: { first: [], count: 0, isWhole: true },
      maps: { first: [], count: 0, isWhole: true },
      schedules: { first: [], count: 0, at: 0 },
      machines: [],
      ...this.application,
    };
  }

  /** Answers `POST /history`. */
  history(request: KvRequest): HistoryPage {
    const changes = this.#changesOf(Buffer.from(request.key ?? "", "base64"))
      .filter(({ revision }) => revision >= this.compactedRevision)
      .reverse();
    return {
      compactedRevision: this.compactedRevision,
      changes: changes.slice(0, HISTORY_MAX).map(({ revision, version, value }) => ({
        revision,
        version,
        bytes: value?.length ?? 0,
        start: value?.subarray(0, START_BYTES).toString("base64") ?? "",
      })),
      more: changes.length > HISTORY_MAX,
    };
  }

  /** Answers `POST /v3/kv/NAME`. */
  handle(name: string, request: KvRequest): object {
    if (name === "txn") return this.#transact(request);
    const key = Buffer.from(request.key ?? "", "base64");
    const end = Buffer.from(request.range_end ?? "", "base64");
    const found = this.#pairs(Number(request.revision ?? Number.POSITIVE_INFINITY))
      .filter((pair) => isInRange(pair.key, key, end))
      .sort((a, b) => Buffer.compare(a.key, b.key));
    const kvs = found.slice(0, Number(request.limit ?? 0) || undefined).map((pair) => ({
      key: pair.key.toString("base64"),
      mod_revision: String(pair.revision),
      version: String(pair.version),
      ...(!request.keys_only && pair.value?.length && { value: pair.value.toString("base64") }),
    }));
    return {
      ...(kvs.length > 0 && { kvs }),
      ...(found.length > 0 && { count: String(found.length) }),
    };
  }

  /** Knows only the transaction of the key editor: one write, if the key has a revision. */
  #transact({ compare: [condition] = [], success: [write] = [] }: KvRequest): object {
    const key = Buffer.from(condition?.key ?? "", "base64");
    const revision = this.#pairs().find((pair) => pair.key.equals(key))?.revision ?? 0;
    const succeeded = String(revision) === condition?.mod_revision;
    const put = write?.request_put;
    if (succeeded) this.#change(key, put && Buffer.from(put.value ?? "", "base64"));
    return { header: { revision: String(this.#revision) }, succeeded };
  }

  get #revision(): number {
    return 1 + this.#changes.length;
  }

  #change(key: Buffer, value: Buffer | undefined): void {
    const before = this.#changesOf(key).at(-1)?.version ?? 0;
    const version = value === undefined ? 0 : before + 1;
    this.#changes.push({ key, value, revision: this.#revision + 1, version });
  }

  #changesOf(key: Buffer): readonly Change[] {
    return this.#changes.filter((change) => change.key.equals(key));
  }

  /** The keys as of `revision`, by default now. */
  #pairs(revision: number = Number.POSITIVE_INFINITY): readonly Change[] {
    const newest = new Map<string, Change>();
    for (const change of this.#changes) {
      if (change.revision <= revision) newest.set(change.key.toString("base64"), change);
    }
    return [...newest.values()].filter(({ value }) => value !== undefined);
  }
}

function isInRange(key: Buffer, from: Buffer, end: Buffer): boolean {
  if (end.length === 0) return key.equals(from);
  const isAfter = Buffer.compare(key, from) >= 0;
  return isAfter && (end.equals(Buffer.from([0])) || Buffer.compare(key, end) < 0);
}
