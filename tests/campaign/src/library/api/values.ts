/** Values of all kinds pass through calls, the log, snapshots and a damaged connection. */

import { ClientPort, type Dialer, readAnswer } from "@holdfast/library";
import { errorOf, PATIENT } from "../checks/checker.ts";
import { addressesOf, type Member } from "../world/member.ts";
import type { Caller } from "./caller.ts";
import { drawStored, drawValue, listOf, render, touch } from "./samples.ts";
import { DEFAULTS } from "./shelf.ts";

const STATE_BYTES_MAX = 2e6;

export async function values(caller: Caller): Promise<void> {
  const { cluster, calls } = caller;
  const { dice, world } = cluster;
  const table = world.plan.seed;
  const items = new Map<string, unknown>();
  const compare = (members: readonly Member[]): void => {
    const wanted = render({ items });
    for (const one of members) cluster.equal("a state keeps any value", render(one.state), wanted);
  };
  // Otherwise the disks would grow only after a snapshot has failed for lack of space.
  for (const { disk } of cluster.members)
    if (disk) world.diskPlan.snapshotRead({ disk, knobs: {} }, STATE_BYTES_MAX);
  const members = await caller.amidCrashes(async () => {
    for (const key of listOf(6, (nth) => `value ${nth}`)) {
      const value = drawValue(dice, 5);
      items.set(key, value);
      await calls.do.put([key, value]);
      cluster.equal("a call keeps any value", render(await calls.ask.get(key)), render(value));
    }
    await calls.do.build(table);
    items.set(table, drawStored(table));
    DEFAULTS.roles = ["member"];
    for (const key of ["ann", "bob"]) {
      await calls.do.enroll(key);
      const count = await calls.do.promote(key).catch(String);
      cluster.equal("the state owns its values", count, 2);
      items.set(key, { roles: ["member", key] });
    }
  });
  // A snapshot that has seen a later command would apply that command twice after the restart.
  const touches = listOf(4, async () => {
    await world.clock.sleep(dice.between(0, 4 * world.plan.latencyMs));
    await calls.do.touch(table);
    touch(items.get(table));
  });
  await Promise.race(touches);
  await Promise.all([...touches, ...members.map(({ parts }) => parts?.replica.snapshot())]);
  compare(await cluster.blackout());
  await damagePackets(caller);
  compare(await cluster.settle());
}

/** A faulty proxy changes one packet of a query. Packets have no checksum, so any answer may do. */
async function damagePackets({ cluster }: Caller): Promise<void> {
  const { dice, world } = cluster;
  const { program, dialer: sound } = world.newCaller("root");
  let isDue = false;
  const pass = (bytes: Uint8Array): Uint8Array => {
    if (!isDue || !Buffer.from(bytes).includes("parcel") || dice.chance(30)) return bytes;
    isDue = false;
    const at = dice.between(0, bytes.length - 1);
    return dice.chance(15) ? bytes.slice(0, at) : bytes.with(at, dice.spreadWhole(4, 255));
  };
  const dialer: Dialer = {
    dial: (address, events) => {
      const line = sound.dial(address, {
        ...events,
        received: (one) => events.received(pass(one)),
      });
      return { ...line, send: (bytes) => line.send(pass(bytes)) };
    },
  };
  const [members, random] = [addressesOf(world.plan.members), () => dice.between(0, 1e9 - 1) / 1e9];
  const port = new ClientPort({ members, random, dialer, clock: program.clock });
  for (const value of listOf(25, () => ["parcel", drawValue(dice, 3)])) {
    isDue = true;
    await errorOf(() => port.application.ask("echo", value, { timeoutMs: 500 }));
    isDue = false;
    const echo = readAnswer(await port.application.ask("echo", value, PATIENT));
    cluster.equal("a damaged packet fails only its call", render(echo), render(value));
  }
  await port.close();
}
