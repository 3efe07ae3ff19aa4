/** Which answers of a leader let a closing member leave. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { untilReleased } from "../src/autopilot/closing.ts";
import { withMembers } from "./member-scene.ts";

test("votes-5 the permission to leave doesn't count if another leader was elected meanwhile", () =>
  withMembers(async (stage) => {
    const all = await stage.startAll();
    for (const { cluster } of all) await cluster.kv.get("key");
    const { replica } = all.find((one) => one.replica.status().role !== "leader") ?? assert.fail();
    const first = replica.status().leader;
    const ask = async (leader: number) => {
      const { term } = replica;
      if (leader !== first) return { term, mayLeave: false, isNeeded: true };
      await stage.kill(first);
      while (replica.term === term) await stage.clock.sleep(10);
      return { term, mayLeave: true };
    };

    const parts = { replica, clock: stage.clock, ask, onNeeded() {} };

    assert.equal(await untilReleased(parts, 10_000), false);
  }));
