/** Tasks around the application's state: docs/reference/comparing.md. */

import type { Host } from "../world/world.ts";
import { type Catalog, FLAWS } from "./catalog.ts";
import { memberOf, PATIENT, programOf, type Site, troubleOf } from "./site.ts";

/** The smallest changes to each property, at the end of those that are long. */
const STRAYS: Readonly<Record<string, (state: Catalog) => unknown>> = {
  prices: ({ prices }) => prices.set([...prices.keys()].at(-1) ?? 0, -1),
  sold: ({ sold }) => sold.delete([...sold].at(-1) ?? 0) && sold.add(-1),
  total: (state) => state.total++,
  changed: ({ changed }) => changed.setTime(-1),
  notes: (state) => Object.assign(state, { notes: `${state.notes.slice(1)}!` }),
  image: ({ image }) => image.fill(1, -1),
};
/** For the members to compare and save their states. */
const REST_MS = 5000;

/** A member is outvoted, and an operator brings its state back from the file. */
export async function adoption(site: Site): Promise<void> {
  const { dice, files } = site;
  const host = dice.pick(site.members);
  site.failing = dice.chance(50) ? "folder" : undefined;
  const outvoted = structuredClone(await stray(site, host));
  if (site.failing) await site.logged(/its own can't be kept/);
  site.failing = undefined;
  await site.ready();
  await site.work();
  const path = [...files.keys()].find((one) => /state-\d+$/.test(one)) ?? "";
  const chunks = files.get(path) ?? [];
  const adopt = (file: string) => site.call({ call: "adopt-file", id: host.node, file });
  await site.refused(adopt("state-0"), /isn't among the states.*: state-\d+/);
  files.set(
    path,
    chunks.map((chunk) => chunk.with(-1, ~(chunk.at(-1) ?? 0))),
  );
  await site.refused(adopt(path), /is damaged/);
  await site.compare();
  files.set(path, chunks);
  // Version 0.3 has written no such file.
  if (dice.chance(50)) files.delete(`${path}.info`);
  site.failing = dice.chance(40) ? "folder" : undefined;
  await adopt(dice.pick([path, path.replace(/.*\//, "")]));
  if (site.failing) await site.logged(/its own could not be kept/);
  site.failing = undefined;
  site.model = outvoted;
  await site.work();
  for (const flaw of dice.shuffled([...FLAWS.keys()])) {
    await site.run("attach", flaw);
    await site.world.clock.sleep(REST_MS);
  }
  await site.logged(/can't take snapshots.*state\.extra/);
  await site.run("attach", -1);
}

/** The state takes several slices of a comparison, and one of its values several steps. */
export async function largeState(site: Site): Promise<void> {
  const { dice } = site;
  const [text = 1, bytes = 1] = dice.shuffled([1_300_000, 100]);
  await site.run("grow", { items: dice.between(27_000, 45_000), text, bytes });
  await site.work();
  await stray(site, dice.pick(site.members));
}

/** Of a state above 8 MiB, a single member saves a snapshot, and several save only a hash. */
export async function hugeState(site: Site): Promise<void> {
  await site.run("grow", { items: 400, text: 100, bytes: 8_500_000 });
  await site.world.clock.sleep(REST_MS);
  await site.run("sell", [1]);
  await site.compare();
  await site.deploy(2);
  if (site.members.length === 1) return;
  await site.logged(/"sell"/);
  await site.world.clock.sleep(REST_MS);
  site.expect("deploy: a rollout halts", site.members.every(troubleOf), "a member is ready");
  await site.deploy(1);
}

/** The machine's own functions fail an adoption, and thousands of timers fire during a fault. */
export async function ownSnapshot(site: Site): Promise<void> {
  const { dice, world } = site;
  const [source, asked] = dice.shuffled(site.members);
  const adopt = () => site.call({ call: "adopt", id: source?.node }, asked);
  site.failing = dice.pick(["snapshot", "restore"] as const);
  await site.refused(adopt(), /has not arrived/);
  await site.logged(new RegExp(`the ${site.failing} fails`));
  await site.compare();
  site.failing = undefined;
  await adopt();
  const count = dice.between(1001, 2200);
  await site.client.with(PATIENT).do.remind(count);
  site.model.rung.push(...new Array(count).keys());
  await site.disturb();
  await site.run("sell", [0]);
  await world.clock.sleep(REST_MS);
  await site.deploy(2);
}

/** Changes one member's state as a careless query would. Resolves with it once that is noticed. */
async function stray(site: Site, host: Host): Promise<Catalog> {
  await site.world.clock.sleep(REST_MS);
  const [name, change] = site.dice.pick(Object.entries(STRAYS));
  const state = memberOf(host).machine.application.state as Catalog;
  change(state);
  await (programOf(host).cluster as unknown as Site["client"]).ask.size();
  await site.logged(new RegExp(`differs from members .* in state\\.${name}`));
  return state;
}
