/** The services Lock and Election. Both use one name in each area. */

import type { KeyValue } from "@holdfast/kv";
import { LAG_MS } from "../checks/calm.ts";
import { textOf } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { type Client, changeText, grant, type Headed, keysAt, pairText } from "./kv-rpcs.ts";
import { bytesOf, type Need } from "./rpcs.ts";

type Found = Headed & { readonly kv: KeyValue };

/** Nothing renews it. Long enough to notice a key that is left behind. */
const TTL_S = 12;

/** Waits for the name, holds it for a while, and gives it up. */
export async function acquire(client: Client): Promise<void> {
  const { rpcs, as, area } = client;
  const { dice, scene } = rpcs;
  const lease = await grant(client, TTL_S);
  const on = rpcs.anyEndpoint();
  if (lease === undefined || on === undefined) return;
  const [name, key] = [nameIn(area), `${nameIn(area)}/${lease.toString(16)}`];
  const value = (): Uint8Array => bytesOf(`e${scene.nextId()}`);
  const isElection = dice.chance(60);
  const limitMs = dice.chance(60) ? dice.spreadWhole(50, 3000) : undefined;
  const { snapshotsInstalled, member } = on.program;
  const before = member?.store.revision ?? 0;
  const isUntraceable = (): boolean =>
    on.program.snapshotsInstalled !== snapshotsInstalled &&
    (on.program.member?.store.compactedRevision ?? 0) > before;
  const { value: won } = await rpcs.call<Headed & { readonly leader?: object }>({
    method: isElection ? "Election/Campaign" : "Lock/Lock",
    request: { name: bytesOf(name), lease, value: value() },
    need: { ...needOf(area, "read"), revisionOf: ({ header }) => header.revision },
    ...(dice.chance(70) ? { timeoutMs: limitMs } : { cancelMs: limitMs }),
    ...{ as, on },
  });
  if (won === undefined) return followLeaving(scene, on.program, key, isUntraceable);
  const [first] = keysAt(scene.truth, name, won.header.revision);
  const detail = (): string => `${key} at ${won.header.revision}, before ${first?.key}`;
  scene.judge.expect("Lock: the oldest key holds the name", first?.key === key, on.program, detail);
  const { leader } = won;
  const rpc = { need: needOf(area, "write"), as };
  for (let round = dice.between(1, 4); round > 0; round--) {
    await rpcs.sleep(dice.between(0, 1000));
    const request = { leader, value: value() };
    if (isElection) await rpcs.call({ ...rpc, method: "Election/Proclaim", request });
  }
  const method = isElection ? "Election/Resign" : "Lock/Unlock";
  await rpcs.call({ ...rpc, method, request: { leader, key: bytesOf(key) } });
}

export async function leader({ rpcs, as, area }: Client): Promise<void> {
  const { truth, judge } = rpcs.scene;
  const [name, before] = [nameIn(area), truth.revision];
  const rpc = { method: "Election/Leader", request: { name: bytesOf(name) }, as };
  const { value } = await rpcs.call<Found>({ ...rpc, need: needOf(area, "read") });
  if (value === undefined) return;
  const isRight = value.header.revision >= before && isLeader(rpcs.scene, name, value);
  judge.expect("Election: shows the leader", isRight, undefined, () => pairText(value.kv));
}

export async function observe({ rpcs, as, area }: Client): Promise<void> {
  const { scene, dice } = rpcs;
  const { truth, judge } = scene;
  const [name, on] = [nameIn(area), rpcs.anyEndpoint()];
  if (on === undefined) return;
  const calledAt = truth.revision;
  let seen = calledAt;
  const stop = scene.demand(on.program, ({ revision }) => {
    const [first] = keysAt(truth, name, revision);
    // Until the first response, the observer may have begun after this leader had gone.
    const [current] = keysAt(truth, name, truth.revision);
    const isMissed = seen <= calledAt && current?.revision !== first?.revision;
    const isShown = first === undefined || first.revision <= seen || isMissed;
    judge.expect("Election: each leader is observed", isShown, on.program, () => `${first?.key}`);
  });
  await rpcs.call<Found>({
    method: "Election/Observe",
    request: { name: bytesOf(name) },
    need: { ...needOf(area, "read"), revisionOf: ({ kv }) => kv.modRevision },
    ...{ as, on, cancelMs: dice.between(2000, 9000) },
    onResponse(found) {
      const isRight = found.header.revision >= seen && isLeader(scene, name, found);
      judge.expect("Election: shows the leader", isRight, on.program, () => pairText(found.kv));
      seen = found.header.revision;
      return 0;
    },
  });
  stop();
}

/** The member that had the call deletes its key, as soon as it can. */
function followLeaving(
  scene: Scene,
  program: Program,
  key: string,
  isUntraceable: () => boolean,
): void {
  const stop = scene.demand(program, () => {
    if (!scene.calm.isFor(program, 2 * LAG_MS)) return;
    const isGone =
      !scene.truth.keys.has(key) || scene.judge.excuses("untraceable-waiter", isUntraceable());
    scene.judge.expect("Lock: a waiter that fails leaves the queue", isGone, program, () => key);
    stop();
  });
}

function isLeader({ truth }: Scene, name: string, { header, kv }: Found): boolean {
  const [first] = keysAt(truth, name, header.revision);
  return first !== undefined && first.key === textOf(kv.key) && changeText(first) === pairText(kv);
}

function nameIn(area: string): string {
  return `${area}name`;
}

function needOf(area: string, access: "read" | "write"): Need<unknown> {
  return {
    row: "access: locks and elections",
    least: (rights) => rights[access].includes(area),
    most: ({ read, write }) => read.includes(area) && write.includes(area),
  };
}
