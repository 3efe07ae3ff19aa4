/**
 * The queue of a name, for Lock and Election: the oldest key below `name/` holds it. The recipes of
 * etcd's clients and of our library have the same keys, so all of them wait for each other.
 */

import type {
  Command,
  CommandResponse,
  KeyRange,
  RangeRequest,
  ResponseHeader,
} from "@holdfast/kv";
import { JoinedSignal, retry, settles, Unknown } from "@holdfast/library";
import type { OpenWatch } from "@holdfast/member";
import { collect } from "@holdfast/member";
import { ResultLostError } from "@holdfast/replica";
import { Call } from "../rpc/call.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError, stopped, storeError } from "../service/rpc-error.ts";
import { RANGE_LIMIT } from "./kv-protobuf.ts";
import { newLeaseId } from "./lease.ts";
import type { LeaderKey, LeaderResponse } from "./lock-messages.ts";

/** Of the lease for a client that brings none. Nothing renews it. As in etcd. */
const DEFAULT_TTL_S = 60;
/** A call that fails waits this long until its key is deleted. Then that goes on without it. */
const LEAVE_MS = 1000;

type Found = LeaderResponse & { readonly header: ResponseHeader };
type Put = Extract<Command, { readonly kind: "put" }> & { readonly lease: bigint };

/** `revision` is that of this call's put. An earlier call with its lease may have made the key. */
interface Place {
  readonly revision: number;
  readonly createRevision: number;
}

/** One call on one queue. */
export class LockQueue {
  readonly keys: KeyRange;
  readonly #service: KvService;
  readonly #name: Uint8Array;
  readonly #call: Call;

  constructor(service: KvService, name: Uint8Array, call: Call) {
    this.#service = service;
    this.#name = name;
    this.#call = call;
    // "0" follows "/" in the order of bytes.
    this.keys = { key: joined(name, "/"), rangeEnd: joined(name, "0") };
  }

  /** The holder: now, or at a revision that this member has. Rejects with `RpcError`. */
  holder(revision = 0): Promise<Found> {
    const order = { sortTarget: "create", sortOrder: "ascend" } as const;
    return this.#first({ ...this.keys, ...order, revision, serializable: revision > 0 });
  }

  /** Resolves when the lease holds the name. Rejects with `RpcError`, and leaves the queue then. */
  async acquire(
    given: bigint,
    value: Uint8Array,
  ): Promise<{ readonly header: ResponseHeader; readonly leader: LeaderKey }> {
    const { store, clock } = this.#service;
    const lease = given === 0n ? await this.#newLease() : given;
    const key = joined(this.keys.key, lease.toString(16));
    const place = await this.#enter({ kind: "put", key, value, lease });
    const { createRevision } = place;
    const leader = { name: this.#name, key, revision: createRevision, lease };
    let hasWaited = false;
    try {
      for (;;) {
        // The local copy is enough: it has the key of this call, and older ones can only vanish.
        const older = { ...this.#before(createRevision), serializable: true };
        const { kv: before, header } = await this.#first(older);
        // At the end with a majority: this member may not know yet that the lease has ended.
        const own = await this.#first({ key, keysOnly: true, serializable: before !== undefined });
        if (own.kv?.createRevision !== createRevision) throw expired();
        hasWaited ||= before !== undefined;
        if (this.#call.signal.aborted || this.#call.isLate) throw stopped();
        // The reads have checked only the permission to read.
        const error = store.local.auth.whyNoAccess(this.#call.caller, "write", { key });
        if (error !== undefined) throw storeError(error);
        if (before === undefined) return { header: await this.#claim(own, leader, place), leader };
        await this.#deletionOf([before.key, key], header.revision);
      }
    } catch (error) {
      const timeoutMs = Math.min(LEAVE_MS, this.#call.deadline?.timeoutMs ?? LEAVE_MS);
      const left = this.#leave(key, place, hasWaited);
      await settles(clock, left, { timeoutMs });
      throw error;
    }
  }

  async #newLease(): Promise<bigint> {
    const id = newLeaseId(this.#service.host);
    const grant = { kind: "lease-grant", id, ttl: DEFAULT_TTL_S } as const;
    return (await this.#service.execute(grant, this.#call)).id;
  }

  /** A key that exists keeps its place. It is put again, so an earlier call leaves it alone. */
  async #enter(put: Put): Promise<Place> {
    const read = { kind: "range", key: put.key, keysOnly: true } as const;
    const { revision: before } = this.#service.store.local;
    try {
      const txn = { kind: "txn", success: [put, read] } as const;
      return placeIn(await this.#service.execute(txn, this.#detached()));
    } catch (error) {
      const { cause } = error as RpcError;
      if (cause instanceof Unknown) this.#leaveAfter(cause, put.key, before).catch(() => {});
      throw error;
    }
  }

  /**
   * Makes sure that no other call deletes the key, which is now the oldest in the queue. A call
   * that fails deletes the key if it has put it last, and that deletion may arrive after an outage.
   * So if another call with this lease has put the key since, this call puts it once more.
   */
  async #claim(own: Found, { key, lease }: LeaderKey, place: Place): Promise<ResponseHeader> {
    if (own.kv?.modRevision === place.revision) return own.header;
    const txn = {
      kind: "txn",
      compare: [{ key, target: "create", result: "equal", operand: place.createRevision }],
      success: [{ kind: "put", key, lease, ignoreValue: true }],
    } as const;
    const { succeeded, header } = await this.#service.execute(txn, this.#detached());
    if (!succeeded) throw expired();
    return header;
  }

  /** The put has no answer, and may still be applied. `before` is the revision before the put. */
  async #leaveAfter(unknown: Unknown, key: Uint8Array, before: number): Promise<void> {
    const place = await unknown.outcome().then(
      (response) => placeIn(response as CommandResponse),
      (error: Error) => (isLost(unknown) || isLost(error) ? this.#onlyPut(key, before) : undefined),
    );
    if (place !== undefined) await this.#leave(key, place, false);
  }

  /**
   * Finds this call's put in the history. The client may have called again with the same lease, and
   * hold the name by now. So the key stays unless it is certain that there was no other put.
   */
  #onlyPut(key: Uint8Array, before: number): Place | undefined {
    const { local } = this.#service.store;
    const puts: Place[] = [];
    local.history(key, ({ version, modRevision: revision, createRevision }) => {
      if (revision > before && version > 0) puts.push({ revision, createRevision });
      return revision > before && puts.length < 2;
    });
    return puts.length === 1 && local.compactedRevision <= before ? puts[0] : undefined;
  }

  /** Through any outage, because the client may keep its lease alive for other purposes. */
  async #leave(key: Uint8Array, place: Place, hasWaited: boolean): Promise<void> {
    const txn: Command = {
      kind: "txn",
      compare: [{ key, target: "mod", result: "equal", operand: place.revision }],
      success: [{ kind: "delete-range", key }],
    };
    // As the member: the key is this call's, but its user may have lost the permission.
    const { store, clock } = this.#service;
    const mayHold = !hasWaited && place.createRevision !== place.revision;
    await retry(clock, store.stopped, async (options) => {
      const before = mayHold && (await store.range(this.#before(place.createRevision), options));
      // With no key before it, the lease holds the name through the earlier call.
      if (before === false || before.kvs.length > 0) await store.execute(txn, options);
    });
  }

  /** Asks for the newest key that is older than `revision`. */
  #before(revision: number): RangeRequest {
    const order = { sortTarget: "create", sortOrder: "descend" } as const;
    return { ...this.keys, ...order, maxCreateRevision: revision - 1, keysOnly: true, limit: 1 };
  }

  async #first(request: RangeRequest): Promise<Found> {
    const limited = { ...request, limit: 1 };
    const call = this.#detached();
    try {
      const { header, kvs } = await this.#service.range(limited, call, RANGE_LIMIT);
      const [kv] = await collect(kvs);
      return { header, kv };
    } finally {
      // A read that waits for the disk keeps its revision until its call is over.
      call.signal.fire();
    }
  }

  /** Also ends with the call, after a change of auth, and if the history is compacted. */
  async #deletionOf(keys: readonly Uint8Array[], after: number): Promise<void> {
    const over = new JoinedSignal(this.#call.signal);
    const watches = keys.map((key) =>
      this.#service.store.reads.openWatch(
        { key, startRevision: after + 1, noPut: true },
        this.#call,
      ),
    );
    const stopListening = this.#service.store.onAuthChange(over.fire);
    try {
      await Promise.race(watches.map((watch) => firstEvent(watch, over)));
    } finally {
      over.fire();
      stopListening();
      for (const watch of watches) watch.close();
    }
  }

  /** What is sent with it isn't abandoned when the client leaves, so its outcome is known. */
  #detached(): Call {
    const { format, peer, session } = this.#call;
    const call = new Call(format, peer, this.#call, this.#service.clock);
    call.session = session;
    call.deadline = this.#call.deadline;
    return call;
  }
}

async function firstEvent(watch: OpenWatch, signal: JoinedSignal): Promise<void> {
  while (!signal.aborted) {
    const batch = await watch.read();
    if (!("events" in batch) || batch.events.length > 0) return;
    await watch.waitForChange(signal);
  }
}

/** The command was applied, but this member has got it in a snapshot, which has no responses. */
function isLost({ cause }: Error): boolean {
  return cause instanceof ResultLostError;
}

function placeIn(response: CommandResponse): Place {
  const read = response.kind === "txn" ? response.responses[1] : undefined;
  const createRevision = read?.kind === "range" ? (read.kvs[0]?.createRevision ?? 0) : 0;
  return { revision: response.revision, createRevision };
}

function joined(bytes: Uint8Array, text: string): Uint8Array {
  return new Uint8Array(Buffer.concat([bytes, Buffer.from(text)]));
}

function expired(): RpcError {
  return new RpcError("unknown", "mutex: session is expired");
}
