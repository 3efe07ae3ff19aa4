/** Reduces a run to what the page shows. The result has lines and names, but no source code. */

import { applyText, describe, methodOf } from "../story/phrases.ts";
import { type Scene, scenesOf } from "../story/scenes.ts";
import type { Story } from "../story/story.ts";
import { type Call, type Run, type RunEvent, WORLD } from "../world/run.ts";

/** The data of the page. Positions are indexes of `stops`, so events at equal times stay apart. */
export interface Picture {
  readonly size: number;
  readonly story: Story;
  readonly stops: readonly Stop[];
  readonly arrows: readonly Arrow[];
  readonly spans: readonly Span[];
}

/** A scene at which the cursor can stop. */
export interface Stop {
  readonly at: number;
  readonly on: number;
  /** The index of the scene, by which the story refers to it. */
  readonly scene: number;
  readonly text: string;
  readonly details: readonly string[];
  /** The fields that differ from the server's previous stop. */
  readonly fields: Readonly<Record<string, string>>;
  readonly prints: readonly string[];
  /** A few words for the lane, or none. */
  readonly label: string;
  /** Whether it changes nothing, as most heartbeats do. */
  readonly isIdle: boolean;
}

/** A request or a reply. One that hasn't arrived has no `end`. */
export interface Arrow {
  readonly from: number;
  readonly to: number;
  readonly label: string;
  readonly start: number;
  end?: number;
}

/** A time during which a server has a role, is cut off, or has a goroutine held up. */
export interface Span {
  readonly kind: "leader" | "follower" | "apart" | "held";
  readonly on: number;
  readonly term?: number;
  readonly start: number;
  end: number;
}

/** The picture of a watched run. */
export function pictureOf(run: Run, story: Story): Picture {
  const scenes: Scene[] = [];
  const stops: Stop[] = [];
  for (const [index, scene] of scenesOf(run).entries()) {
    const { at, on, events, changes, prints } = scene;
    if (changes.length === 0 && events.every(({ kind }) => UNSEEN.includes(kind))) continue;
    const before = scenes.findLast((other) => other.on === on)?.fields ?? {};
    const fields = Object.fromEntries(
      Object.entries(scene.fields).filter(([name, value]) => before[name] !== value),
    );
    const label = events.map(labelOf).find((text) => text !== "") ?? "";
    const isTold = story.timeline.some((passage) => passage.scene === index);
    const isIdle = changes.length === 0 && label === "" && on !== WORLD && !isTold;
    scenes.push(scene);
    stops.push({
      at,
      on,
      scene: index,
      fields,
      prints,
      label,
      isIdle,
      ...describe(scene, story.places),
    });
  }
  const events = scenes.flatMap((scene, stop) => scene.events.map((event) => ({ event, stop })));
  return { size: run.plan.size, story, stops, arrows: arrowsOf(events), spans: spansOf(events) };
}

const UNSEEN: readonly RunEvent["kind"][] = ["fields", "lost", "calm", "early-timeout"];

type Placed = readonly { readonly event: RunEvent; readonly stop: number }[];

function labelOf(event: RunEvent): string {
  if (event.kind === "restart") return "crash";
  if (event.kind === "started") return `Start(${event.command})`;
  if (event.kind === "apply") return applyText(event);
  if (event.kind === "restore") return `snapshot ${event.index}`;
  if (event.kind === "state" && event.isLeader) return `leads term ${event.term}`;
  return event.kind === "panic" ? "panic" : "";
}

function arrowsOf(events: Placed): Arrow[] {
  const arrows: Arrow[] = [];
  const inFlight = new Map<Call, Arrow>();
  for (const { event, stop } of events) {
    if (!("call" in event) || event.kind === "lost") continue;
    const { call, kind, on } = event;
    const arrow = inFlight.get(call);
    if (arrow !== undefined && kind !== "reply") {
      arrow.end = stop;
      continue;
    }
    const [to, label] = kind === "send" ? [call.to, methodOf(call)] : [call.from, "reply"];
    const sent: Arrow = { from: on, to, label, start: stop };
    inFlight.set(call, sent);
    arrows.push(sent);
  }
  return arrows;
}

function spansOf(events: Placed): Span[] {
  return events.flatMap(({ event, stop: start }, k): Span[] => {
    const { on } = event;
    const until = (ends: (later: RunEvent) => boolean): number => {
      const isEnd = (later: RunEvent): boolean =>
        later.on === on && (later.kind === "restart" || ends(later));
      return (
        (events.slice(k + 1).find((placed) => isEnd(placed.event)) ?? events.at(-1))?.stop ?? start
      );
    };
    if (event.kind === "state") {
      const end = until(({ kind }) => kind === "state");
      return [{ kind: event.isLeader ? "leader" : "follower", on, term: event.term, start, end }];
    }
    if (event.kind === "pause") {
      return [
        {
          kind: "held",
          on,
          start,
          end: until((later) => later.kind === "resume" && later.id === event.id),
        },
      ];
    }
    if (event.kind !== "partition") return [];
    const end = until(({ kind }) => kind === "partition");
    return event.side.map((id) => ({ kind: "apart", on: id, start, end }));
  });
}
