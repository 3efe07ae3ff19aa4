/** Tasks around the application's state: docs/reference/comparing.md. */

import { PATIENT } from "../checks/checker.ts";
import { programOf } from "../world/scripted-cluster.ts";
import type { Host } from "../world/world.ts";
import { type Catalog, FLAWS } from "./catalog.ts";
import { memberOf, type Service, troubleOf } from "./service.ts";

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

/** An operator ends a dispute, regrets the choice, and adopts the other state from its file. */
export async function adoption(service: Service): Promise<void> {
  const { cluster, files } = service;
  const { dice } = cluster;
  const host = dice.pick(cluster.members);
  service.failing = dice.chance(50) ? "folder" : undefined;
  const odd = structuredClone(await stray(service, host));
  service.failing = undefined;
  await overrule(service, host);
  await service.work();
  const path = [...files.keys()].find((one) => one.startsWith(`${host.node}/`)) ?? "";
  const chunks = files.get(path) ?? [];
  const adopt = (file: string) => service.call({ call: "adopt-file", id: host.node, file });
  await service.refused(adopt("state-0"), /isn't among the states.*: state-\d+/);
  files.set(
    path,
    chunks.map((chunk) => chunk.with(-1, ~(chunk.at(-1) ?? 0))),
  );
  await service.refused(adopt(path), /is damaged/);
  await service.compare();
  files.set(path, chunks);
  // Version 0.3 has written no such file.
  if (dice.chance(50)) files.delete(`${path}.info`);
  service.failing = dice.chance(40) ? "folder" : undefined;
  await adopt(dice.pick([path, path.replace(/.*\//, "")]));
  if (service.failing) await service.logged(/its own could not be kept/);
  service.failing = undefined;
  service.model = odd;
  await service.work();
  for (const flaw of dice.shuffled([...FLAWS.keys()])) {
    await service.run("attach", flaw);
    await cluster.clock.sleep(REST_MS);
  }
  await service.logged(/can't take snapshots.*state\.extra/);
  await service.run("attach", -1);
}

/** The state takes several slices of a comparison, and one of its values several steps. */
export async function largeState(service: Service): Promise<void> {
  const { dice } = service.cluster;
  const [text = 1, bytes = 1] = dice.shuffled([1_300_000, 100]);
  await service.run("grow", { items: dice.between(27_000, 45_000), text, bytes });
  await service.work();
  const host = dice.pick(service.cluster.members);
  await stray(service, host);
  await overrule(service, host);
}

/** Of a state above 8 MiB, a single member saves a snapshot, and several save only a hash. */
export async function hugeState(service: Service): Promise<void> {
  const { cluster } = service;
  await service.run("grow", { items: 400, text: 100, bytes: 8_500_000 });
  await cluster.clock.sleep(REST_MS);
  await service.run("sell", [1]);
  await service.compare();
  await service.deploy(2);
  if (cluster.members.length === 1) return;
  await service.logged(/"sell"/);
  await cluster.clock.sleep(REST_MS);
  cluster.expect("deploy: a rollout halts", cluster.members.every(troubleOf), "a member is ready");
  await service.deploy(1);
}

/** The machine's own functions fail an adoption, and thousands of timers fire during a fault. */
export async function ownSnapshot(service: Service): Promise<void> {
  const { dice, world } = service.cluster;
  const [source, asked] = dice.shuffled(service.cluster.members);
  const adopt = () => service.call({ call: "adopt", id: source?.node }, asked);
  service.failing = dice.pick(["snapshot", "restore"] as const);
  await service.refused(adopt(), /has not arrived/);
  await service.logged(new RegExp(`the ${service.failing} fails`));
  await service.compare();
  service.failing = undefined;
  await adopt();
  const count = dice.between(1001, 2200);
  await service.client.with(PATIENT).do.remind(count);
  service.model.rung.push(...new Array(count).keys());
  await service.disturb();
  await service.run("sell", [0]);
  await world.clock.sleep(REST_MS);
  await service.deploy(2);
}

/** Changes one member's state as a careless query would. Resolves with it once that is noticed. */
async function stray(service: Service, host: Host): Promise<Catalog> {
  await service.cluster.clock.sleep(REST_MS);
  const [name, change] = service.cluster.dice.pick(Object.entries(STRAYS));
  const state = memberOf(host).machine.application.state as Catalog;
  change(state);
  await (programOf(host).cluster as unknown as Service["client"]).ask.size();
  if (service.failing) await service.cluster.untilLogged(/its own could not be kept/);
  await service.logged(new RegExp(`members differ in state\\.${name}`));
  return state;
}

/** Ends a dispute with the state of another member. */
async function overrule(service: Service, odd: Host): Promise<void> {
  const { dice, members } = service.cluster;
  await service.call({ call: "adopt", id: dice.pick(members.filter((one) => one !== odd)).node });
  await service.compare();
}
