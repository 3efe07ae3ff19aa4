/** The service Watch, and etcd's guarantees for it. A client resumes its watches on any member. */

import type { WatchEvent, WatchResponse } from "@holdfast/kv";
import type { Check } from "../checks/checks.ts";
import type { Change } from "../checks/truth.ts";
import type { Scene } from "../scene.ts";
import { type Client, changeText, type Headed, pairText } from "./kv-rpcs.ts";
import { type Need, rangeOf } from "./rpcs.ts";

interface Reply extends Headed {
  readonly label: { readonly fields: WatchResponse };
  readonly events: Iterable<WatchEvent>;
}

export async function watch(client: Client): Promise<void> {
  const { rpcs, area } = client;
  const { dice, scene } = rpcs;
  const start = (): number =>
    dice.chance(50) ? 0 : Math.max(1, scene.truth.revision + dice.between(-8, 2));
  const prefixes = dice.some([area, `${area}k`], dice.between(1, 2));
  const cursors = prefixes.map((prefix) => new Cursor(scene, prefix, start()));
  for (let round = dice.between(1, 3); round > 0 && !scene.isOver; round--) {
    await stream(client, cursors);
    for (const cursor of cursors) cursor.isResumed = cursor.next > 0;
  }
}

/** One stream. The id of a watch is its place in `cursors`, from 1. */
async function stream({ rpcs, as, area }: Client, cursors: readonly Cursor[]): Promise<void> {
  const { dice, scene } = rpcs;
  const on = rpcs.anyEndpoint();
  if (on === undefined) return;
  const [request = {}, ...creates] = cursors.map(({ prefix, next: startRevision }, at) => ({
    create: { ...rangeOf(prefix), startRevision, watchId: at + 1, progressNotify: dice.chance(50) },
  }));
  const more = [...creates, { progress: {} }].map((one) => [dice.between(0, 500), one] as const);
  const slowMs = dice.chance(25) ? 600 : 0;
  const open = new Set<Cursor>();
  const need: Need<Reply> = {
    row: "access: keys",
    least: ({ isUser, read }, reply) =>
      read.includes(area) || (isUser && (reply ? !hasEvents(reply) : open.size === 0)),
    most: ({ read }) => read.includes(area),
    revisionOf: ({ events }) => [...events].at(-1)?.kv.modRevision ?? 0,
    isLocal: true,
  };
  const stop = scene.demand(on.program, ({ revision }) => {
    if (slowMs === 0) for (const cursor of open) cursor.hasReached(revision);
  });
  const onResponse = (reply: Reply): number | false => {
    const { watchId, created, canceled } = reply.label.fields;
    const cursor = cursors[Number(watchId) - 1];
    if (canceled === true) {
      cursor?.canceled(reply.label.fields.compactRevision ?? 0);
      open.clear();
      return false;
    }
    if (created === true && cursor !== undefined) {
      open.add(cursor);
      cursor.next ||= reply.header.revision + 1;
    } else for (const one of cursor === undefined ? open : [cursor]) one.received(reply);
    return dice.between(0, slowMs);
  };
  const rpc = { method: "Watch/Watch", request, more, need, onResponse };
  await rpcs.call({ ...rpc, as, on, cancelMs: dice.between(500, 7000) });
  stop();
}

/** How far one watch has come. */
class Cursor {
  readonly prefix: string;
  /** The first revision that it hasn't reported. 0 until a watch without a start is created. */
  next: number;
  /** It was opened again, and has had no events since. */
  isResumed = false;
  readonly #scene: Scene;

  constructor(scene: Scene, prefix: string, next: number) {
    this.#scene = scene;
    this.prefix = prefix;
    this.next = next;
  }

  received({ header, events }: Reply): void {
    const pairs = Array.from(events, ({ kv }) => kv);
    const last = pairs.at(-1)?.modRevision;
    const got = pairs.map(pairText);
    if (last === undefined) {
      const isTrue = header.revision >= this.next - 1 && this.#due(header.revision).length === 0;
      this.#expect("Watch: progress is true", isTrue, [`progress to ${header.revision}`]);
      this.next = header.revision + 1;
      return;
    }
    const isNew = pairs.every(
      (kv, at) => kv.modRevision >= (pairs[at - 1]?.modRevision ?? this.next),
    );
    this.#expect("Watch: ordered and unique", isNew, got);
    const wanted = this.#due(last).map(changeText);
    const isReliable = got.every((text, at) => text === wanted[at]);
    this.#expect(this.isResumed ? "Watch: resumable" : "Watch: reliable", isReliable, got);
    this.#expect("Watch: atomic", got.length === wanted.length, got);
    this.next = last + 1;
    this.isResumed = false;
  }

  canceled(compactRevision: number): void {
    if (compactRevision === 0) return;
    this.#expect("Watch: resumable", compactRevision > this.next, [`compacted ${compactRevision}`]);
    this.next = compactRevision;
  }

  hasReached(revision: number): void {
    this.#expect("Watch: each event arrives", this.#due(revision).length === 0, []);
  }

  #due(upTo: number): readonly Change[] {
    return this.#scene.truth.changes.filter(
      ({ key, revision }) =>
        revision >= this.next && revision <= upTo && key.startsWith(this.prefix),
    );
  }

  #expect(check: Check, isKept: boolean, got: readonly string[]): void {
    const detail = (): string => `${this.prefix} from ${this.next} gets [${got}]`;
    this.#scene.judge.expect(check, isKept, undefined, detail);
  }
}

function hasEvents({ events }: Reply): boolean {
  return [...events].length > 0;
}
