/** Watchers that share a feed get what each would have read by itself. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type {
  Command,
  WatchBatch,
  WatchCreateRequest,
  WatchEvent,
  WatchStreamRequest,
} from "@holdfast/kv";
import { systemClock } from "@holdfast/node";
import fc from "fast-check";
import { Session } from "../src/auth/session.ts";
import { watchMethod } from "../src/etcd/watch.ts";
import { Call } from "../src/rpc/call.ts";
import { FakeNode } from "./fake-node.ts";
import { bytes } from "./text.ts";

const key = bytes("a");
const FORMS: Partial<WatchCreateRequest>[] = [
  {},
  { prevKv: true },
  { filters: ["noput"] },
  { rangeEnd: bytes("c") },
];

function scene() {
  const node = new FakeNode();
  const method = watchMethod(node.serve());
  const { store } = node.machine;
  return { node, store, open: () => open(method) };
}

/** A stream whose client can stop reading. `lines` has what each of its watches has got. */
function open(method: ReturnType<typeof watchMethod>) {
  const call = new Call("protobuf", { address: "" }, { metadata: () => undefined }, systemClock());
  const requests: WatchStreamRequest[] = [];
  let [onRequest, onResume] = [() => {}, () => {}];
  async function* source() {
    for (;;) {
      while (requests.length > 0) yield requests.shift() as WatchStreamRequest;
      await new Promise<void>((resolve) => {
        onRequest = resolve;
      });
    }
  }
  let isBlocked = false;
  const progress = new Map<unknown, number>();
  const stream = {
    call,
    isReading: true,
    lines: new Map<unknown, string[]>(),
    send(request: WatchStreamRequest) {
      requests.push(request);
      onRequest();
    },
    create(fields: Partial<WatchCreateRequest> = {}) {
      const rest = { rangeEnd: bytes(""), progressNotify: false, filters: [], prevKv: false };
      stream.send({ create: { key, startRevision: 0, watchId: 0, ...rest, ...fields } });
    },
    resume() {
      [stream.isReading, isBlocked] = [true, false];
      onResume();
    },
  };
  const served = method.serve(source(), call, ({ header, label: { fields }, events }) => {
    const lines = stream.lines.get(fields.watchId) ?? [];
    if (fields.watchId === -1)
      for (const id of stream.lines.keys()) progress.set(id, header.revision);
    else stream.lines.set(fields.watchId, lines);
    if (isBlocked) lines.push("sent to a blocked stream");
    if (fields.canceled) lines.push(`canceled: ${fields.cancelReason}`);
    for (const event of events) {
      assert.ok(!(event instanceof Promise));
      lines.push(
        event.kv.modRevision > (progress.get(fields.watchId) ?? 0)
          ? lineOf(event)
          : "after its progress",
      );
    }
    if (stream.isReading) return undefined;
    isBlocked = true;
    return new Promise((resolve) => {
      onResume = resolve;
    });
  });
  return Object.assign(stream, { served });
}

function lineOf({ type, kv, prevKv }: WatchEvent) {
  return `${type} ${kv.key} at ${kv.modRevision} after ${prevKv?.modRevision}`;
}

async function until(isTrue: () => boolean) {
  for (let left = 1000; left > 0 && !isTrue(); left--) await turn();
}

test("600 watchers of a key cost a few reads, and their feeds end with them", async (t) => {
  const { node, store, open } = scene();
  const streams = Array.from({ length: 600 }, open);
  const haveAll = (count: number) => streams.every(({ lines }) => lines.get(0)?.length === count);
  for (const stream of streams) stream.create({ startRevision: 2 });
  node.apply({ kind: "put", key });
  await until(() => haveAll(1));
  const any = store.watch({ key }, () => {});
  const reads = t.mock.method(Object.getPrototypeOf(any), "readShared");
  any.close();
  node.apply({ kind: "put", key });
  await until(() => haveAll(2));
  assert.ok(haveAll(2));
  const count = reads.mock.callCount();
  assert.ok(count > 0 && count <= 4, `${count} reads`);
  for (const { call } of streams) call.signal.fire();
  await Promise.all(streams.map(({ served }) => served));
  assert.equal(store.isWatched, false);
});

test("a watcher that loses its permission gets nothing more from its feed", async () => {
  const { node, store, open } = scene();
  const asRoot = (command: Command) =>
    store.apply(command, 0, { user: "root", authRevision: store.auth.revision });
  for (const name of ["root", "alice"]) {
    node.apply({ kind: "user-add", name, hashedPassword: "hash" });
    node.apply({ kind: "role-add", name });
    node.apply({ kind: "user-grant-role", user: name, role: name });
  }
  node.apply({ kind: "role-grant-permission", name: "alice", permission: { type: "read", key } });
  node.apply({ kind: "auth-enable" });
  const streams = ["root", "root", "alice"].map((user) => {
    const stream = open();
    stream.call.session = new Session(store, user);
    stream.create({ startRevision: 2 });
    return stream;
  });
  const counts = () => streams.map(({ lines }) => lines.get(0)?.length).join();
  asRoot({ kind: "put", key });
  await until(() => counts() === "1,1,1");
  asRoot({ kind: "role-revoke-permission", role: "alice", key });
  asRoot({ kind: "put", key });
  await until(() => counts() === "2,2,2");
  assert.deepEqual(
    streams.map(({ lines }) => lines.get(0)?.[1]?.slice(0, 39)),
    [
      "put 97 at 3 after undefined",
      "put 97 at 3 after undefined",
      "canceled: etcdserver: permission denied",
    ],
  );
});

const STREAMS = 4;
const STEP = fc.record({
  kind: fc.constantFrom(
    ...["put", "put", "put", "turn", "turn", "turn", "turn", "create", "create", "delete"],
    ...["large", "many", "stall", "resume", "progress", "restore"],
  ),
  at: fc.nat(STREAMS - 1),
  form: fc.nat(FORMS.length - 1),
});

test("each watcher gets each event once, in order and before its progress, however it lags", async () => {
  const property = fc.asyncProperty(
    fc.array(STEP, { minLength: 40, maxLength: 80 }),
    async (steps) => {
      const { node, store, open } = scene();
      const streams = Array.from({ length: STREAMS }, open);
      const watches: { lines: () => string[] | undefined; request: object }[] = [];
      const create = (stream: (typeof streams)[number], form: number) => {
        const watchId = watches.length + 1;
        const fields = { startRevision: store.revision + 1, ...FORMS[form] };
        stream.create({ watchId, ...fields });
        const request = { key, ...fields, noPut: fields.filters !== undefined };
        watches.push({ lines: () => stream.lines.get(watchId), request });
      };
      for (const stream of streams) for (const form of FORMS.keys()) create(stream, form);
      for (const { kind, at, form } of steps) {
        const stream = streams[at] ?? assert.fail();
        const many = () => Array.from({ length: 1100 }, (_, n) => bytes(`${"bz"[form % 2]}${n}`));
        const actions = {
          turn,
          put: () => node.apply({ kind: "put", key: bytes("aabz".charAt(form)) }),
          delete: () => node.apply({ kind: "delete-range", key }),
          large: () => node.apply({ kind: "put", key, value: new Uint8Array(10_000 << form) }),
          many: () =>
            at === 0 &&
            node.apply({ kind: "txn", success: many().map((key) => ({ kind: "put", key })) }),
          restore: () => store.restore([...store.snapshot()] as never),
          create: () => create(stream, form),
          stall: () => Object.assign(stream, { isReading: false }),
          resume: () => stream.resume(),
          progress: () => stream.isReading && stream.send({ progress: {} }),
        };
        await actions[kind as keyof typeof actions]();
      }
      for (const stream of streams) stream.resume();
      const expected = watches.map(({ request }) => {
        const watch = store.watch(request as never, () => {});
        const lines: string[] = [];
        for (let hasMore = true; hasMore; ) {
          const batch = watch.read() as WatchBatch;
          hasMore = batch.hasMore;
          lines.push(...batch.events.map(lineOf));
        }
        watch.close();
        return lines;
      });
      await until(() => watches.every(({ lines }, at) => lines()?.length === expected[at]?.length));
      assert.deepEqual(
        watches.map(({ lines }) => lines()),
        expected,
      );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 60 });
});
