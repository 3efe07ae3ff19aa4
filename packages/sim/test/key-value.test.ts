/** The state machine of campaigns: commands, results, snapshots and the hash of its state. */

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type Command, decodeCommand, encodeCommand } from "../src/key-value/command.ts";
import { DurableMachine } from "../src/key-value/durable-machine.ts";
import { KeyValueMachine, type Result } from "../src/key-value/machine.ts";

/** A command whose fields are 1 unless given, so that operations share a key. */
function command(kind: Command["kind"], fields: Partial<Command> = {}): Uint8Array {
  return encodeCommand({ kind, serial: 1, key: 1, value: 1, to: 1, ...fields }, 32);
}

const anyCommand = fc.record({
  kind: fc.constantFrom("get", "put", "delete", "cas"),
  serial: fc.nat(300),
  key: fc.nat(3),
  value: fc.nat(5),
  to: fc.integer({ min: 1, max: 5 }),
});

async function* cut(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

function snapshotOf(machine: KeyValueMachine): Uint8Array {
  return Uint8Array.from([...machine.snapshot(() => {})].flatMap((chunk) => [...chunk]));
}

function isInvariantError(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "RAFT_INVARIANT";
}

test("commands survive encoding and padding, and damaged ones are refused", () => {
  const most = 2 ** 32 - 1;
  const largest: Command = { kind: "cas", serial: most, key: most, value: most, to: most };
  for (const size of [0, 22, 23, 4096]) {
    const bytes = encodeCommand(largest, size);
    assert.equal(bytes.length, Math.max(22, size));
    assert.deepEqual(decodeCommand(bytes), largest);
  }
  const bytes = command("put", { serial: 77 });
  const damaged = [
    bytes.subarray(0, 20),
    bytes.subarray(0, bytes.length - 1),
    Uint8Array.of(...bytes, 77),
    Uint8Array.from([99, ...bytes.subarray(1)]),
    Uint8Array.from([...bytes.subarray(0, 21), ...command("put", { serial: 78 }).subarray(21)]),
  ];
  for (const [nth, wrong] of damaged.entries()) {
    assert.throws(() => decodeCommand(wrong), isInvariantError, `damage ${nth}`);
  }
});

test("get, put, delete and cas work, and no index is applied twice", () => {
  const machine = new KeyValueMachine();
  let index = 0;
  const apply = (kind: Command["kind"], fields: Partial<Command> = {}): Result =>
    machine.apply(command(kind, fields), { index: ++index, term: 1 });
  assert.equal(apply("get"), null);
  assert.equal(apply("cas", { value: 0, to: 8 }), true, "0 means absent");
  assert.equal(apply("cas", { value: 7, to: 9 }), false);
  assert.equal(apply("get"), 8);
  assert.equal(apply("put", { value: 5 }), null);
  assert.equal(apply("delete"), true);
  assert.equal(apply("delete"), false);
  assert.throws(() => machine.apply(command("get"), { index, term: 1 }), isInvariantError);
});

test("a machine restored from chunks of any size continues like the original", async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(anyCommand, { maxLength: 60 }),
      fc.nat(60),
      fc.integer({ min: 1, max: 50 }),
      async (commands, split, size) => {
        const [whole, restored] = [new KeyValueMachine(), new KeyValueMachine()];
        restored.apply(command("put", { key: 9 }), { index: 1, term: 1 });
        for (const [i, one] of commands.entries()) {
          const at = { index: i + 2, term: 1 };
          if (i === Math.min(split, commands.length - 1)) {
            await restored.restore(cut(snapshotOf(whole), size), { index: i + 1, term: 1 });
            assert.equal(restored.stateHash(), whole.stateHash());
          }
          const result = whole.apply(encodeCommand(one, 0), at);
          if (i < split) continue;
          assert.equal(restored.apply(encodeCommand(one, 0), at), result);
          assert.equal(restored.stateHash(), whole.stateHash());
        }
      },
    ),
    { seed: 1 },
  );
});

test("a snapshot with any word changed is refused, or gives another hash", async () => {
  const machine = new KeyValueMachine();
  for (let n = 1; n <= 20; n++) {
    machine.apply(command("put", { key: n, value: n }), { index: n, term: 1 });
  }
  const bytes = snapshotOf(machine);
  for (let at = 0; at < bytes.length; at += 4) {
    const wrong = bytes.slice();
    wrong[at] = (wrong[at] ?? 0) ^ 1;
    const other = new KeyValueMachine();
    const restoring = other.restore(cut(wrong, 7), { index: 1000, term: 1 });
    if (at === 0) await assert.rejects(restoring, isInvariantError);
    else await restoring;
    assert.notEqual(other.stateHash(), machine.stateHash(), `word ${at / 4}`);
  }
  for (const [wrong, index] of [
    [bytes.subarray(0, 10), 20],
    [bytes.subarray(0, bytes.length - 1), 20],
    [bytes, 19],
  ] as const) {
    const other = new KeyValueMachine();
    const before = other.stateHash();
    await assert.rejects(other.restore(cut(wrong, 7), { index, term: 1 }), isInvariantError);
    assert.equal(other.stateHash(), before, "and nothing of it is taken");
  }
});

test("a frozen snapshot lets commands go on and doesn't see them, an ordinary one waits", async () => {
  for (const isFrozen of [false, true]) {
    const machine = new KeyValueMachine(isFrozen);
    machine.apply(command("put", { key: 3 }), { index: 1, term: 1 });
    const before = machine.stateHash();
    let hasResumed = false;
    const chunks = machine.snapshot(() => {
      hasResumed = true;
    });
    const head = chunks.next().value as Uint8Array;
    assert.equal(hasResumed, isFrozen);
    if (isFrozen) machine.apply(command("put", { key: 3, value: 7 }), { index: 2, term: 1 });

    const rest = [...chunks].flatMap((chunk) => [...chunk]);
    const restored = new KeyValueMachine();
    await restored.restore(cut(Uint8Array.of(...head, ...rest), 5), { index: 1, term: 1 });

    assert.equal(restored.stateHash(), before);
  }
});

test("a durable machine returns to a state that it had, and knows which", async () => {
  const hashes: (number | undefined)[] = [new DurableMachine(undefined).stateHash()];
  let machine = new DurableMachine(undefined);
  let restarts = 0;
  for (let index = 1; index <= 200; ) {
    machine.apply(command("put", { key: index % 5, value: index }), { index, term: 1 });
    hashes[index] ??= machine.stateHash();
    assert.equal(machine.stateHash(), hashes[index]);
    assert.equal(machine.stateHash(index - 1), undefined, "the state is newer");
    index++;
    if (index !== 20 * (restarts + 1)) continue;
    restarts++;
    machine = new DurableMachine(machine);
    const { index: kept } = await machine.position();
    assert.ok(kept < index);
    assert.equal(machine.stateHash(), hashes[kept]);
    index = kept + 1;
  }
  assert.equal(restarts, 10);
});
