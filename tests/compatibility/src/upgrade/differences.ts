/** Upgrades and rolls back members during a dispute. Only `adopt` ends it (application-11). */

import { once } from "node:events";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { printLine } from "@holdfast/cli";
import { freeMembers } from "@holdfast/testkit";
import { stage } from "../checkout.ts";
import { hasNewestFormat } from "./format-switch.ts";
import type { Release } from "./program/records.ts";
import type { ZonesRequest } from "./program/zones.ts";
import { IDS, type Site } from "./steps.ts";

const HALTED = "differs";
const DISPUTE = [HALTED, HALTED, HALTED];

/** Rejects if a step fails. */
export async function upgradeDiffering(site: Site): Promise<readonly string[]> {
  for (const release of ["old", "new"] as const)
    stage(new URL("program/", import.meta.url), site.checkouts[release], join(site.dir, release));
  const first = new Trio(site, "all", await freeMembers(3));
  await allDiffer(first);
  const second = new Trio(site, "third", await freeMembers(3));
  await oldOneDiffers(second);
  return [];
}

async function allDiffer(trio: Trio): Promise<void> {
  await trio.found();
  await trio.ask(1, "all-differ");
  await trio.expect("three members of the old release differ", DISPUTE);
  await trio.restart(1, "new");
  await trio.expect("member 1 is upgraded, and the dispute stays open", DISPUTE);
  await trio.restart(1, "old");
  await trio.expect("member 1 is rolled back", DISPUTE);
  for (const id of IDS) await trio.restart(id, "new");
  await trio.untilNewestFormat();
  await trio.expect("the rollout ignores the dispute", DISPUTE);
  await trio.adopt(2, 2);
  await trio.stop();
}

async function oldOneDiffers(trio: Trio): Promise<void> {
  await trio.found();
  for (const id of [1, 2]) await trio.restart(id, "new");
  await trio.expect("members 1 and 2 are upgraded", [0, 0, 0]);
  await trio.ask(3, "third-differs");
  await trio.expect("member 3 of the old release differs", DISPUTE);
  await trio.adopt(3, 11);
  await trio.ask(1, "all-differ");
  await trio.expect("all three differ", DISPUTE);
  await trio.adopt(1, 1);
  await trio.restart(3, "new");
  await trio.untilNewestFormat();
  await trio.expect("member 3 is upgraded", [1, 1, 1]);
  await trio.stop();
}

class Trio {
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

  /** `wanted` has each member's answer. One in a dispute must also have the condition `differs`. */
  async expect(step: string, wanted: readonly unknown[]): Promise<void> {
    printLine(`  ${step}`);
    let got: readonly unknown[] = [];
    await this.#site.processes
      .until(step, async () => {
        got = await Promise.all(IDS.map((id) => this.ask(id, "state")));
        return isDeepStrictEqual(got, wanted);
      })
      .catch((cause) => {
        throw new Error(`${step}: the members answer ${got}`, { cause });
      });
    // A member that has restarted in the dispute may be halted too, and has `differs-quarantined`.
    for (const id of IDS.filter((one) => got[one - 1] === HALTED)) {
      await this.#site.processes.until(`${step}: member ${id} has the condition`, async () =>
        /\bdiffers\b/.test(`${await this.ask(id, "conditions")}`),
      );
    }
  }

  /** All take the state of this member, which has this zone. */
  async adopt(id: number, zone: number): Promise<void> {
    await this.ask(id, "adopt");
    await this.expect(`all adopt the state of member ${id}`, [zone, zone, zone]);
  }

  async untilNewestFormat(): Promise<void> {
    const dirs = IDS.map((id) => join(this.#site.dir, `${this.#name}-${id}`));
    await this.#site.processes.until("the newest format begins", () => dirs.every(hasNewestFormat));
  }

  async stop(): Promise<void> {
    for (const id of IDS) await this.#site.processes.stop(`${this.#name}-${id}`, "SIGTERM");
  }

  async #start(id: number, release: Release): Promise<void> {
    const { processes, dir } = this.#site;
    const name = `${this.#name}-${id}`;
    const options = JSON.stringify({ id, members: this.#members, dir: join(dir, name) });
    const command = [process.execPath, join(dir, release, "zones.js"), options];
    await processes.start(name, command, { hasChannel: true }).prints(/^open/m);
  }
}
