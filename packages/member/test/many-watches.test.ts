/** A client that has more watches than its member takes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { collect, withKeys } from "./keys-scene.ts";

const WATCHES_MAX = 20_000;

test("only the watches beyond a client's limit wait, and not its puts and locks", () =>
  withKeys(async ({ stage, client, leader, sleep }) => {
    const stop = new AbortController();
    const seen = Array.from({ length: WATCHES_MAX + 1 }, (_, nth) => {
      const signal = nth === 0 ? stop.signal : undefined;
      return collect(client.kv.watch(`key ${nth}`, { signal }), ({ key }) => key);
    });
    await sleep(1000);

    for (const nth of [WATCHES_MAX - 1, WATCHES_MAX]) await client.kv.put(`key ${nth}`, "new");
    const held = await leader.lock("name");
    const waiting = client.lock("name", { waitMs: 3000 });
    await sleep(1000);
    await held.release();
    await (await waiting).release();

    assert.deepEqual(seen.slice(-2), [[`key ${WATCHES_MAX - 1}`], []]);
    assert.equal(stage.linkEvents.filter((kind) => kind === "too-many-watches").length, 1);
    stop.abort();
    await sleep(2000);
    assert.deepEqual(seen.at(-1), [`key ${WATCHES_MAX}`]);
    await client.close();
  }));
