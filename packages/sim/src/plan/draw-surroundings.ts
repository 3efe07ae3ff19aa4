/** Draws the environment of the whole run: network, disks, clocks and rare paths. */

import type { ClockSkew, Weather } from "@holdfast/virtual";
import { MAYBE_POINTS } from "../marks/maybe-points.ts";
import { type Dice, readable } from "./dice.ts";
import { type Pace, REPLAY_TIMEOUTS } from "./pace.ts";
import type { DiskTiming } from "./settings.ts";

/** The normal state of the network. Storms are faults. */
export function drawWeather(dice: Dice, pace: Pace): Weather {
  const part = dice.pick([0, 0.1, 0.5, 1]);
  const delayMs = readable(pace.packetMs * (1 - part));
  return {
    delayMs: part === 1 ? 0 : delayMs,
    jitterMs: readable(pace.packetMs * part),
    lost: dice.chance(60) ? 0 : dice.spreadWhole(1, 100),
    repeated: dice.chance(60) ? 0 : dice.spreadWhole(1, 300),
    ...(dice.chance(15)
      ? { replayed: dice.between(1, 20), replayMs: Math.round(REPLAY_TIMEOUTS * pace.longMs) }
      : {}),
  };
}

/** The network of the healed core: as fast as before, but without loss and repetition. */
export function healedWeather(weather: Weather): Weather {
  const { delayMs, jitterMs } = weather;
  return { delayMs, jitterMs, lost: 0, repeated: 0 };
}

export function drawDisks(dice: Dice, pace: Pace): DiskTiming {
  const part = dice.pick([0, 0.3, 0.9]);
  const other = dice.fork("other");
  // Slow enough for other events to happen while a snapshot is read.
  const otherMs = other.chance(40)
    ? readable(other.spread(0.01, Math.min(4, pace.longMs / 200)))
    : 0;
  return {
    syncMs: readable(pace.syncMs * (1 - part)),
    syncJitterMs: part === 0 ? 0 : readable(pace.syncMs * part),
    afterFailedSync: dice.pick(["keeps", "reverts"]),
    ...(otherMs > 0 ? { otherMs } : {}),
    isSized: true,
  };
}

/** Clocks differ in time and speed (fault:clock-wrong, fault:clock-drift). */
export function drawClocks(dice: Dice, nodes: number): ClockSkew[] {
  const ppm = dice.pick([0, 0, 0, 0, 1000, 1000, 10_000, 100_000]);
  const isOffset = dice.chance(30);
  return Array.from({ length: nodes }, (_, at) => {
    const own = dice.fork(at + 1);
    return {
      offsetMs: isOffset ? own.spreadWhole(1, 3_600_000) : 0,
      driftPpm: ppm === 0 ? 0 : own.between(-ppm, ppm),
    };
  });
}

/** Turns each `maybe` point on in a quarter of the plans, at 50 to 250 of 1000 or its maximum. */
export function drawMaybe(dice: Dice): Record<string, number> {
  const odds: Record<string, number> = {};
  for (const { name, oftenMax } of MAYBE_POINTS) {
    const own = dice.fork(name);
    if (own.chance(25)) odds[name] = Math.min(oftenMax, own.between(50, 250));
  }
  return odds;
}
