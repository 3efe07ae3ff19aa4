/** `GET /events`: order, gaps, slow and many readers, and the end of the server. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventLog } from "@holdfast/node";
import { eventually, RawClient, sleep } from "@holdfast/testkit";
import { eventStream } from "../src/http/event-stream.ts";
import type { ServerEvent } from "../src/page/view.ts";
import { type Scene, withApi } from "./api-scene.ts";

/** A reader that keeps what it gets. */
class EventReader {
  text = "";
  isClosed = false;
  readonly #abort = new AbortController();

  async open(url: string, lastEventId?: string): Promise<Response> {
    const response = await fetch(`${url}/events`, {
      signal: this.#abort.signal,
      ...(lastEventId !== undefined && { headers: { "last-event-id": lastEventId } }),
    });
    void this.#read(response);
    return response;
  }

  get ids(): readonly string[] {
    return [...this.text.matchAll(/^id: (.*)$/gm)].map(([, id = ""]) => id);
  }

  get events(): readonly ServerEvent[] {
    return [...this.text.matchAll(/^data: (.*)$/gm)].map(([, json = ""]) => JSON.parse(json));
  }

  leave(): void {
    this.#abort.abort();
  }

  async #read(response: Response): Promise<void> {
    const decoder = new TextDecoder();
    try {
      for await (const chunk of response.body ?? []) this.text += decoder.decode(chunk);
    } catch {
      // It has left, or was disconnected.
    }
    this.isClosed = true;
  }
}

function add({ service }: Scene, text: string): void {
  service.node.eventLog.add({ at: Date.now(), node: 2, kind: "test", term: 4, text });
}

test("a reader gets the events so far and then each new one, except those that say nothing new", async () => {
  await withApi(async (scene) => {
    add(scene, "Member 2 started.");
    for (const kind of ["became-candidate", "leader-known"]) {
      scene.service.node.eventLog.add({ at: 0, node: 2, kind, text: "Hidden." });
    }
    const reader = new EventReader();
    const response = await reader.open(scene.url);
    assert.equal(response.headers.get("content-type"), "text/event-stream");
    add(scene, "Member 2 reaches no majority.");
    await eventually("two events", () => reader.events.length === 2);
    const [first, second] = reader.events;
    assert.ok(Math.abs((first?.at ?? 0) - Date.now()) < 60_000);
    assert.deepEqual(
      { ...first, at: 0 },
      { at: 0, node: 2, kind: "test", term: 4, text: "Member 2 started." },
    );
    assert.equal(second?.text, "Member 2 reaches no majority.");
    reader.leave();
  });
});

test("a reader continues after the last event that it got", async () => {
  await withApi(async (scene) => {
    for (const text of ["one", "two", "three"]) add(scene, text);
    const first = new EventReader();
    await first.open(scene.url);
    await eventually("three events", () => first.ids.length === 3);
    const second = new EventReader();
    await second.open(scene.url, first.ids[1]);
    await eventually("the rest", () => second.ids.length === 1);
    assert.equal(second.ids[0], first.ids[2]);
    first.leave();
    second.leave();
  });
});

test("the log says how many events a reader has missed, once", () => {
  const events = new EventLog(2, 500, 3);
  const textsAfter = (id: string | undefined): readonly string[] => {
    const texts: string[] = [];
    let next = events.after(events.placeAfter(id));
    for (; next !== undefined; next = events.after(next.place)) {
      texts.push(`${next.id} ${next.event.text}`);
    }
    return texts;
  };
  assert.deepEqual(textsAfter("500-0"), []);
  for (let i = 1; i <= 10; i++) {
    events.add({ at: 0, node: 2, kind: "test", text: `event ${i}` });
  }
  const kept = ["500-8 event 8", "500-9 event 9", "500-10 event 10"];
  assert.deepEqual(textsAfter(undefined), kept);
  assert.deepEqual(textsAfter("500-8"), kept.slice(1));
  assert.deepEqual(textsAfter("500-10"), []);
  assert.deepEqual(textsAfter("500-7"), kept);
  assert.deepEqual(textsAfter("500-5"), [
    "500-7 2 earlier events of member 2 can't be shown.",
    ...kept,
  ]);
  // Of an earlier start of the process, or nonsense.
  for (const id of ["499-9", "500-11", "x"]) {
    assert.deepEqual(textsAfter(id), [
      "500-7 7 earlier events of member 2 can't be shown.",
      ...kept,
    ]);
  }
});

test("nothing is queued for a reader that doesn't read, and it is disconnected in the end", async () => {
  await withApi(
    async (scene) => {
      const client = new RawClient(scene.api.address.port, { isReading: false });
      client.write("GET /events HTTP/1.1\r\nhost: localhost\r\n\r\n");
      const other = new EventReader();
      await other.open(scene.url);
      const before = process.memoryUsage().arrayBuffers + process.memoryUsage().heapUsed;
      let added = 0;
      while (scene.api.eventReaders > 1) {
        assert.ok(added < 100_000, "the reader is still connected");
        for (let i = 0; i < 100; i++) add(scene, `${added++} ${"x".repeat(1000)}`);
        await sleep(1);
      }
      const after = process.memoryUsage().arrayBuffers + process.memoryUsage().heapUsed;
      assert.ok(after - before < 200e6);
      add(scene, "the end");
      await eventually("others are served", () => /the end/.test(other.text));
      other.leave();
      client.leave();
    },
    { stallMs: 300 },
  );
});

test("a quiet stream outlives the time limits for requests", async () => {
  await withApi(
    async (scene) => {
      const reader = new EventReader();
      await reader.open(scene.url);
      // The limits are checked every second.
      await sleep(1500);
      add(scene, "still here");
      await eventually("an event", () => reader.events.length === 1);
      reader.leave();
    },
    { stallMs: 100 },
  );
});

test("a quiet stream gets comment lines", async () => {
  const leaving = new AbortController();
  const { chunks } = eventStream(new EventLog(2), undefined, leaving.signal, 10);
  const texts: unknown[] = [];
  for await (const text of chunks) {
    texts.push(text);
    if (texts.length === 3) leaving.abort();
  }
  assert.deepEqual(texts, [":\n\n", ":\n\n", ":\n\n"]);
});

test("readers can't take all connections", async () => {
  await withApi(
    async ({ url, api }) => {
      const readers = [new EventReader(), new EventReader()];
      for (const reader of readers) assert.equal((await reader.open(url)).status, 200);
      assert.equal((await fetch(`${url}/events`)).status, 429);
      assert.equal((await fetch(`${url}/status`)).status, 200);
      readers[0]?.leave();
      await eventually("a place is free", () => api.eventReaders === 1);
      const next = new EventReader();
      assert.equal((await next.open(url)).status, 200);
      next.leave();
      readers[1]?.leave();
    },
    { connectionsMax: 4 },
  );
});

test("closing the server ends the streams at once", async () => {
  await withApi(async ({ url, api }) => {
    const reader = new EventReader();
    await reader.open(url);
    const begin = performance.now();
    await api.close(20_000);
    await eventually("the end", () => reader.isClosed);
    assert.ok(performance.now() - begin < 10_000);
  });
});

test("HEAD returns the headers only", async () => {
  await withApi(async ({ url }) => {
    const response = await fetch(`${url}/events`, { method: "HEAD" });
    assert.equal(response.status, 200);
    assert.equal(await response.text(), "");
  });
});
