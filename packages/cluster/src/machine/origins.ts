/**
 * Remembers which machine has declared a function. A spread of a machine needn't name that machine
 * as `previous`, and then nothing else shows what the spread has inherited (application-22).
 */

interface Declared {
  readonly version?: number | undefined;
  readonly upgrade?: unknown;
  readonly commands?: unknown;
  readonly queries?: unknown;
}

/** For each function, the machine of the lowest version that has it. */
export const ORIGINS: WeakMap<object, Declared> = new WeakMap();

/** The machine may still be invalid, because it is checked only when it is used. */
export function noteOrigins(declared: Declared): void {
  const { version = 1, upgrade, commands, queries } = declared ?? {};
  for (const one of [upgrade, ...Object.values(commands ?? {}), ...Object.values(queries ?? {})]) {
    if (typeof one !== "function") continue;
    const known = ORIGINS.get(one);
    if (known === undefined || version < (known.version ?? 1)) ORIGINS.set(one, declared);
  }
}
