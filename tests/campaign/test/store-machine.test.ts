/** The store on simulated clusters with faults: all nodes must answer alike. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, type CommandResponse, encodeCommand, StoreMachine } from "@holdfast/kv";
import { combineMachines, type VersionedMachine } from "@holdfast/replica";
import { simulate } from "@holdfast/sim";
import type { Random, RandomStream } from "@holdfast/virtual";
import { RequestDraw } from "../src/etcd/draw-request.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Notes which commands were carried out. */
class SeenMachine extends StoreMachine {
  readonly #seen: Set<string>;

  constructor(hashSeed: number, seen: Set<string>) {
    super({ hashSeed, slabBytes: 4096, pause: async () => {} });
    this.#seen = seen;
  }

  override apply(
    command: Uint8Array,
    at: { readonly time: number },
  ): CommandResponse | Promise<CommandResponse> {
    const response = super.apply(command, at);
    if ("kind" in response) this.#seen.add(response.kind);
    return response;
  }
}

/** Everything that clients can ask for: all revisions, the history and the leases. */
function contentOf({ store }: StoreMachine): unknown {
  const from = Math.max(store.compactedRevision, 1);
  const revisions = Array.from({ length: store.revision - from + 1 }, (_, at) => from + at);
  const watch = store.watch({ ...ALL, startRevision: from, prevKv: true }, () => {});
  const history = watch.read();
  watch.close();
  return {
    revision: store.revision,
    compacted: store.compactedRevision,
    states: revisions.slice(-20).map((revision) => store.range({ ...ALL, revision })),
    history,
    leases: store.leases.leaseIds().map((id) => store.leases.lease(id)),
  };
}

/** The next command that enters the log. Revisions are near those that the store has by then. */
function nextCommand(random: RandomStream, nth: number): Uint8Array {
  // The simulator gives each workload a `Random`.
  const draw = new RequestDraw(random as Random);
  for (;;) {
    const [request] = draw.next(nth);
    if (request !== undefined && isCommand(request)) return encodeCommand(request);
  }
}

function isCommand(request: { readonly kind: string }): request is Command {
  return !["range", "authenticate", "user-get", "user-list", "role-get", "role-list"].includes(
    request.kind,
  );
}

test("I8 the store is a replicated state machine, whatever options and clocks its nodes have", async () => {
  const seen = new Set<string>();
  let made = 0;
  for (const seed of [1, 2, 3, 4]) {
    await simulate({
      machine: () => new SeenMachine(made++, seen),
      workload: nextCommand,
      state: contentOf,
      seed,
      durationMs: 5000,
    });
  }
  for (const kind of ["put", "delete-range", "txn", "compact", "lease-grant", "lease-revoke"]) {
    assert.ok(seen.has(kind), `no ${kind} was carried out`);
  }
});

/** An application's machine: the number of its commands. */
class Counter implements VersionedMachine<number> {
  readonly version = 1;
  total = 0;

  apply(): number {
    this.total++;
    return this.total;
  }

  *snapshot(): Generator<Uint8Array> {
    yield Uint8Array.from(String(this.total), (digit) => digit.charCodeAt(0));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let digits = "";
    for await (const chunk of chunks) digits += String.fromCharCode(...chunk);
    this.total = Number(digits);
  }
}

test("the store shares its log and snapshots with the machine of an application", async () => {
  const seen = new Set<string>();
  let made = 0;
  const machine = () => {
    const parts = { app: new Counter(), store: new SeenMachine(made++, seen) };
    return Object.assign(combineMachines(parts), { parts });
  };
  const combined = machine();
  let restores = 0;
  for (const seed of [1, 2, 3]) {
    const report = await simulate({
      machine,
      workload: (random: RandomStream, nth: number) =>
        random.chance(1, 2)
          ? combined.command("app", Uint8Array.of())
          : combined.command("store", nextCommand(random, nth)),
      state: ({ parts }) => ({ total: parts.app.total, store: contentOf(parts.store) }),
      seed,
      durationMs: 5000,
    });
    restores += report.restores;
  }
  assert.ok(restores > 0, "no snapshot was restored");
  assert.ok(seen.has("put"), "no put was carried out");
});
