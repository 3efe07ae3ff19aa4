/** Upgrades of servers that use discovery from the start, or move to it from a list. */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeMembers, freePorts } from "@holdfast/testkit";
import type { Release } from "./program/records.ts";
import { PROGRAM, Servers, upgradeUnderLoad } from "./server.ts";
import { IDS, type Site } from "./steps.ts";

const NEWCOMER = 4;
const IPS = [...IDS, NEWCOMER].map((id) => `127.0.0.1${id}`);
/** Takes the place of a hosts file. */
const resolverFor = (ips: readonly string[]): string => `
  import dns from "node:dns";
  const { lookup } = dns;
  const found = ${JSON.stringify(ips)}.map((address) => ({ address, family: 4 }));
  dns.lookup = (host, ...rest) =>
    host === "replicas" ? setImmediate(rest.at(-1), null, found) : lookup(host, ...rest);`;
/** A leader whose policy didn't rest would admit the newcomer within two rounds of its survey. */
const ADMISSION_MS = 6000;

/** Three servers move as they are upgraded, while a fourth waits. Resolves with what is wrong. */
export async function moveToDiscovery(site: Site): Promise<readonly string[]> {
  const [port = 0] = await freePorts(1);
  return await upgradeUnderLoad(new MovingServers(site, await addressesAt(port), port), site);
}

/** The release founds a cluster under the name. Resolves with what is wrong. */
export async function upgradeReplicas(site: Site): Promise<readonly string[]> {
  const [port = 0] = await freePorts(1);
  class Replicas extends Servers {
    override readonly isBrief = true;

    protected override commandOf(id: number, release: Release): readonly string[] {
      return replicaCommand(site.checkouts[release], id, port, IPS.slice(0, IDS.length));
    }
  }
  return await upgradeUnderLoad(new Replicas(site, await addressesAt(port), false), site);
}

async function addressesAt(port: number): Promise<{ readonly [nth: number]: string }> {
  const peers = Object.fromEntries(IDS.map((id) => [id, `${IPS[id - 1]}:${port}`]));
  return { ...(await freeMembers(6)), ...peers };
}

function replicaCommand(checkout: string, id: number, port: number, ips = IPS): readonly string[] {
  const resolver = `--import=data:text/javascript,${encodeURIComponent(resolverFor(ips))}`;
  const place = [`--discover=replicas:${port}`, `--listen=${ips[id - 1]}:${port}`];
  const program = join(checkout, PROGRAM);
  return [process.execPath, resolver, program, "serve", `--id=replicas-${id - 1}`, ...place];
}

class MovingServers extends Servers {
  override readonly isBrief = true;
  readonly #port: number;

  constructor(site: Site, addresses: { readonly [nth: number]: string }, port: number) {
    super(site, addresses, false);
    this.#port = port;
    const flags = [`--dir=${join(site.dir, "newcomer")}`, "--client=http://127.0.0.1:0"];
    site.processes.start("newcomer", [...this.commandOf(NEWCOMER, "new"), ...flags]);
  }

  override async lead(id: number): Promise<void> {
    await super.lead(id);
    await sleep(ADMISSION_MS);
    if ((await this.#members()).length === IDS.length) return;
    this.faults.push(`Member ${id} has changed the members while one of them had a list`);
  }

  override async finish(): Promise<readonly string[]> {
    await this.site.processes.until("the newcomer is a learner that has joined", async () => {
      const members = await this.#members();
      return members.some(({ isLearner, clientURLs }) => isLearner && clientURLs !== undefined);
    });
    return await super.finish();
  }

  protected override commandOf(id: number, release: Release): readonly string[] {
    if (release === "old") return super.commandOf(id, release);
    return replicaCommand(this.site.checkouts.new, id, this.#port);
  }

  async #members() {
    return (await this.post(1, "cluster/member/list", {})).body.members ?? [];
  }
}
