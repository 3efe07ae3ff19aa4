/** A checkpoint opens to the same store as a plain snapshot, and writes only what has changed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommand } from "@holdfast/kv";
import fc from "fast-check";
import { compact, contentOf, Files, machineWith, put, streamOf } from "./pack-scene.ts";
import { commandsOf, SCRIPT } from "./random-requests.ts";

test("packs-3 a checkpoint opens to the store at its index, whatever was cleaned, moved or lost", async () => {
  const event = fc.constantFrom("none", "clean", "save", "save", "restart", "lose", "fail");
  const events = fc.array(event, { minLength: 7, maxLength: 30 });
  const packBytes = fc.integer({ min: 40, max: 2000 });
  await fc.assert(
    fc.asyncProperty(SCRIPT, events, packBytes, async (script, drawn, bytes) => {
      const files = new Files();
      const commands = commandsOf(script);
      let machine = machineWith(bytes);
      let at = 0;
      const applyNext = () => {
        const next = commands[at++];
        if (next !== undefined) machine.store.apply(next.command, next.timeMs);
      };
      for (let nth = 0; at < commands.length; nth++) {
        applyNext();
        const kind = drawn[nth % drawn.length];
        if (kind === "clean") machine.store.clean(nth % 9);
        if (kind === "none" || kind === "clean") continue;
        if (kind === "lose") files.packs.delete(files.listed[nth % files.listed.length]?.id ?? 0);
        files.writesLeft = kind === "fail" ? nth % 2 : Number.POSITIVE_INFINITY;
        const [before, expected] = [at, [...machine.store.snapshot()]];
        let pieces = 0;
        const image = await files
          .save(machine, () => ++pieces <= 2 && applyNext())
          .catch((error) => assert.equal(error.message, "full"));
        if (image === undefined) continue;
        const opened = machineWith(bytes);
        await opened.restore(streamOf(image));
        assert.deepEqual(await contentOf(opened.store.snapshot()), await contentOf(expected));
        if (kind === "restart") [machine, at] = [opened, before];
      }
    }),
    { numRuns: 60, seed: 1 },
  );
});

test("overwrites cost the same per byte in a store four times as large, in bounded space", async () => {
  const costs: number[] = [];
  for (const keys of [500, 2000]) {
    const [machine, files] = [machineWith(8000), new Files()];
    const drawn = fc.sample(fc.noBias(fc.nat(keys - 1)), { seed: 1, numRuns: 4 * keys });
    const { store } = machine;
    for (let key = 0; key < keys; key++) put(store, key, 1000);
    for (let nth = 1; nth <= 4 * keys; nth++) {
      put(store, drawn[nth - 1] ?? 0, 1000);
      if (nth % 25 !== 0) continue;
      compact(store);
      await files.save(machine);
      const space = files.listed.splice(0).reduce((sum, { length }) => sum + length, 0);
      assert.ok(space < 1.55 * store.sizes.dataBytes + 30_000, `${space} bytes for ${keys} keys`);
      if (nth === 2 * keys) files.writtenBytes = 0;
    }
    costs.push(files.writtenBytes / (2 * keys * 1000));
  }
  assert.ok(
    costs.every((cost) => cost > 1 && cost < 2),
    costs.join(),
  );
});

test("many small checkpoints leave few packs, and an unchanged store writes nothing", async () => {
  const [machine, files] = [machineWith(1 << 20), new Files()];
  for (let key = 0; key < 300; key++) {
    put(machine.store, key, 10);
    await files.save(machine);
  }
  assert.ok(files.listed.length < 10, `${files.listed.length} packs`);
  const opened = machineWith(1 << 20);
  await opened.restore(streamOf(await files.save(machine)));
  files.writtenBytes = 0;
  await files.save(opened);
  assert.equal(files.writtenBytes, 0);
});

test("packs-4 no changed byte of a pack gets into a store", async () => {
  const [machine, files] = [machineWith(1000), new Files()];
  for (const valueBytes of [0, 128, 129]) put(machine.store, valueBytes, valueBytes);
  const image = await files.save(machine);
  const [pack = Buffer.of()] = files.packs.values();
  const start = image.indexOf(pack);
  for (let at = start; at < start + pack.length; at++) {
    const damaged = image.with(at, (image[at] as number) ^ 1);
    await assert.rejects(
      machineWith(1000).restore(streamOf(damaged)),
      /damaged|too early/,
      `${at}`,
    );
  }
});

test("packs-5 a store has packs only if it is large and all members read them", async () => {
  let isAllowed = false;
  const machine = machineWith(1000, { thresholdBytes: 4000, isAllowed: () => isAllowed });
  const [{ store }, files] = [machine, new Files()];
  const saved = async () => {
    const { savedVersion } = machine;
    await files.save(machine);
    return [savedVersion, files.listed.length > 0];
  };
  for (let key = 0; key < 10; key++) put(store, key, 500);
  assert.deepEqual(await saved(), [1, false]);
  isAllowed = true;
  assert.deepEqual(await saved(), [3, true]);
  // As after a restart while a member is down.
  isAllowed = false;
  assert.deepEqual(await saved(), [3, true]);
  isAllowed = true;
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  await machine.apply(encodeCommand({ kind: "delete-range", ...all }), { time: 0 });
  put(store, 0, 1);
  compact(store);
  store.clean(1000);
  assert.deepEqual(await saved(), [1, false]);
});

test("many restored keys are found, ordered and counted, also if some are deleted", async () => {
  const [saved, restored] = [machineWith(1e6), machineWith(1e6)];
  const keyOf = (nth: number) => Buffer.from(`key ${nth}`);
  for (let nth = 0; nth < 40_000; nth++) put(saved.store, nth, 1);
  for (const nth of [0, 5000, 39_999])
    saved.store.apply({ kind: "delete-range", key: keyOf(nth) }, 0);

  await restored.restore(streamOf(await new Files().save(saved), 1 << 16));

  assert.deepEqual(await restored.hash(), await saved.hash());
  for (let nth = 0; nth < 40_000; nth += 250) {
    for (const rest of [{}, { rangeEnd: Uint8Array.of(0), limit: 2 }]) {
      const request = { key: keyOf(nth), ...rest };
      assert.deepEqual(restored.store.range(request), saved.store.range(request));
    }
  }
});
