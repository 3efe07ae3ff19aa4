/** An import: copies the keys and leases of one cluster into another, and follows their changes. */

import { COMPACT, type KeyValue, RANGE, SKIP } from "@holdfast/server";
import { CliError, lineOf } from "../program/cli-error.ts";
import { bytesText, printError, printLine, showProgress } from "../program/output.ts";
import type { Endpoint } from "./endpoint.ts";
import { isLeaseLost, Leases } from "./leases.ts";
import {
  type Change,
  Changes,
  countOf,
  isCompacted,
  pagesOf,
  revisionOf,
  sizeOf,
} from "./source.ts";
import { isQueued, MARK, Target } from "./target.ts";

export interface ImportOptions {
  readonly from: Endpoint;
  readonly to: Endpoint;
  /** The keys that the target has may be deleted. */
  readonly mayReplace: boolean;
  /** Then it catches up with the source, and ends. */
  readonly stop: Promise<unknown>;
}

/** The target begins this far above the source, which no import lasts long enough to reach. */
const REVISION_STEP = 1e12;
const LEASES_EVERY_MS = 1000;
/** Copies in a row that may be overtaken before the import has followed the source once. */
const COPIES_MAX = 5;
/** After the request to stop, for an end that doesn't answer. */
const PATIENCE_MS = 10_000;

/** The target doesn't have the keys of the source. */
class Mismatch extends CliError {}

export class Import {
  readonly #options: ImportOptions;
  readonly #target: Target;
  #changes: Changes | undefined;
  /** The target has the source as of this revision. Undefined during a copy. */
  #applied: number | undefined;
  #isStopping = false;
  #copies = 0;

  constructor(options: ImportOptions) {
    this.#options = options;
    this.#target = new Target(options.to);
  }

  /** Prints what it does. Rejects with `CliError`. */
  async run(): Promise<void> {
    const { from, to, stop } = this.#options;
    void stop.then(() => {
      this.#isStopping = true;
      from.patienceMs = PATIENCE_MS;
      to.patienceMs = PATIENCE_MS;
      this.#changes?.wake();
    });
    try {
      await this.#prepare();
      await this.#transfer().catch((error: unknown) => {
        throw this.#incomplete(error);
      });
    } finally {
      from.close();
      to.close();
    }
  }

  /**
   * The revision is raised first. So no key gets one that it had in the source, where a client may
   * have read another value, and watches from the source's revisions end as compacted.
   */
  async #prepare(): Promise<void> {
    const { from, to, mayReplace } = this.#options;
    const revision = Math.max(await revisionOf(from), await revisionOf(to)) + REVISION_STEP;
    if (from.clusterId === to.clusterId) throw new CliError("--from and --to are the same cluster");
    // Fails unless the user may read all keys.
    await countOf(from);
    const count = await countOf(to);
    if (count > 0 && !mayReplace) {
      throw new CliError(`The target isn't empty (keys: ${count}): pass --replace to delete them`);
    }
    await to.call(SKIP, { revision });
    // The target's own history has revisions that the source has, too.
    await to.call(COMPACT, { kind: "compact", revision }).catch((error: unknown) => {
      if (!isCompacted(error)) throw error;
    });
    await this.#target.begin();
  }

  async #transfer(): Promise<void> {
    for (let leases: Leases | undefined; ; ) {
      leases = new Leases(this.#options.from, this.#options.to, leases);
      try {
        await this.#finish(await this.#follow(await this.#copy(leases), leases), leases);
        return;
      } catch (error) {
        this.#checkRetry(error);
      } finally {
        this.#changes?.close();
        leases.close();
      }
    }
  }

  /** Throws unless a new copy may help. */
  #checkRetry(cause: unknown): void {
    if (!isCompacted(cause) && !isLeaseLost(cause) && !(cause instanceof Mismatch)) throw cause;
    if (this.#copies < COPIES_MAX) {
      printError(`${lineOf(cause)}; copying all keys again`);
      return;
    }
    const remedy = isCompacted(cause)
      ? "pause the compactions of the source"
      : "make sure that the target is healthy, and has no other clients";
    throw new CliError(`${lineOf(cause)}, ${COPIES_MAX} times in a row: ${remedy}`, { cause });
  }

  /** Resolves with the revision of the source that it has copied. */
  async #copy(leases: Leases): Promise<number> {
    const { from, to } = this.#options;
    this.#applied = undefined;
    this.#copies++;
    const [revision, before] = [await revisionOf(from), await revisionOf(to)];
    const total = await countOf(from, revision);
    const queued: KeyValue[] = [];
    let [keys, bytes] = [0, 0];
    for await (const page of pagesOf(from, { revision })) {
      // As a copy, so that it doesn't keep its page in memory.
      for (const kv of page.filter(isQueued)) queued.push(copyOf(kv));
      await this.#write(alone(page.filter((kv) => !isQueued(kv))), leases);
      keys += page.length;
      bytes += sizeOf(page);
      showProgress(`Copying: ${keys} of ${total} keys, ${bytesText(bytes)}`);
    }
    for await (const old of pagesOf(to, { maxModRevision: before, keysOnly: true })) {
      await this.#target.write(alone(old.map((kv) => ({ ...kv, lease: 0n, version: 0 }))));
    }
    await this.#write(alone(queued.sort((a, b) => a.createRevision - b.createRevision)), leases);
    this.#applied = revision;
    const advice = " Now copying each new change. Stop the clients of etcd, then press Ctrl-C.";
    const next = this.#isStopping ? "" : advice;
    const copied = keys === 1 ? "1 key" : `${keys} keys`;
    printLine(`Copied ${copied} (${bytesText(bytes)}) as of revision ${revision}.${next}`);
    return revision;
  }

  /** Resolves with the last revision: one that the source had after the request to stop. */
  async #follow(copied: number, leases: Leases): Promise<number> {
    const { from } = this.#options;
    const changes = new Changes(from, copied);
    this.#changes = changes;
    let applied = copied;
    let last = Number.POSITIVE_INFINITY;
    for (let leasesAt = 0; ; ) {
      if (this.#isStopping && !Number.isFinite(last)) last = await revisionOf(from);
      if (applied >= last) return applied;
      if (performance.now() >= leasesAt) {
        await leases.follow(applied);
        leasesAt = performance.now() + LEASES_EVERY_MS;
        const newest = await revisionOf(from);
        if (applied >= newest && !this.#isStopping) this.#copies = 0;
        showProgress(`Following: at revision ${applied}, ${newest - applied} behind`);
        continue;
      }
      const revisions = await changes.take(leasesAt - performance.now());
      await this.#write(revisions, leases);
      applied = revisions.at(-1)?.[0]?.modRevision ?? applied;
      this.#applied = applied;
    }
  }

  async #write(revisions: readonly (readonly Change[])[], leases: Leases): Promise<void> {
    await leases.ensure(revisions.flat().map(({ lease }) => lease));
    await this.#target.write(revisions);
  }

  async #finish(revision: number, leases: Leases): Promise<void> {
    const { from, to } = this.#options;
    await leases.finish(revision);
    await this.#target.checkAlone();
    const mark = await from.call(RANGE, { kind: "range", key: Buffer.from(MARK), revision });
    const [keys, found] = [(await countOf(from, revision)) - mark.count, (await countOf(to)) - 1];
    if (keys !== found) throw new Mismatch(`The target has ${found} keys instead of ${keys}`);
    const later = (await revisionOf(from)) - revision;
    await this.#target.end();
    const { splitRevisions } = this.#target;
    const lines = [
      `Imported ${keys} keys and ${leases.size} leases, as of revision ${revision} of the source.`,
      later > 0 && `The source is still changing: its revisions after ${revision} are missing.`,
      splitRevisions > 0 && `Revisions that were too large for one transaction: ${splitRevisions}.`,
      `The target is at revision ${await revisionOf(to)}. Start its clients before their leases end.`,
      "Users, roles and the history of keys were not copied.",
    ];
    printLine(lines.filter((line) => line !== false).join("\n"));
  }

  #incomplete(cause: unknown): unknown {
    if (!(cause instanceof CliError)) return cause;
    const state =
      this.#applied === undefined
        ? "The target is incomplete"
        : `The target has the source as of revision ${this.#applied}, and the key ${MARK}`;
    return new CliError(`${cause.message}. ${state}; to start over, pass --replace`, { cause });
  }
}

/** Keys that need not be written together. */
function alone(kvs: readonly KeyValue[]): Change[][] {
  return kvs.map((kv) => [kv]);
}

function copyOf(kv: KeyValue): KeyValue {
  return { ...kv, key: new Uint8Array(kv.key), value: new Uint8Array(kv.value) };
}
