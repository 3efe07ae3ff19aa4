/** Upgrades three processes of `holdfast serve`, while clients write through each of them. */

import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { printLine } from "@holdfast/cli";
import { freeMembers } from "@holdfast/testkit";
import { outputOf } from "../checkout.ts";
import { checkWrites, only } from "./checks.ts";
import type { Record, Release, Writes } from "./program/records.ts";
import { IDS, roll, type Site, type Subject } from "./steps.ts";

export const PROGRAM = "packages/cli/dist/src/main.js";
/** Writes through each server between two steps. */
const WRITES = 100;
/** Of 1 MB each. With them a store is large enough for packs. */
const LARGE_VALUES = 70;
/** Far less than the large values, so most of them leave the memory. */
const SMALL_CACHE = "--cache-mb=4";
/** All keys have this lease, so they are lost if it is. */
const LEASE = { ID: 1, TTL: 3600 };

interface Answer {
  /** 0 without an answer. */
  readonly status: number;
  readonly body: {
    readonly kvs?: readonly { key: string; value: string; version: string }[];
    readonly members?: readonly { isLearner?: boolean; clientURLs?: readonly string[] }[];
    readonly succeeded?: boolean;
    readonly leader?: string;
    readonly header?: { readonly member_id: string };
  };
}

/** Resolves with what is wrong. */
export async function upgradeServers(
  site: Site,
  { isLarge = false }: { readonly isLarge?: boolean } = {},
): Promise<readonly string[]> {
  return await upgradeUnderLoad(new Servers(site, await freeMembers(6), isLarge), site);
}

/** Resolves with what is wrong. */
export async function upgradeUnderLoad(servers: Servers, site: Site): Promise<readonly string[]> {
  const writers = Promise.all(IDS.map((id) => servers.writeThrough(id)));
  try {
    await roll(servers, site.processes);
  } finally {
    servers.isResting = true;
    await writers;
  }
  return await servers.finish();
}

export class Servers implements Subject {
  isResting = false;
  readonly goesBack: boolean;
  /** Such a run is about the members, and has only a light load. */
  readonly isBrief: boolean = false;
  readonly #isLarge: boolean;
  #largeValues = 0;
  #comparisons = 0;
  /** The highest that a member was given so far. */
  #priority = 1;
  protected readonly faults: string[] = [];
  protected readonly site: Site;
  /** Three for peers, then three for clients. */
  readonly #addresses: { readonly [nth: number]: string };
  readonly #releases = new Map<number, Release>();
  /** The members that have saved a backup since their start. */
  readonly #saved = new Set<number>();
  readonly #records: Record[] = [];

  constructor(site: Site, addresses: { readonly [nth: number]: string }, isLarge: boolean) {
    this.goesBack = isLarge;
    this.#isLarge = isLarge;
    this.site = site;
    this.#addresses = addresses;
  }

  start(id: number, release: Release): void {
    const { dir, processes } = this.site;
    this.#releases.set(id, release);
    this.#saved.delete(id);
    const flags = [
      `--dir=${join(dir, `member-${id}`)}`,
      `--client=http://${this.#addresses[id + 3]}`,
      "--snapshot-entries=500",
      ...(this.#isLarge ? [SMALL_CACHE] : []),
    ];
    const command = [...this.commandOf(id, release), ...flags];
    processes.start(`member-${id}`, command, { hasChannel: true });
  }

  /** The command of a server, with the flags by which it finds the others. */
  protected commandOf(id: number, release: Release): readonly string[] {
    const peers = IDS.map((peer) => `${peer}=${this.#addresses[peer]}`).join(",");
    const program = join(this.site.checkouts[release], PROGRAM);
    return [process.execPath, program, "serve", `--id=${id}`, `--peers=${peers}`];
  }

  async progress(): Promise<void> {
    const { processes } = this.site;
    const from = this.#records.length;
    const count = this.isBrief || this.#isLarge ? WRITES / 10 : WRITES;
    for (const name of processes.names.filter((one) => one.startsWith("member-"))) {
      await processes.until(`${name} acknowledges writes`, () => {
        const writes = only(this.#records.slice(from), "acknowledged");
        return writes.filter(({ by }) => by === name).length >= count;
      });
    }
    if (this.#isLarge) await this.#snapshotLargeStore();
  }

  /** Each member takes a snapshot, which must have packs. */
  async #snapshotLargeStore(): Promise<void> {
    const { dir, checkouts, processes } = this.site;
    const running = IDS.filter((id) => processes.names.includes(`member-${id}`));
    while (this.#largeValues < LARGE_VALUES) {
      const put = largePair(this.#largeValues);
      if ((await this.post(1, "kv/put", put)).status === 200) this.#largeValues++;
    }
    for (const id of running) {
      const [file, peer] = [join(dir, "backup.snap"), `--peer=${this.#addresses[id]}`];
      if (!this.#saved.has(id))
        await outputOf(checkouts.new, PROGRAM, "snapshot", "save", file, peer);
      this.#saved.add(id);
      rmSync(file, { force: true });
      const hasPacks = readdirSync(join(dir, `member-${id}`)).some((one) => one.endsWith(".pack"));
      if (!hasPacks) this.faults.push(`Member ${id} lacks packs`);
      if (hasPacks && this.#releases.get(id) === "new") await this.#checkValuesOnDisk(id);
    }
  }

  /** Members of both releases must then decide alike about a condition on such a value. */
  async #checkValuesOnDisk(id: number): Promise<void> {
    const metrics = await (await fetch(`http://${this.#addresses[id + 3]}/metrics`)).text();
    const bytes = Number(/^holdfast_store_on_disk_bytes (\d+)$/m.exec(metrics)?.[1]);
    if (!(bytes > (LARGE_VALUES / 2) * 1e6))
      this.faults.push(`Member ${id} has its values in memory`);
    const { key, value } = largePair(this.#comparisons++ % (LARGE_VALUES / 2));
    const compare = [{ key, target: "VALUE", result: "EQUAL", value }];
    const success = [{ request_put: { key: btoa("last compared"), value: key } }];
    const { status, body } = await this.post(id, "kv/txn", { compare, success });
    if (status === 200 && body.succeeded !== true)
      this.faults.push(`Member ${id} has compared wrongly`);
  }

  /**
   * With the commands of the old release: operators upgrade their tools last. A hand-over to a
   * higher priority shows that the leader understands a member of the other release.
   */
  async lead(id: number): Promise<void> {
    const { checkouts, processes } = this.site;
    const isByPriority = !this.#isLarge && !this.isBrief;
    const args = isByPriority ? ["priority", `${id}`, `${++this.#priority}`] : ["lead", `${id}`];
    const command = [PROGRAM, "member", ...args, `--peer=${this.#addresses[id]}`];
    // On a busy machine, the leader may not have heard that member lately.
    await processes.until(`the leader takes ${args.join(" ")}`, () =>
      outputOf(checkouts.old, ...command).then(
        () => true,
        () => false,
      ),
    );
    await processes.until(`member ${id} leads`, async () => {
      const { leader, header } = (await this.post(id, "maintenance/status", {})).body;
      return leader !== undefined && leader === header?.member_id;
    });
  }

  async writeThrough(id: number): Promise<void> {
    // 412: another writer was first.
    const isGranted = ({ status }: Answer): boolean => status === 200 || status === 412;
    while (!this.isResting && !isGranted(await this.post(id, "lease/grant", LEASE)))
      await sleep(50);
    for (let round = 0; !this.isResting; round++) {
      const [key, value] = [btoa(`${id} ${round}`), btoa(`value ${round}`)];
      const { status } = await this.post(id, "kv/put", { key, value, lease: LEASE.ID });
      const writer = { id: key, by: `member-${id}`, release: this.#releases.get(id) ?? "old" };
      if (status === 200) this.#records.push({ kind: "acknowledged", value, ...writer });
      if (status === 503) this.#records.push({ kind: "not-done", ...writer });
      if (status !== 200 || this.isBrief || this.#isLarge) await sleep(50);
    }
  }

  async finish(): Promise<readonly string[]> {
    const all = { key: btoa("\0"), range_end: btoa("large") };
    const answers = await Promise.all(IDS.map((id) => this.post(id, "kv/range", all)));
    const [kvs = [], ...others] = answers.map(({ body }) => body.kvs);
    const writes: Writes = kvs.map(({ key, value, version }) => [
      key,
      { times: Number(version), value },
    ]);
    printLine(`  ${only(this.#records, "acknowledged").length} writes`);
    const isEqual = others.every((other) => isDeepStrictEqual(other, kvs));
    if (!isEqual) this.faults.push("The servers differ");
    for (const id of IDS) {
      // Both releases must have the same digest, also of values that are on disk.
      const log = readFileSync(join(this.site.dir, `member-${id}.log`), "utf8");
      if (this.#isLarge && /differ/.test(log))
        this.faults.push(`Member ${id} reports a difference`);
      for (let nth = 0; nth < this.#largeValues; nth++) {
        const { key, value } = largePair(nth);
        const [found] = (await this.post(id, "kv/range", { key })).body.kvs ?? [];
        if (found?.value !== value) this.faults.push(`Member ${id} lacks large value ${nth}`);
      }
    }
    return [...checkWrites(this.#records, writes), ...this.faults];
  }

  protected async post(id: number, path: string, body: object): Promise<Answer> {
    try {
      const url = `http://${this.#addresses[id + 3]}/v3/${path}`;
      const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
      return { status: response.status, body: (await response.json()) as Answer["body"] };
    } catch {
      return { status: 0, body: {} };
    }
  }
}

function largePair(nth: number): { readonly key: string; readonly value: string } {
  return { key: btoa(`large ${nth}`), value: btoa(`${nth} `.padEnd(1e6, "x")) };
}
