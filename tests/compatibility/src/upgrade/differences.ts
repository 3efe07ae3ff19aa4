/** Upgrades and rolls back members whose states differ. None may stop another (application-11). */

import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { printLine } from "@holdfast/cli";
import { freeMembers } from "@holdfast/testkit";
import { stage } from "../checkout.ts";
import { hasFormat7 } from "./format-switch.ts";
import type { Release } from "./program/records.ts";
import type { ZonesRequest } from "./program/zones.ts";
import { IDS, type Site } from "./steps.ts";

/** Long enough for a few comparisons. */
const COMPARE_MS = 7000;
const HALTED = "differs";

/** Resolves with what is wrong. */
export async function upgradeDiffering(site: Site): Promise<readonly string[]> {
  for (const release of ["old", "new"] as const)
    stage(new URL("program/", import.meta.url), site.checkouts[release], join(site.dir, release));
  const first = new Trio(site, "all", await freeMembers(3));
  await allDiffer(first);
  const second = new Trio(site, "third", await freeMembers(3));
  await oldOneDiffers(second);
  return [...first.faults, ...second.faults];
}

async function allDiffer(trio: Trio): Promise<void> {
  await trio.found();
  await trio.ask(1, "all-differ");
  await trio.expect("three members of the old release differ", [1, 2, 3]);
  await trio.restart(1, "new");
  await trio.expect("member 1 is upgraded, and halts the rollout", [HALTED, 2, 3]);
  await trio.restart(1, "old");
  await trio.expect("member 1 is rolled back", [1, 2, 3]);
  for (const id of IDS) {
    await trio.restart(id, "new");
    await sleep(COMPARE_MS);
  }
  await trio.expect("the rollout ignores the trouble", [HALTED, HALTED, 3]);
  await trio.finish(2, 2);
}

async function oldOneDiffers(trio: Trio): Promise<void> {
  await trio.found();
  for (const id of [1, 2]) await trio.restart(id, "new");
  await trio.expect("members 1 and 2 are upgraded", [0, 0, 0]);
  await trio.ask(3, "third-differs");
  await trio.expect("member 3 differs, and isn't repaired", [10, 10, HALTED]);
  await trio.restart(3, "new");
  await trio.expect("member 3 is upgraded", [10, 10, HALTED]);
  await trio.finish(3, 11);
}

class Trio {
  readonly faults: string[] = [];
  readonly #site: Site;
  readonly #name: string;
  readonly #members: { readonly [id: number]: string };

  constructor(site: Site, name: string, members: { readonly [id: number]: string }) {
    this.#site = site;
    this.#name = name;
    this.#members = members;
  }

  async found(): Promise<void> {
    await Promise.all(IDS.map((id) => this.#start(id, "old")));
    for (const id of IDS)
      await this.#site.processes.until(
        "it serves",
        async () => (await this.ask(id, "state")) === 0,
      );
  }

  async restart(id: number, release: Release): Promise<void> {
    await this.#site.processes.stop(`${this.#name}-${id}`, "SIGTERM");
    await this.#start(id, release);
  }

  async ask(id: number, request: ZonesRequest): Promise<unknown> {
    const { child } = this.#site.processes.get(`${this.#name}-${id}`);
    child.send(request);
    const [{ answer }] = await once(child, "message");
    return answer;
  }

  /** `wanted` has each member's answer. One that is halted must also report trouble. */
  async expect(step: string, wanted: readonly unknown[]): Promise<void> {
    printLine(`  ${step}`);
    await sleep(COMPARE_MS);
    const got = await Promise.all(IDS.map((id) => this.ask(id, "state")));
    if (!isDeepStrictEqual(got, wanted)) this.faults.push(`${step}: the members answer ${got}`);
    for (const id of IDS)
      if (got[id - 1] === HALTED && (await this.ask(id, "trouble")) === "")
        this.faults.push(`${step}: member ${id} reports no trouble`);
  }

  /** All take the state of this member, once format 7 has begun. */
  async finish(id: number, zone: number): Promise<void> {
    const { processes, dir } = this.#site;
    const names = IDS.map((one) => `${this.#name}-${one}`);
    await processes.until("format 7", () => names.every((name) => hasFormat7(join(dir, name))));
    await this.ask(id, "adopt");
    await this.expect(`all adopt the state of member ${id}`, [zone, zone, zone]);
    for (const name of names) await processes.stop(name, "SIGTERM");
  }

  async #start(id: number, release: Release): Promise<void> {
    const { processes, dir } = this.#site;
    const name = `${this.#name}-${id}`;
    const options = JSON.stringify({ id, members: this.#members, dir: join(dir, name) });
    const command = [process.execPath, join(dir, release, "zones.js"), options];
    await processes.start(name, command, { hasChannel: true }).prints(/^open/m);
  }
}
