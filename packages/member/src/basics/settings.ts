/**
 * The options of a member on any host, each with its type, default and flag. They are part of the
 * table of all options in `node/src/settings/node-options.ts`, which checks and passes them on.
 */

/** Options of `open` and `openServer`. */
export interface MemberSettings {
  /**
   * Bytes of keys and values that may be written between two compactions of the store. Beyond it,
   * the leader drops the older half of the history. A watch that is being read goes on. Default: a
   * quarter of the quota, up to 256 MB; with `open` no more than the size of the data.
   */
  readonly historyBytesMax?: number | undefined;
  /**
   * Bytes of keys and values, and 64 for each key, beyond which writes that grow the store reject
   * with `NotDone`. The lowest of all members counts; Infinity is none. By default, values may take
   * a tenth to a fifth of the free disk space, up to 8 GB, and keys a quarter of the memory
   * beyond 256 MB.
   */
  readonly quotaBytes?: number | undefined;
  /**
   * Bytes of current values that stay in memory. Beyond it, the oldest are read from the disk when
   * they are needed. With Infinity, the history stays in memory too. Default: an eighth of the
   * memory that the process may use beyond 256 MB, from 16 MB to 192 MB.
   */
  readonly cacheBytes?: number | undefined;
  /**
   * From 0 to 100. The leader hands over to a voter with a higher one, once that has been healthy
   * for ten election timeouts. With 0, a member votes but doesn't stay leader. Default 1.
   */
  readonly priority?: number | undefined;
  /**
   * Accepts the state that changed commands have computed from the log, if the member refuses to
   * serve it. Its message has the number. It is valid for that one refusal, and then has no effect.
   */
  readonly acceptState?: number | undefined;
}

/** Also that of a member that announces none. */
export const PRIORITY_DEFAULT = 1;
const PRIORITY_MAX = 100;
/** Completes "must be". */
export const PRIORITY_RULE: string = `a whole number from 0 to ${PRIORITY_MAX}`;

export function isPriority(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= PRIORITY_MAX;
}

export const MEMBER_OPTIONS: Readonly<Record<keyof MemberSettings, NumberOption>> = {
  historyBytesMax: {
    rule: { text: "a number of bytes", allows: (bytes) => bytes >= 0 },
    flag: {
      name: "history-mb",
      help: "Megabytes written before the older half of the store's history is dropped (default: up to 256)",
      unit: 1e6,
      min: 1,
      max: 1_000_000,
      isBesideEtcd: true,
    },
  },
  quotaBytes: {
    rule: {
      text: "a number of bytes above 0, or Infinity for none",
      allows: (bytes) => typeof bytes === "number" && bytes > 0,
    },
    default: Number.POSITIVE_INFINITY,
    flag: {
      name: "quota-mb",
      help: "Megabytes of keys and values beyond which the store doesn't grow (default: by disk and memory)",
      unit: 1e6,
      min: 1,
      max: 1_000_000,
    },
  },
  cacheBytes: {
    rule: {
      text: "a number of bytes, or Infinity to keep all values in memory",
      allows: (bytes) => typeof bytes === "number" && bytes >= 0,
    },
    default: Number.POSITIVE_INFINITY,
    flag: {
      name: "cache-mb",
      help: "Megabytes of values that stay in memory; others are read from the disk (default: up to 192)",
      unit: 1e6,
      min: 0,
      max: 1_000_000,
      isBesideEtcd: true,
    },
  },
  priority: {
    rule: { text: PRIORITY_RULE, allows: isPriority },
    default: PRIORITY_DEFAULT,
    flag: {
      name: "priority",
      help: "The healthy voter with the highest one leads; with 0, it votes but doesn't stay leader",
      max: PRIORITY_MAX,
      isBesideEtcd: true,
    },
  },
  acceptState: {
    rule: { text: "the number in the member's message", allows: Number.isSafeInteger },
    flag: {
      name: "accept-state",
      help: "Serve the state that changed commands have computed; the refusal has the number",
      min: 1,
    },
  },
};

/** How an option that is a number is checked, and what it is if it isn't given. */
export interface NumberOption {
  /** It must be a whole number, this or more. */
  readonly min?: number;
  /** Any other rule. `text` completes "must be". */
  readonly rule?: { readonly text: string; readonly allows: (value: number) => boolean };
  /** The flag's help shows it, unless it is infinite. */
  readonly default?: number;
  /** Of `holdfast serve`, its config file and `holdfast cluster`. */
  readonly flag?: NumberFlag;
}

export interface NumberFlag extends FlagRange {
  readonly name: string;
  readonly help: string;
  /** The option is this many times the flag. Default 1. */
  readonly unit?: number;
  /** For the times that follow the election timeout. */
  readonly rangeFor?: (electionTimeoutMs: number) => FlagRange & { readonly fallback: number };
  /** etcd has no such flag, so it also works among the settings of etcd. */
  readonly isBesideEtcd?: boolean;
}

interface FlagRange {
  /** Default: that of the option. */
  readonly min?: number;
  /** Default: none. */
  readonly max?: number;
}

/** With the defaults. That of `historyBytesMax` follows the data. */
export type FilledSettings = Pick<MemberSettings, "historyBytesMax" | "acceptState"> &
  Readonly<Record<"quotaBytes" | "cacheBytes" | "priority", number>>;

export function fillSettings(given: MemberSettings): FilledSettings {
  const names = Object.keys(MEMBER_OPTIONS) as (keyof MemberSettings)[];
  const entries = names.map((name) => [name, given[name] ?? MEMBER_OPTIONS[name].default]);
  return Object.fromEntries(entries) as FilledSettings;
}
