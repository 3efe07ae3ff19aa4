/** Members whose values have all left memory, with ways to damage and slow down their disks. */

import assert from "node:assert/strict";
import type { CommandResponse } from "@holdfast/kv";
import type { Machine } from "@holdfast/library";
import { CallError, type OperatorRequest } from "@holdfast/library";
import { foundedBy } from "@holdfast/testkit";
import type { SimDisk } from "@holdfast/virtual";
import { PeerPort } from "../src/peer-port/peer-port.ts";
import { type MemberScene, withMembers } from "./member-scene.ts";

export const KEYS: readonly string[] = Array.from({ length: 20 }, (_, nth) => `key/${nth + 10}`);
export const valueAt = (key: string): string => `<${key}>`.padEnd(2000, ".");
export const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

type Started = Awaited<ReturnType<MemberScene["start"]>>;

/** Members with a cache of zero, which call each other past the network. */
export class Cached {
  readonly stage: MemberScene;
  readonly running = new Map<number, Started>();
  /** Calls between members fail. */
  isCutOff = false;

  constructor(stage: MemberScene) {
    this.stage = stage;
    stage.packSizes = { thresholdBytes: 1, packBytes: 10_000 };
    stage.memory = { cacheBytes: 0 };
    stage.config = { trailingEntries: 0 };
    stage.options = { addresses: Object.fromEntries(stage.voters.map((id) => [id, String(id)])) };
  }

  at(id: number): Started {
    return this.running.get(id) ?? assert.fail(`member ${id} is down`);
  }

  async start<S extends object, C extends object, Q extends object>(
    id: number,
    machine?: Machine<S, C, Q>,
  ): Promise<Started> {
    this.stage.peers.set(id, { random: () => 1, hash: String, call: this.#call.bind(this) });
    this.running.set(id, (await this.stage.start(id, machine)) as Started);
    return this.at(id);
  }

  async crash(id: number): Promise<void> {
    this.running.get(id)?.port.preferred?.close();
    this.running.delete(id);
    await this.stage.crash(id);
  }

  /** Twice, so that the log is of no help. */
  async save(): Promise<void> {
    for (let nth = 0; nth < 2; nth++) {
      await this.at(1).cluster.kv.put("small", String(nth));
      await this.stage.clock.sleep(500);
      for (const { replica } of this.running.values()) await replica.snapshot();
    }
  }

  disk(id: number): SimDisk {
    return this.stage.disks.get(id) ?? assert.fail("no disk");
  }

  packs(id: number): readonly string[] {
    return this.disk(id)
      .names()
      .filter((name) => name.endsWith(".pack"));
  }

  damage(id: number, key: string): void {
    const disk = this.disk(id);
    const at = (name: string) => Buffer.from(disk.bytesOf(name)).indexOf(`<${key}>`);
    for (const name of this.packs(id)) if (at(name) >= 0) disk.flipBit(name, at(name) + 99, 1);
  }

  /** Each read of a value takes this long from now on. */
  slowDown(id: number, ms: number): void {
    const source = this.at(id).parts.store.cache?.source ?? assert.fail("no source");
    const read = source.read.bind(source);
    source.read = (...args) => this.stage.clock.sleep(ms).then(() => read(...args));
  }

  /** Kills member 3 with a command in its log that needs a value, and damages that value. */
  async damageReplay(): Promise<void> {
    await swap(this.at(3), "key/13");
    await this.stage.clock.sleep(500);
    this.at(3).port.preferred?.close();
    this.running.delete(3);
    await this.stage.kill(3);
    this.damage(3, "key/13");
  }

  async #call(address: string, request: OperatorRequest): Promise<unknown> {
    const { clock } = this.stage;
    await clock.sleep(1);
    const other = this.isCutOff ? undefined : this.running.get(Number(address));
    if (other === undefined) throw new CallError("NOT_REACHED", "refused", { reason: "unsent" });
    const { replica, port } = other;
    const refusal = port.guard.guardOf(undefined)(request);
    if (refusal !== undefined)
      throw new CallError("CALL_REFUSED", refusal, { reason: "forbidden" });
    return await new PeerPort({ replica, clock, administration: port, member: port }).operate(
      request,
      true,
    );
  }
}

export function withCached(
  ids: readonly number[],
  scene: (all: Cached, stage: MemberScene) => Promise<void>,
): Promise<void> {
  return withMembers(async (stage) => {
    stage.voters = ids;
    stage.founding = foundedBy(ids);
    const all = new Cached(stage);
    for (const id of ids) await all.start(id);
    for (const key of KEYS) await all.at(1).cluster.kv.put(key, valueAt(key));
    await stage.clock.sleep(3000);
    await all.save();
    assert.equal(all.at(1).port.store.local.sizes.onDiskBytes, 40_000);
    await scene(all, stage);
  });
}

export async function assertWhole({ cluster }: Started): Promise<void> {
  for (const key of KEYS) assert.equal((await cluster.kv.get(key))?.value, valueAt(key));
}

export const problemsOf = ({ parts }: Started): string =>
  parts.problems.map(({ text }) => text).join("; ");

export function swap({ port }: Started, key: string): Promise<CommandResponse> {
  const compare = [
    { key: bytes(key), target: "value", result: "equal", operand: bytes(valueAt(key)) } as const,
  ];
  return port.store.execute({
    kind: "txn",
    compare,
    success: [{ kind: "put", key: bytes("swapped") }],
  });
}
