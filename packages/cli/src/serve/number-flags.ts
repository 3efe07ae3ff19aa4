/** The flags of `holdfast serve` that set numbers, as the table of options declares them. */

import { type NumberFlag, OPTIONS } from "@holdfast/node";
import type { ServerOptions } from "@holdfast/server";
import { type Flag, type Settings, wholeNumber } from "../program/flags.ts";
import { readEach } from "../program/refusals.ts";

interface Row extends NumberFlag {
  /** The option, and the group of options that it is in, such as `timing`. */
  readonly option: string;
  readonly group: string | undefined;
  readonly min: number;
  readonly value: string;
  readonly fallback: number | undefined;
}

/** The longest time of a timer, in ms. */
const BESIDE_ETCD_MAX = 2 ** 31 - 1;

const ROWS: readonly Row[] = Object.entries(OPTIONS).flatMap(([name, outer]) =>
  Object.entries(outer.fields ?? { [name]: outer }).flatMap(([option, row]) => {
    const { flag, min = 0, default: usual = Number.POSITIVE_INFINITY } = row;
    if (flag === undefined) return [];
    const fallback = Number.isFinite(usual) ? usual / (flag.unit ?? 1) : undefined;
    const help = fallback === undefined ? flag.help : `${flag.help} (default ${fallback})`;
    const value = flag.name.endsWith("-ms") ? "MS" : "COUNT";
    return [{ min, ...flag, help, value, fallback, option, group: outer.fields && name }];
  }),
);

export const NUMBER_FLAGS: readonly (Flag & Pick<NumberFlag, "isBesideEtcd">)[] = ROWS;

/** `options` with the numbers that the flags set. Throws `UsageError`. */
export function withNumbers<T extends Partial<ServerOptions>>(options: T, settings: Settings): T {
  let all = options;
  for (const row of ROWS) {
    const { name, min, max = Number.MAX_SAFE_INTEGER, rangeFor, fallback } = row;
    const range = { min, max, fallback, ...rangeFor?.(all.timing?.electionTimeoutMs ?? 0) };
    const number = settings.has(name) ? wholeNumber(settings, name, range) : range.fallback;
    if (number !== undefined) all = withNumber(all, row, number);
  }
  return all;
}

/** Like `withNumbers`, for flags among the settings of etcd, whose defaults stay. */
export function withNumbersBesideEtcd<T extends object>(options: T, settings: Settings): T {
  let all = options;
  const given = ROWS.filter(({ name }) => settings.has(name));
  readEach(given, (row) => {
    const range = { min: row.min, max: BESIDE_ETCD_MAX };
    all = withNumber(all, row, wholeNumber(settings, row.name, range));
  });
  return all;
}

function withNumber<T extends object>(options: T, row: Row, number: number): T {
  const { group, option, unit = 1 } = row;
  const field = { [option]: number * unit };
  if (group === undefined) return { ...options, ...field };
  return { ...options, [group]: { ...(Reflect.get(options, group) as object), ...field } };
}
