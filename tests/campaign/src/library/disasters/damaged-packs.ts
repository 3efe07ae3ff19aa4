/**
 * Damages the packs of one or all survivors before a recovery (fault:bit-rot), and salvages their
 * state with the code of `holdfast recover`.
 */

import { type KeyValue, OWNER, StoreMachine } from "@holdfast/kv";
import { packPatcher, type Salvaged, type SalvageSource, salvage } from "@holdfast/member";
import {
  type ClusterState,
  type ExaminedStore,
  examineStore,
  packIdOf,
  readPart,
  statesIn,
} from "@holdfast/replica";
import type { Dice } from "@holdfast/sim";
import type { SimDisk } from "@holdfast/virtual";
import { type Change, textOf } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import type { Survivor } from "./survivors.ts";

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const SECTOR_BYTES = 512;

/**
 * The state that `recover` makes of the damaged directories, if it says that nothing is lost. The
 * new cluster then begins with that, and has to pass all checks. A loss is checked here.
 */
export async function salvagedFrom(
  scene: Scene,
  [best, ...others]: readonly [Survivor, ...Survivor[]],
  { dice, before }: { readonly dice: Dice; readonly before: number },
): Promise<ClusterState | undefined> {
  const { judge } = scene;
  const isEverywhere = dice.chance(50);
  const sources: (SalvageSource & { examined: ExaminedStore })[] = [];
  for (const survivor of [best, ...others]) {
    const disk = survivor.disk.copy();
    if (survivor === best || isEverywhere) await damagePacks(disk, dice);
    const open = (): Promise<SimDisk> => Promise.resolve(disk.copy());
    const examined = await examineStore(open, packPatcher());
    sources.push({ examined, open, end: survivor.end });
  }
  const [first, ...rest] = sources;
  if (first === undefined || first.examined.node !== undefined) return undefined;
  const salvaged = await salvage([first, ...rest], { before, repairsBits: false });
  const isSaved = salvaged?.last.index === Math.min(best.end.index, before - 1);
  judge.expect("recover: saves what is sound", isSaved, undefined, () => "finds no state");
  if (salvaged === undefined) return undefined;
  if (salvaged.loss === undefined) {
    judge.situations.add("a recovery makes up for damaged packs");
    return salvaged.state;
  }
  judge.situations.add("a recovery names what damaged packs have lost");
  const hasCopy = !isEverywhere && before > best.end.index && others.some(leadsUpTo(best));
  judge.expect("recover: saves what is sound", !hasCopy, undefined, () => "ignores a whole copy");
  await checkLoss(scene, salvaged);
  return undefined;
}

async function damagePacks(disk: SimDisk, dice: Dice): Promise<void> {
  const packs = disk.names().filter((name) => packIdOf(name) !== undefined);
  for (const name of dice.some(packs, Math.min(packs.length, dice.between(1, 3)))) {
    const file = await disk.open(name);
    const at = dice.between(0, Math.max(0, file.size - 1));
    const kind = dice.pick(["flip", "flip", "sector", "sector", "cut", "lose"]);
    if (kind === "flip") disk.flipBit(name, at, dice.between(0, 7));
    if (kind === "sector") file.write(at, new Uint8Array(Math.min(SECTOR_BYTES, file.size - at)));
    if (kind === "cut") await file.truncate(at);
    await file.close();
    if (kind === "lose") await disk.remove(name);
  }
}

/** Whether a survivor's state ends with an entry from which the log of `best` goes on. */
function leadsUpTo({ log, examined }: Survivor): (other: Survivor) => boolean {
  return ({ state: { last } }) =>
    log.matches(last.index, last.term) || examined.log?.entries.has(last) === true;
}

/** Each key is as it was, or is named, or one of the warnings covers it. */
async function checkLoss(
  { judge, truth }: Scene,
  { state, last, loss }: Salvaged<unknown>,
): Promise<void> {
  // The truth knows nothing of entries that no member has applied.
  const isKnown = truth.termAt(last.index) === last.term && loss?.doubtful.length === 0;
  if (!isKnown || loss === undefined || state.snapshot === undefined) return;
  const has = await keysIn(state.snapshot.chunks);
  const had = new Map<string, Change>();
  const end = truth.revisionAt(last.index);
  for (const change of truth.changes) if (change.revision <= end) had.set(change.key, change);
  const named = loss.keys.map(textOf);
  for (const key of new Set([...had.keys(), ...has.keys()])) {
    const [kv, change] = [has.get(key), had.get(key)];
    const at = change?.revision ?? 0;
    const isExcused =
      kv === undefined
        ? named.includes(key) || loss.rows > 0
        : loss.holes.some(({ from, to }) => from <= at && at <= to);
    const isRight = (kv && textOf(kv.value)) === change?.value || isExcused;
    const detail = (): string => `${key} is ${kv && textOf(kv.value)}, not ${change?.value}`;
    judge.expect("recover: names what it loses", isRight, undefined, detail);
  }
}

async function keysIn(payload: AsyncIterable<Uint8Array>): Promise<Map<string, KeyValue>> {
  const machine = new StoreMachine({ pause: async () => {} });
  for await (const { name, chunks } of statesIn((await readPart(payload)).rest)) {
    if (name === "store") await machine.restore(chunks);
  }
  const found = machine.store.range(ALL, OWNER);
  return new Map(("kvs" in found ? found.kvs : []).map((kv) => [textOf(kv.key), kv]));
}
