/**
 * The load of a run. One writer counts visits through the HTTP route of each replica in turn, and
 * another is a client that finds the members by their name and puts keys. Neither waits for an
 * answer before its next write, so a pause is that of the cluster and not of one lost request.
 */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { printLine } from "@holdfast/cli";
import { httpCall } from "@holdfast/testkit";
import { type Client, connect } from "holdfast";
import type { Scene } from "../scene.ts";
import { SECRET } from "./containers.ts";

const EVERY_MS = 50;
const REQUEST_MS = 15_000;
/** A longer pause means that there was no majority, even on a busy machine. */
const PAUSE_MS_MAX = 10_000;
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

/** What one cluster has acknowledged, or has restored. */
interface Acknowledged {
  total: number;
  readonly keys: string[];
}

class Pauses {
  /** When the last write was acknowledged. */
  lastAt: number = performance.now();
  longestMs = 0;

  note(): void {
    const now = performance.now();
    this.longestMs = Math.max(this.longestMs, now - this.lastAt);
    this.lastAt = now;
  }
}

export class Writers {
  readonly #scene: Scene;
  readonly #targets: () => readonly string[];
  readonly #pauses = { http: new Pauses(), client: new Pauses() };
  #client: Client;
  #acknowledged: Acknowledged = { total: 0, keys: [] };
  #nth = 0;

  private constructor(scene: Scene, targets: () => readonly string[], client: Client) {
    this.#scene = scene;
    this.#targets = targets;
    this.#client = client;
    setInterval(() => {
      this.#nth++;
      void this.#count();
      void this.#put();
    }, EVERY_MS);
  }

  /** `targets` returns the IP addresses that a load balancer would use now. */
  static async start(scene: Scene, targets: () => readonly string[]): Promise<Writers> {
    const writers = new Writers(scene, targets, await connectByName());
    await writers.#progress();
    return writers;
  }

  /** Does `work`, checks that no write is lost, and prints the longest pauses. */
  async step(
    what: string,
    work: () => Promise<unknown>,
    { isOutage = false }: { isOutage?: boolean } = {},
  ): Promise<void> {
    const { http, client } = this.#pauses;
    for (const pauses of [http, client]) pauses.longestMs = 0;
    await this.#scene.check(what, async () => {
      await work();
      await this.#progress();
      const keys = [...this.#acknowledged.keys];
      const items = await this.#client.kv.list({ prefix: "key-" });
      const stored = new Set(items.map(({ key }) => key));
      assert.deepEqual(
        keys.filter((key) => !stored.has(key)),
        [],
        "Acknowledged keys are lost",
      );
      const longestMs = Math.max(http.longestMs, client.longestMs);
      assert.ok(isOutage || longestMs < PAUSE_MS_MAX, `Writes have paused for ${longestMs} ms`);
    });
    const [first, second] = [http, client].map(({ longestMs }) => (longestMs / 1000).toFixed(2));
    printLine(`      longest pause: ${first} s by HTTP, ${second} s for a client`);
  }

  /**
   * Waits until a backup in `folder` has what is acknowledged now, and calls `destroy`. From then
   * on only those writes must be there. The client is restarted, as it must be after a restore.
   */
  async loseAllButBackup(folder: string, destroy: () => Promise<unknown>): Promise<void> {
    const saved = { total: this.#acknowledged.total, keys: [...this.#acknowledged.keys] };
    const backups = (): string[] => readdirSync(folder).filter((name) => name.endsWith(".snap"));
    const earlier = backups();
    // The first new file of a member may have been begun before.
    const hasSaved = (): boolean => {
      const added = backups().filter((name) => !earlier.includes(name));
      return new Set(added.map((name) => /member-\d+/.exec(name)?.[0])).size < added.length;
    };
    await this.#scene.processes.until("a member has written two backups", hasSaved, 500);
    await destroy();
    const old = this.#client;
    this.#client = await connectByName();
    this.#acknowledged = saved;
    void old.close();
  }

  /** Resolves when both have had writes acknowledged for this long. */
  async keepWriting(ms: number): Promise<void> {
    const until = performance.now() + ms;
    const have = (): boolean => Object.values(this.#pauses).every(({ lastAt }) => lastAt > until);
    await this.#scene.processes.until("both writers get answers", have);
  }

  #progress(): Promise<void> {
    return this.keepWriting(1000);
  }

  async #count(): Promise<void> {
    const targets = this.#targets();
    const ip = targets[this.#nth % targets.length];
    if (ip === undefined) return;
    const acknowledged = this.#acknowledged;
    const before = acknowledged.total;
    const url = `http://${ip}:3000/visits`;
    const answer = await httpCall(url, "{}", REQUEST_MS).catch(() => undefined);
    if (answer?.status !== 200 || acknowledged !== this.#acknowledged) return;
    const { total } = JSON.parse(answer.text);
    assert.ok(total > before, `Acknowledged visits are lost: ${total} has followed ${before}`);
    acknowledged.total = Math.max(acknowledged.total, total);
    this.#pauses.http.note();
  }

  async #put(): Promise<void> {
    const [acknowledged, key] = [this.#acknowledged, `key-${this.#nth}`];
    const revision = await this.#client.kv.put(key, "").catch(() => undefined);
    if (revision === undefined) return;
    acknowledged.keys.push(key);
    this.#pauses.client.note();
  }
}

function connectByName(): Promise<Client> {
  return connect({ discover: "visits:7101", secret: SECRET, log: QUIET });
}
