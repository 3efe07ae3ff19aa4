/** The values of etcd's settings, read as Go does. Errors name a setting as it was given. */

import { addressOfUrl, itemsIn, pathIn, shown, trimmed } from "@holdfast/node";
import { asUsage, UsageError } from "../../program/cli-error.ts";
import { readEach } from "../../program/refusals.ts";

export interface Given {
  readonly text: string;
  /** Such as `--name`, `ETCD_NAME` or `name in etcd.yml`. */
  readonly source: string;
  /** Why the value can't be used. Whatever reads the setting throws this error. */
  readonly refusal?: UsageError;
}

export interface Url {
  readonly isSecure: boolean;
  /** `host:port`. */
  readonly address: string;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};
const SAFE_MAX = Number.MAX_SAFE_INTEGER;
const DURATION_PART = /(\d+\.?\d*|\.\d+)(ns|[uµμm]s|[smh])/g;

/** An empty value counts as none. The methods throw `UsageError`. */
export class EtcdSettings {
  readonly #given: ReadonlyMap<string, Given>;
  readonly #all: ReadonlyMap<string, Given>;

  constructor(given: ReadonlyMap<string, Given>) {
    this.#all = given;
    this.#given = new Map([...given].filter(([, one]) => trimmed(one.text) !== "" || one.refusal));
  }

  get names(): readonly string[] {
    return [...this.#given.keys()];
  }

  /** Whether it is there without a value. */
  isEmpty(name: string): boolean {
    return this.#all.has(name) && !this.#given.has(name);
  }

  sourceOf(name: string): string {
    return this.#given.get(name)?.source ?? `--${name}`;
  }

  /** `problem` continues a sentence that starts with the name. */
  error(name: string, problem: string): UsageError {
    return new UsageError(`${this.sourceOf(name)} ${problem}`);
  }

  text(name: string): string | undefined {
    const given = this.#usable(name);
    return given && trimmed(given.text);
  }

  path(name: string): string | undefined {
    const given = this.#usable(name);
    return given && asUsage(() => pathIn(given.source, given.text));
  }

  list(name: string): readonly string[] {
    return itemsIn(this.text(name) ?? "").filter((item) => item !== "");
  }

  choice<T extends string>(name: string, choices: readonly T[]): T | undefined {
    const text = this.text(name)?.toLowerCase();
    if (text === undefined) return undefined;
    return choices.find((one) => one === text) ?? this.#wrong(name, `one of ${choices.join(", ")}`);
  }

  /** Also with the words of YAML 1.1, in which etcd reads its file. */
  isOn(name: string): boolean {
    const text = this.text(name) ?? "false";
    if (/^(1|t|true|y|yes|on)$/i.test(text)) return true;
    return /^(0|f|false|n|no|off)$/i.test(text) ? false : this.#wrong(name, "true or false");
  }

  /** Without a `max`, numbers of 64 bits that stand for "no limit" become the largest safe one. */
  integer(name: string, min: number = -SAFE_MAX, max: number = SAFE_MAX): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const number = Math.max(-SAFE_MAX, Math.min(numberIn(text), SAFE_MAX));
    if (Number.isInteger(number) && number >= min && number <= max) return number;
    const range = `${min > -SAFE_MAX ? ` from ${min}` : ""}${max < SAFE_MAX ? ` to ${max}` : ""}`;
    return this.#wrong(name, `a whole number${range}`);
  }

  /** Such as `1h30m` or `-1s`. A number alone is in `bareUnit`. */
  durationMs(name: string, bareUnit: "h" | "ns"): number | undefined {
    const given = this.text(name);
    if (given === undefined) return undefined;
    const [, sign, size = ""] = /^([+-]?)(.+)$/s.exec(given) ?? [];
    const text = /^\d+$/.test(size) ? size + bareUnit : size;
    if (text.replace(DURATION_PART, "") !== "") this.#wrong(name, "a duration like 5s or 1h30m");
    const parts = [...text.matchAll(DURATION_PART)];
    const ms = parts.reduce((sum, [, n, unit = ""]) => sum + Number(n) * (UNIT_MS[unit] ?? 0), 0);
    return sign === "-" ? -ms : ms;
  }

  urls(name: string): readonly Url[] {
    return readEach(this.list(name), (item) => this.urlIn(name, item));
  }

  urlIn(name: string, text: string): Url {
    const address = addressOfUrl(text);
    if (address !== undefined) return { isSecure: /^https/i.test(text), address };
    throw this.error(
      name,
      `must have URLs like http://host:port or https://host:port, got ${shown(text)}`,
    );
  }

  #usable(name: string): Given | undefined {
    const given = this.#given.get(name);
    if (given?.refusal !== undefined) throw given.refusal;
    return given;
  }

  #wrong(name: string, rule: string): never {
    throw this.error(name, `must be ${rule}, got ${shown(this.text(name) ?? "")}`);
  }
}

export function urlText({ isSecure, address }: Url): string {
  return `${isSecure ? "https" : "http"}://${address}`;
}

/** As in Go and YAML 1.1, a leading 0 means octal. Templates write 8.589934592e+09. */
function numberIn(text: string): number {
  const [, sign, digits = ""] = /^([+-]?)(.*)$/.exec(text.replace(/(?<=\w)_(?=\w)/g, "")) ?? [];
  if (!/^(0[box][\da-f]+|\d+|\d+(\.\d+)?e\+?\d+)$/i.test(digits)) return Number.NaN;
  return (sign === "-" ? -1 : 1) * Number(digits.replace(/^0(?=[0-7]+$)/, "0o"));
}
