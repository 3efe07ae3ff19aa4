/**
 * Puts an everyday load on three instances, restarts them in turn, and samples what they use.
 * Member 1 is restarted only at the end, because a restart would hide a leak.
 */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@holdfast/testkit";
import type { Seen, Usage } from "./application.ts";
import type { Sample } from "./levels.ts";
import type { Instance } from "./service.ts";

/** This fills the history and the log many times in an hour, however many rounds there are. */
const BYTES_PER_MS = 24;
const SAMPLE_EVERY_MS = 30_000;
const ROLLOUT_EVERY_MS = 300_000;

export class Soak {
  requests = 0;
  restarts = 0;
  readonly #instances: readonly Instance[];
  readonly #durationMs: number;
  readonly #roundMs: number;
  readonly #startedAt = performance.now();
  #round = 0;
  #total = 0;
  readonly #over = new AbortController();

  /** The instances must be ready. */
  constructor(instances: readonly Instance[], durationMs: number, roundMs: number) {
    this.#roundMs = roundMs;
    this.#instances = instances;
    this.#durationMs = durationMs;
  }

  /** Rejects at the first request or check that fails. */
  async run(onSample: (sample: Sample) => void): Promise<void> {
    await Promise.all([
      this.#repeat(this.#roundMs, () => this.#playRound()),
      this.#repeat(SAMPLE_EVERY_MS, () => this.#sample(onSample)),
      this.#rollOut().finally(() => this.#over.abort()),
    ]);
  }

  get #elapsedMs(): number {
    return performance.now() - this.#startedAt;
  }

  async #repeat(everyMs: number, act: () => Promise<void>): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted) {
      await Promise.all([act(), sleep(everyMs, undefined, { signal }).catch(() => {})]);
    }
  }

  async #playRound(): Promise<void> {
    const expected = this.#total + 1;
    this.#total = await this.#request("/visits", {});
    assert.equal(this.#total, expected, `Visit ${expected} was counted as ${this.#total}`);
    await this.#request("/carts", { round: ++this.#round, bytes: BYTES_PER_MS * this.#roundMs });
  }

  async #request(path: string, body: object): Promise<number> {
    const ready = this.#instances.filter(({ isReady }) => isReady);
    const instance = ready[this.requests++ % ready.length] ?? assert.fail("No member is ready");
    return (await instance.call<{ total: number }>(path, body)).total;
  }

  async #sample(onSample: (sample: Sample) => void): Promise<void> {
    for (const instance of this.#instances) {
      if (!instance.isReady) continue;
      const usage = await instance.call<Usage>("/usage");
      const at = this.#elapsedMs / this.#durationMs;
      onSample({ id: instance.id, at, ...usage, disk: instance.diskBytes() });
    }
  }

  async #rollOut(): Promise<void> {
    for (let dueMs = 0; dueMs < this.#durationMs; ) {
      dueMs = Math.min(dueMs + ROLLOUT_EVERY_MS, this.#durationMs);
      await sleep(Math.max(0, dueMs - this.#elapsedMs));
      await this.#checkBackground();
      for (const instance of this.#instances.slice(dueMs < this.#durationMs ? 1 : 0)) {
        // Otherwise member 1 would soon lead forever, and only followers would be restarted.
        if (instance.id === 2) await instance.lead();
        await instance.stop();
        await instance.start();
        this.restarts++;
      }
    }
    await this.#checkBackground();
  }

  /** No request would fail if a watch, the schedule or the backups had stopped. */
  async #checkBackground(): Promise<void> {
    const [total, round, now] = [this.#total, this.#round, Date.now()];
    for (const instance of this.#instances) {
      await eventually(
        `watches, schedule and backups of member ${instance.id} go on`,
        async () => {
          const seen = await instance.call<Seen>("/seen");
          const backup = await instance.backupMetrics();
          assert.ok(!backup.get("failures_total"), `A backup of member ${instance.id} has failed`);
          const ageSeconds = backup.get("age_seconds") ?? Number.POSITIVE_INFINITY;
          const isBackedUp = ageSeconds < 2 * (backup.get("interval_seconds") ?? 0);
          return seen.total > total && seen.round > round && seen.sweptAt > now && isBackedUp;
        },
        this.#roundMs,
      );
    }
  }
}
