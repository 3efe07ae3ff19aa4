/** A client at a follower, for the tests of its moves. */

import assert from "node:assert/strict";
import { type ClientPort, machine, readAnswer } from "@holdfast/library";
import { ADDRESSES, type ClientScene, type SimulatedConnection } from "./client-scene.ts";

export const counter = machine({
  state: () => ({ total: 0 }),
  commands: {
    add: (state, by: number) => (state.total += by),
    dump: (state) => `${++state.total}`.padEnd(100_000),
  },
  queries: { total: (state) => state.total },
});
export const KEY = Uint8Array.of(107);

export const add = async (client: ClientPort, options = {}): Promise<unknown> =>
  readAnswer(await client.application.run("add", 1, options));
export const upTo = (last: number, first = 1): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** A cluster with a leader, and a client that is connected to a follower. */
export async function atFollower(stage: ClientScene) {
  const members = await stage.startAll(counter);
  await members[0].cluster.ask.total();
  await stage.clock.sleep(100);
  const leads = () =>
    members.findIndex(({ replica }) => {
      const { role, state } = replica.status();
      return role === "leader" && state === "running";
    });
  const leader = (): string => ADDRESSES[leads()] ?? "";
  const follower = ADDRESSES.find((address) => address !== leader()) ?? "";
  const client = stage.connect([follower]);
  await client.application.ask("total", undefined, {});
  const [connection] = stage.connections.keys();
  return {
    members,
    leads,
    leader,
    follower,
    client,
    connection: connection as SimulatedConnection,
  };
}

/** Calls without waiting for the answers. Resolves with them. */
export async function stream(
  stage: ClientScene,
  count: number,
  gapMs: number,
  call: () => Promise<unknown>,
) {
  const answers: Promise<unknown>[] = [];
  while (answers.length < count) {
    answers.push(call());
    await stage.clock.sleep(gapMs);
  }
  return await Promise.all(answers);
}

/** From now on this member gets heartbeats, but no entries. */
export async function strand(
  stage: ClientScene,
  { members, leads, follower }: Awaited<ReturnType<typeof atFollower>>,
) {
  const id = ADDRESSES.indexOf(follower) + 1;
  stage.network.filter = (_from, to, _lane, { length }) => to !== id || length < 1000;
  const { kv } = members[leads()]?.cluster ?? assert.fail();
  await kv.put("large", "x".repeat(2000));
  return kv;
}
