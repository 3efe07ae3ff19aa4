/** The commands of a client whose session has ended. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { machine } from "@holdfast/library";
import { ADDRESSES, withClients } from "./client-scene.ts";

const state = () => ({ items: [] as number[] });
const push = ({ items }: { items: number[] }, item: number): void => void items.push(item);
const queries = { items: ({ items }: { items: number[] }) => items };
const older = machine({ state, commands: { push }, queries });
const newer = machine({ state, commands: { push, pushNew: push }, queries });

test("sessions-11 commands that wait for an upgrade keep their order if their session has ended", () =>
  withClients(1, async (stage) => {
    await stage.startAll(older);
    await stage.crash(1);
    const { replica, cluster } = await stage.start(1, newer);
    const propose = replica.clients.propose.bind(replica.clients);
    replica.clients.propose = (command, options) =>
      propose(command.kind === "open" ? { ...command, ttlMs: 5000 } : command, options);
    const { application } = stage.connect(ADDRESSES.slice(0, 1));
    await application.run("push", 0, {});

    const items = Array.from({ length: 20 }, (_, nth) => nth + 1);
    const calls = items.map((item) => application.run("pushNew", item, { timeoutMs: 60_000 }));
    await stage.clock.sleep(10_000);
    for (const id of [2, 3]) {
      await stage.crash(id);
      await stage.start(id, newer);
    }
    await Promise.all(calls);

    assert.deepEqual(await cluster.ask.items(), [0, ...items]);
  }));
