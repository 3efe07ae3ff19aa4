/** The text that each browser gets, and what a slow one costs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventLog } from "@holdfast/node";
import { eventually } from "@holdfast/testkit";
import { LiveStream } from "../src/page/live-stream.ts";
import type { ClusterView } from "../src/page/view.ts";

interface Scene {
  readonly events: EventLog;
  readonly live: LiveStream;
  /** Number of views taken so far. Each has its number as `at`. */
  readonly taken: () => number;
}

function scene(): Scene {
  const events = new EventLog(0);
  let taken = 0;
  const live = new LiveStream(events, async () => {
    taken++;
    return await Promise.resolve<ClusterView>({
      at: taken,
      hasControls: false,
      servers: [],
      test: null,
    });
  });
  return { events, live, taken: () => taken };
}

function addEvents(events: EventLog, count: number): void {
  for (let i = 0; i < count; i++) events.add({ at: i, node: 1, kind: "x", text: `Event ${i}.` });
}

test("a slow browser misses views, but no events, and nothing waits for it in memory", async (t) => {
  const { events, live, taken } = scene();
  t.after(() => live.close());
  const slow = live.textFor(undefined, new AbortController().signal);
  await slow.next();
  const fast = live.textFor(undefined, new AbortController().signal);
  void (async () => {
    for await (const _text of fast);
  })();
  const before = taken();
  await eventually("five views are taken", () => taken() >= before + 5);
  addEvents(events, 3);
  const { value } = await slow.next();
  const views = [...(value ?? "").matchAll(/"at":(\d+),"hasControls"/g)].map(([, at]) =>
    Number(at),
  );
  assert.equal(views.length, 1);
  assert.ok((views[0] ?? 0) > before + 4, `got view ${views[0]}`);
  assert.equal([...(value ?? "").matchAll(/event: log/g)].length, 3);
});

test("close ends all streams", async () => {
  const { live } = scene();
  const stream = live.textFor(undefined, new AbortController().signal);
  await stream.next();
  live.close();
  assert.equal((await stream.next()).done, true);
});
