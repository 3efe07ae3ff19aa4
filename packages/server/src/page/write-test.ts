/**
 * The write test: writes numbers to the cluster, and reads back every number whose write was
 * acknowledged.
 *
 * Each number has a key that is written only once, so there is one right answer for it as long as
 * it is stored. A linearizable read of all keys, through a different server each time, must show
 * every number that was acknowledged before the read began. That is repeated every second for about
 * the latest thousand numbers, so each is read some 25 times, also after a change of leader. To
 * keep the store small, older numbers are deleted. The delete returns what it deletes, and that is
 * checked, too, so no change of leader can slip in between the last read and the delete.
 *
 * This proves that numbers are neither lost nor changed while they are stored. It doesn't prove
 * that the order of all operations is right, and it says nothing about writes that were not
 * acknowledged: they may be there or not. If the answer to a delete is lost, the last check of its
 * numbers is, too. Other clients must leave these keys alone.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterClient, KvPath } from "./cluster-client.ts";
import type { TestView } from "./view.ts";
import { WriteTimes } from "./write-times.ts";

/** All keys of the test begin with this. It sorts after most other keys. */
export const TEST_PREFIX = "~test/";
const ALL_KEYS = { key: base64(TEST_PREFIX), range_end: base64("~test0") };

/** Together they write 40 numbers a second. */
const WRITERS = 4;
const WRITE_EVERY_MS = 100;
const CHECK_EVERY_MS = 1000;

const KEPT = 1000;
/** Writers wait while there are more, because no check succeeds. */
const UNCHECKED_MAX = 4000;

/** Time limit for a server to answer, and for the whole request. */
const ANSWER_MS = 1000;
const REQUEST_MS = 5000;

/** Keys of lost writes to remember. */
const LOST_KEYS_MAX = 20;

/** A key and its value in base64. */
interface Pair {
  readonly key: string;
  readonly value?: string;
}

interface KvAnswer {
  readonly kvs?: readonly Pair[];
  readonly prev_kvs?: readonly Pair[];
}

export interface WriteTestOptions {
  /** Interval between two reads of all numbers. Default 1000. */
  readonly checkEveryMs?: number;
  /** Acknowledged numbers to keep when older ones are deleted. Default 1000. */
  readonly kept?: number;
}

export class WriteTest {
  readonly #client: ClusterClient;
  readonly #checkEveryMs: number;
  readonly #kept: number;
  readonly #times: WriteTimes = new WriteTimes();
  /** Acknowledged numbers that the servers must have. */
  readonly #stored = new Set<number>();
  readonly #beingWritten = new Set<number>();
  readonly #requests = new Set<AbortController>();
  readonly #lostKeys: string[] = [];
  /** Before the first write, the time in ms. So each run has higher numbers than those before. */
  #lastNumber: number = Date.now();
  readonly #firstNumber: number = this.#lastNumber + 1;
  #acknowledged = 0;
  #lost = 0;
  #checks = 0;
  /** The numbers of earlier runs are deleted. */
  #hasCleanedUp = false;
  /** Aborted to stop the test. Undefined while it isn't running. */
  #stop: AbortController | undefined;

  constructor(client: ClusterClient, options: WriteTestOptions = {}) {
    this.#client = client;
    this.#checkEveryMs = options.checkEveryMs ?? CHECK_EVERY_MS;
    this.#kept = options.kept ?? KEPT;
  }

  view(): TestView {
    return {
      isRunning: this.#stop !== undefined,
      acknowledged: this.#acknowledged,
      lost: this.#lost,
      lostKeys: this.#lostKeys,
      seconds: this.#times.seconds(),
    };
  }

  /** Continues with the numbers of an earlier start. Does nothing if the test is running. */
  start(): void {
    if (this.#stop !== undefined) return;
    this.#stop = new AbortController();
    void this.#work(this.#stop.signal);
  }

  /** Leaves the latest numbers in the store. A later run of the program deletes them. */
  stop(): void {
    this.#stop?.abort();
    this.#stop = undefined;
    for (const request of this.#requests) request.abort();
  }

  async #work(signal: AbortSignal): Promise<void> {
    for (let i = 0; i < WRITERS; i++) {
      void repeat(() => this.#write(), WRITE_EVERY_MS, signal);
      await pause(WRITE_EVERY_MS / WRITERS, signal);
    }
    await repeat(() => this.#check(), this.#checkEveryMs, signal);
  }

  async #write(): Promise<void> {
    if (this.#stored.size >= UNCHECKED_MAX) return;
    this.#lastNumber++;
    const number = this.#lastNumber;
    const startedAt = performance.now();
    this.#beingWritten.add(number);
    const pair = { key: base64(keyOf(number)), value: base64(String(number)) };
    const answer = await this.#send("/v3/kv/put", pair);
    this.#beingWritten.delete(number);
    if (answer === undefined) return;
    this.#acknowledged++;
    this.#stored.add(number);
    this.#times.add(performance.now() - startedAt);
  }

  async #check(): Promise<void> {
    const expected = [...this.#stored];
    // No number below this can be acknowledged later.
    const settled = Math.min(this.#lastNumber + 1, ...this.#beingWritten);
    this.#checks++;
    const answer = await this.#send("/v3/kv/range", ALL_KEYS, this.#checks);
    if (answer === undefined) return;
    this.#compare(expected, answer.kvs);
    if (this.#stop === undefined) return;
    const oldest = expected.toSorted((a, b) => a - b).at(-this.#kept) ?? this.#firstNumber;
    await this.#forget(Math.min(oldest, settled));
  }

  /** Deletes the numbers below `end`, and checks that they were there. */
  async #forget(end: number): Promise<void> {
    const old = [...this.#stored].filter((number) => number < end);
    if (this.#hasCleanedUp && old.length < this.#kept / 4) return;
    for (const number of old) this.#stored.delete(number);
    const answer = await this.#send("/v3/kv/deleterange", {
      key: base64(TEST_PREFIX),
      range_end: base64(keyOf(end)),
      prev_kv: true,
    });
    if (answer === undefined) return;
    this.#hasCleanedUp = true;
    this.#compare(old, answer.prev_kvs);
  }

  /** Stops at a loss, so that the logs of the servers still show how it happened. */
  #compare(expected: readonly number[], pairs: readonly Pair[] = []): void {
    const found = new Map(pairs.map(({ key, value }) => [key, value]));
    for (const number of expected) {
      const key = keyOf(number);
      if (found.get(base64(key)) === base64(String(number))) continue;
      this.#lost++;
      this.#stored.delete(number);
      if (this.#lostKeys.length < LOST_KEYS_MAX) this.#lostKeys.push(key);
      this.stop();
    }
  }

  /** Resolves with undefined if the request was refused or its outcome is unknown. */
  async #send(path: KvPath, fields: object, turn?: number): Promise<KvAnswer | undefined> {
    const request = new AbortController();
    const late = setTimeout(() => request.abort(), REQUEST_MS);
    this.#requests.add(request);
    try {
      const { signal } = request;
      const options = { timeoutMs: ANSWER_MS, signal, ...(turn !== undefined && { turn }) };
      const response = await this.#client.send(path, JSON.stringify(fields), options);
      const answer = (await response.json()) as KvAnswer;
      return response.status === 200 ? answer : undefined;
    } catch {
      return undefined;
    } finally {
      clearTimeout(late);
      this.#requests.delete(request);
    }
  }
}

/** Sorts like the number, which has 13 digits until the year 2286. */
function keyOf(number: number): string {
  return `${TEST_PREFIX}${number}`;
}

/** Calls `work` at this interval, or later if it takes longer. */
async function repeat(
  work: () => Promise<void>,
  everyMs: number,
  signal: AbortSignal,
): Promise<void> {
  let next = performance.now();
  while (!signal.aborted) {
    await work();
    next = Math.max(next + everyMs, performance.now());
    await pause(Math.max(0, next - performance.now()), signal);
  }
}

/** Returns early if `signal` is aborted. */
async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch(() => {});
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}
