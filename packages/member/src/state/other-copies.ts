/**
 * Gets the values that are damaged on this member's disk from the other members, and decides how
 * long a command waits for one (cache-3, cache-5).
 */

import { isOfRecipe, KEPT_BYTES_MAX } from "@holdfast/cluster/internal";
import type { CacheOptions, ValueName } from "@holdfast/kv/internal";
import type { Clock } from "@holdfast/replica";
import { backoffMs } from "@holdfast/replica/internal";
import type { Runtime } from "./machine-options.ts";

export interface OtherCopiesParts {
  readonly clock: Clock;
  /** Undefined during the replay, when no other member can be asked. */
  readonly runtime: () => Runtime | undefined;
  /** Whether the member was alone at its start. */
  readonly wasAlone: () => boolean;
  /** All members keep the results of the store's commands. */
  readonly keepsAnswers: () => boolean;
}

/** The pauses between the attempts of a command add up to about half a minute. */
const RETRY_MS = 100;
const RETRY_MS_MAX = 5000;
const ATTEMPTS_MAX = 12;
const ATTEMPTS_ALONE_MAX = 3;

export class OtherCopies implements CacheOptions {
  readonly bytesMax: number;
  readonly #parts: OtherCopiesParts;
  haveAllAnswered = false;
  /** Another member has answered the last request that has left a value missing. */
  #wasAnswered = false;

  constructor(bytesMax: number, parts: OtherCopiesParts) {
    this.bytesMax = bytesMax;
    this.#parts = parts;
  }

  now(): number {
    return this.#parts.clock.now();
  }

  /** So locks, jobs and schedules never wait for the disk. */
  stays(key: Uint8Array, lease: bigint): boolean {
    return isOfRecipe({ key, lease });
  }

  async *askOthers(values: readonly ValueName[]): AsyncGenerator<readonly unknown[], void> {
    const runtime = this.#parts.runtime();
    const others = runtime?.others() ?? [];
    let answers = 0;
    for (const id of others) {
      const answer = await runtime?.ask(id, { call: "values", values }).catch(() => undefined);
      if (!Array.isArray(answer)) continue;
      answers++;
      yield answer;
    }
    this.#wasAnswered = answers > 0;
    this.haveAllAnswered = runtime !== undefined && answers === others.length;
  }

  /** A member that is cut off goes on waiting: a restart would cost it its data for nothing. */
  async waitForRetry(attempts: number): Promise<boolean> {
    const { clock } = this.#parts;
    const runtime = this.#parts.runtime();
    if (runtime === undefined) return false;
    if (
      this.#isAlone ? attempts >= ATTEMPTS_ALONE_MAX : attempts >= ATTEMPTS_MAX && this.#wasAnswered
    ) {
      return false;
    }
    await runtime.replica.pause(backoffMs(clock, RETRY_MS, RETRY_MS_MAX, attempts), undefined);
    return runtime.replica.status().state === "running";
  }

  /** Sessions keep small responses, and their size decides on all members when a session ends. */
  mayLoseResponse(bytes: number): boolean {
    return bytes > KEPT_BYTES_MAX || this.#isAlone || !this.#parts.keepsAnswers();
  }

  get #isAlone(): boolean {
    const others = this.#parts.runtime()?.others();
    return others === undefined ? this.#parts.wasAlone() : others.length === 0;
  }
}

/** The request of another member comes from the network, and may be any value. */
export function valueNamesIn(values: unknown): readonly ValueName[] | undefined {
  const isName = (value: unknown): value is ValueName => {
    const { key, revision, length } = Object(value);
    return (
      key instanceof Uint8Array && Number.isSafeInteger(revision) && Number.isSafeInteger(length)
    );
  };
  return Array.isArray(values) && values.every(isName) ? values : undefined;
}
