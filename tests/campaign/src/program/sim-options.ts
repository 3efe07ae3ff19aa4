/** The command line of `npm run sim`: a campaign, a replay, a shrinking, or planted bugs. */

import { type Flag, type Settings, UsageError, wholeNumber } from "@holdfast/cli";
import type { FaultKind, Profile } from "@holdfast/sim";
import type { BugsOptions } from "../bugs/bugs-command.ts";
import { BUG_SEEDS_FILE } from "../bugs/kept-seeds.ts";
import type { CampaignRequest } from "../campaign-command.ts";
import type { ReplayRequest } from "../replay-command.ts";
import type { ShrinkRequest } from "../shrink-command.ts";
import { MARKS_FROM } from "../worlds.ts";

export type SimRequest =
  | ({ readonly kind: "campaign" } & CampaignRequest)
  | ({ readonly kind: "replay" } & ReplayRequest)
  | ({ readonly kind: "shrink" } & ShrinkRequest)
  | ({ readonly kind: "bugs" } & BugsOptions)
  | { readonly kind: "heap"; readonly calls: number; readonly profile?: never };

/** Defaults that depend on the machine or on chance. */
export interface SimDefaults {
  readonly seed: number;
  readonly cores: number;
}

const SEEDS = 200;
const FAILURES = 5;
const LIMIT_S = 60;
const SHRINK_RUNS = 1000;
/** Number of seed ranges for the table of planted bugs. */
const RANGES = 3;
/** The document with the table of planted bugs. */
const BUGS_PAGE = "docs/internals/planted-bugs.md";
const SEED_MAX = 999_999_999_999_999;

export const SIM_FLAGS: readonly Flag[] = [
  { name: "store", help: "Simulate clusters with the store: leases, watches, old revisions" },
  { name: "library", help: "Simulate members and clients of an application: all calls of the API" },
  { name: "deployments", help: "Simulate two deployments: inherited addresses, lost newcomers" },
  { name: "discovery", help: "Simulate replicas that find each other by DNS: founding, scaling" },
  { name: "all", help: "Simulate all five worlds in turn, and print line coverage and features" },
  {
    name: "heap",
    value: "CALLS",
    help: "Check that the heap is level over this many calls of the library",
  },
  { name: "seeds", value: "N", help: `Number of seeds (default ${SEEDS})` },
  { name: "from", value: "SEED", help: "First seed (default: random)" },
  { name: "to", value: "SEED", help: "Last seed" },
  { name: "time", value: "SECONDS", help: "Start no new seed after this time" },
  { name: "workers", value: "N", help: "Number of threads (default: one per core)" },
  { name: "keep-going", value: "N", help: `Stop after this many failures (default ${FAILURES})` },
  {
    name: "limit",
    value: "SECONDS",
    help: `Time limit of a run, in real time (default ${LIMIT_S})`,
  },
  { name: "json", value: "FILE", help: "Write the results, one line of JSON per run" },
  {
    name: "resume",
    value: "FILE",
    help: "Like --json, but skip the seeds that have passed in FILE",
  },
  {
    name: "marks",
    value: "N|off",
    help: `Number of seeds from which all marks must be reached (default ${MARKS_FROM})`,
  },
  {
    name: "remember",
    help: "Keep the plans that fail, or the seeds that find planted bugs, in tests/campaign",
  },
  { name: "nodes", value: "N", help: "Nodes per cluster (default: random)" },
  { name: "faults", value: "KIND,...|all|none", help: "Only these faults (default: random)" },
  { name: "recipe", value: "NAME", help: "Use this pattern of faults in all runs" },
  { name: "seconds", value: "N", help: "Simulated seconds with faults (default: random)" },
  {
    name: "plain",
    help: "With --library: disks take no time, and no faults or features are added",
  },
  { name: "seed", value: "SEED", help: "Replay this seed and print what happens" },
  { name: "plan", value: "FILE", help: "Replay this plan and print what happens" },
  { name: "brief", help: "With --seed or --plan: print only the plan and the result" },
  { name: "twice", help: "With --seed or --plan: run it again on another thread, and compare" },
  {
    name: "trace",
    value: "FILE",
    help: "With --seed or --plan: write a trace, one line of JSON per event",
  },
  {
    name: "shrink",
    help: "Shrink the failing --seed or --plan, or the first failure of the campaign",
  },
  {
    name: "runs",
    value: "N",
    help: `With --shrink: maximum number of runs (default ${SHRINK_RUNS})`,
  },
  { name: "out", value: "FILE", help: "With --shrink: file for the smaller plan" },
  {
    name: "bug",
    value: "NAME,...",
    help: "Plant these bugs, one at a time, and check that they are found",
  },
  {
    name: "bugs",
    help: "Plant all known bugs, or those of --library, and check that they are found",
  },
  {
    name: "write",
    help: `With --bug or --bugs: try ${RANGES} ranges of seeds and write a table into ${BUGS_PAGE}`,
  },
];

/** Flags that only work with a campaign, a replay or a shrinking. */
const OF_CAMPAIGN = [
  "seeds",
  "from",
  "to",
  "time",
  "keep-going",
  "json",
  "resume",
  "marks",
  "remember",
];
const OF_ALL = [
  "all",
  "workers",
  "limit",
  ...OF_CAMPAIGN.filter((name) => name !== "json" && name !== "resume"),
];
const OF_PROFILE = ["nodes", "faults", "recipe", "seconds", "plain"];
const OF_RUN = ["brief", "twice", "trace"];
const OF_SHRINKING = ["runs", "out"];
/** The workloads with pods, whose plans have episodes. */
const OF_PODS = ["deployments", "discovery"];

/** Throws `UsageError` for invalid values and combinations of flags. */
export function simRequest(settings: Settings, defaults: SimDefaults): SimRequest {
  if (settings.has("all")) {
    const others = SIM_FLAGS.map(({ name }) => name).filter((name) => !OF_ALL.includes(name));
    refuse(settings, others, "can't be used with --all");
  }
  if (settings.has("library"))
    refuse(settings, ["store", "shrink"], "can't be used with --library");
  for (const name of OF_PODS.filter((one) => settings.has(one))) {
    const others = [...OF_PODS, "store", "library", "shrink", "nodes", "seconds"];
    refuse(
      settings,
      others.filter((one) => one !== name),
      `can't be used with --${name}`,
    );
  }
  if (settings.has("heap")) {
    const others = SIM_FLAGS.map(({ name }) => name).filter((name) => name !== "heap");
    refuse(settings, others, "can't be used with --heap");
    return { kind: "heap", calls: wholeNumber(settings, "heap", { min: 10_000, max: 1e9 }) };
  }
  const profile = readProfile(settings);
  const source = readSource(settings);
  const limitMs = 1000 * wholeNumber(settings, "limit", { fallback: LIMIT_S, min: 1, max: 86_400 });
  const workers = wholeNumber(settings, "workers", { fallback: defaults.cores, min: 1, max: 256 });
  if (settings.has("bug") || settings.has("bugs")) {
    return { kind: "bugs", profile, workers, ...readBugs(settings) };
  }
  refuse(settings, ["write"], "needs --bug or --bugs");
  if (source === undefined) {
    refuse(settings, [...OF_RUN, ...OF_SHRINKING], "needs --seed or --plan");
    return { kind: "campaign", profile, limitMs, workers, ...readCampaign(settings, defaults) };
  }
  refuse(settings, OF_CAMPAIGN, `can't be used with --${source.kind === "seed" ? "seed" : "plan"}`);
  if (source.kind === "file" && Object.keys(profile).length > 0) {
    throw new UsageError("--nodes, --faults, --recipe and --seconds can't change a --plan");
  }
  if (!settings.has("shrink")) {
    refuse(settings, OF_SHRINKING, "needs --shrink");
    return {
      kind: "replay",
      source,
      profile,
      limitMs,
      isBrief: settings.has("brief"),
      isTwice: settings.has("twice"),
      tracePath: settings.get("trace"),
    };
  }
  refuse(settings, OF_RUN, "can't be used with --shrink");
  const runsMax = wholeNumber(settings, "runs", { fallback: SHRINK_RUNS, min: 1, max: 1_000_000 });
  return { kind: "shrink", source, profile, limitMs, workers, runsMax, out: settings.get("out") };
}

function readBugs(settings: Settings): Omit<BugsOptions, "profile" | "workers"> {
  const others = [
    ...OF_CAMPAIGN,
    ...OF_RUN,
    ...OF_SHRINKING,
    "seed",
    "plan",
    "shrink",
    "limit",
    "store",
  ];
  const elsewhere = others.filter((name) => !["from", "seeds", "remember"].includes(name));
  refuse(settings, elsewhere, "can't be used with planted bugs");
  if (settings.has("bugs")) refuse(settings, ["bug"], "can't be used with --bugs");
  // A kept seed means something only with the plans of the bug's own recipe.
  if (settings.has("remember")) refuse(settings, OF_PROFILE, "can't be used with --remember");
  const isSearch = ["from", "seeds", "write", ...OF_PROFILE].some((name) => settings.has(name));
  return {
    ...(!isSearch && { seedsFile: BUG_SEEDS_FILE }),
    ...(settings.has("remember") && { remembersIn: BUG_SEEDS_FILE }),
    names: settings.get("bug")?.split(",") ?? [],
    ...(settings.has("library") && { engine: "library-engine.js" }),
    ...(settings.has("deployments") && { engine: "deployments-engine.js" }),
    ...(settings.has("discovery") && { engine: "discovery-engine.js" }),
    from: wholeNumber(settings, "from", { fallback: 1, min: 0, max: SEED_MAX }),
    ...(settings.has("seeds") && {
      seedsMax: wholeNumber(settings, "seeds", { min: 1, max: 1e9 }),
    }),
    ...(settings.has("write") && { ranges: RANGES, writesTo: BUGS_PAGE }),
  };
}

function readSource(settings: Settings): ReplayRequest["source"] | undefined {
  const path = settings.get("plan");
  if (path !== undefined) {
    refuse(settings, ["seed"], "can't be used with --plan");
    return { kind: "file", path };
  }
  if (!settings.has("seed")) return undefined;
  return { kind: "seed", seed: wholeNumber(settings, "seed", { min: 0, max: SEED_MAX }) };
}

function readProfile(settings: Settings): Profile {
  const recipe = settings.get("recipe");
  const faults = settings.get("faults");
  return {
    ...(settings.has("nodes") && { nodes: wholeNumber(settings, "nodes", { min: 1, max: 9 }) }),
    ...(settings.has("seconds") && {
      safetyMs: 1000 * wholeNumber(settings, "seconds", { min: 1, max: 1_000_000 }),
    }),
    ...(faults !== undefined && { faults: readFaults(faults) }),
    ...(recipe !== undefined && { recipe }),
    ...(settings.has("plain") && { isPlain: true }),
  };
}

/** The engine checks the kinds when it draws a plan. */
function readFaults(text: string): readonly FaultKind[] | "all" | "none" {
  if (text === "all" || text === "none") return text;
  return text.split(",").map((kind) => kind.trim() as FaultKind);
}

function readCampaign(
  settings: Settings,
  defaults: SimDefaults,
): Omit<CampaignRequest, "profile" | "limitMs" | "workers"> {
  const from = wholeNumber(settings, "from", { fallback: defaults.seed, min: 0, max: SEED_MAX });
  const seconds = wholeNumber(settings, "time", { fallback: 0, min: 1, max: 10_000_000 });
  return {
    from,
    to: lastSeed(settings, from),
    timeMs: seconds === 0 ? Number.POSITIVE_INFINITY : 1000 * seconds,
    failuresMax: wholeNumber(settings, "keep-going", { fallback: FAILURES, min: 1, max: 1e9 }),
    twiceEvery: 100,
    marksFrom:
      settings.get("marks") === "off"
        ? Number.POSITIVE_INFINITY
        : wholeNumber(settings, "marks", { fallback: MARKS_FROM, min: 1, max: 1e9 }),
    jsonPath: settings.get("resume") ?? settings.get("json"),
    resumes: settings.has("resume"),
    remembers: settings.has("remember"),
    shrinks: settings.has("shrink"),
  };
}

function lastSeed(settings: Settings, from: number): number {
  if (settings.has("to")) {
    refuse(settings, ["seeds"], "can't be used with --to");
    return wholeNumber(settings, "to", { min: from, max: SEED_MAX });
  }
  if (settings.has("time") && !settings.has("seeds")) return Number.POSITIVE_INFINITY;
  return from + wholeNumber(settings, "seeds", { fallback: SEEDS, min: 1, max: 1e12 }) - 1;
}

function refuse(settings: Settings, names: readonly string[], why: string): void {
  const name = names.find((one) => settings.has(one));
  if (name !== undefined) throw new UsageError(`--${name} ${why}`);
}
