/** Makes `Temporal.Now` follow the global `Date`, which it doesn't by itself (application-25). */

interface Zoned {
  toPlainDateTime(): unknown;
  toPlainDate(): unknown;
  toPlainTime(): unknown;
}

interface Now {
  timeZoneId(): string;
  instant(): { toZonedDateTimeISO(zone: unknown): Zoned };
  zonedDateTimeISO(zone?: unknown): Zoned;
  plainDateTimeISO(zone?: unknown): unknown;
  plainDateISO(zone?: unknown): unknown;
  plainTimeISO(zone?: unknown): unknown;
}

interface Temporal {
  readonly Now: Now;
  readonly Instant: { fromEpochMilliseconds(ms: number): ReturnType<Now["instant"]> };
}

// biome-ignore lint/style/noRestrictedGlobals: This file keeps the platform out of commands.
const HOST = globalThis as { Date: DateConstructor; Temporal?: Temporal };

/** Calls `run` with another `Temporal.Now`. Node has `Temporal` from version 26 on. */
export function withTemporal<T>(run: () => T): T {
  const { Temporal: temporal } = HOST;
  if (temporal?.Now === undefined) return run();
  const { Now: real } = temporal;
  const own = followingDate(temporal, real);
  // Node's flag `--frozen-intrinsics` leaves only the global variables open.
  const isFrozen = !Reflect.set(temporal, "Now", own);
  if (isFrozen) HOST.Temporal = Object.create(temporal, { Now: { value: own } });
  try {
    return run();
  } finally {
    if (isFrozen) HOST.Temporal = temporal;
    else Reflect.set(temporal, "Now", real);
  }
}

/** A library may keep the result. After the command, `Date` gives it the host's clock again. */
function followingDate({ Instant }: Temporal, real: Now): Now {
  const timeZoneId = (): string => real.timeZoneId();
  const instant: Now["instant"] = () => Instant.fromEpochMilliseconds(HOST.Date.now());
  const zoned = (zone: unknown = timeZoneId()): Zoned => instant().toZonedDateTimeISO(zone);
  return {
    timeZoneId,
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone) => zoned(zone).toPlainTime(),
  };
}
