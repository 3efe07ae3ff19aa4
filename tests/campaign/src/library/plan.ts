/** What a seed determines before a run of the library. Each seed enables a subset of it all. */

import { Dice, PlanError, type Profile } from "@holdfast/sim";
import { Random } from "@holdfast/virtual";
import type { Realism } from "../members/realism.ts";
import { membersFor } from "../minority/plan.ts";
import { type CostsByRole, drawOverload, type Overload } from "./overload/plan.ts";
import { drawSpace, type Space } from "./space/plan.ts";

/** The families of calls. */
const FAMILIES = ["machine", "locks", "jobs", "maps", "keys"] as const;
export type Family = (typeof FAMILIES)[number];

const FAULTS = [
  "crash",
  "close",
  "pause",
  "sleep",
  "clock-jump",
  "date-jump",
  "partition",
  "connection",
  "transfer",
  "members",
  "compact",
  "evict",
  "differ",
] as const;
/** Only plans from `drawDifferences` have these. */
const DIFFERENCE_FAULTS = ["flip", "edit", "zone", "replace"] as const;
type Strike = "crash-at-operation" | "blackout" | "rare-paths" | "surge";
export type FaultName =
  | (typeof FAULTS | typeof DIFFERENCE_FAULTS)[number]
  | Strike
  | "crash-in-backup";

/** Faults that end a cluster. An operator begins a new one: docs/guide/recovery.md. */
const DISASTERS = ["restore", "recover"] as const;
export type Disaster = (typeof DISASTERS)[number];

/**
 * - `overlap`: all families use the same names.
 * - `aborts`: calls have signals that fire, and short time limits.
 * - `mistakes`: commands throw, and inputs are odd.
 * - `large`: some revisions need several batches of a watch.
 * - `stream`: a command is always in flight.
 * - `drift`: clocks are up to 10 % off.
 * - `aged`: members are past their first minute, in which calls wait longer.
 * - `patient`: leases outlive the run unless they are released.
 */
const FEATURES = {
  overlap: 50,
  aborts: 60,
  mistakes: 40,
  large: 15,
  stream: 2,
  drift: 50,
  aged: 70,
  patient: 12,
} as const;
export type Feature = keyof typeof FEATURES;

/** What plans and operators choose from. */
export const PRIORITIES: readonly number[] = [0, 0, 1, 1, 2, 2, 10];

export interface LibraryPlan {
  readonly seed: string;
  readonly members: number;
  readonly clients: number;
  /** Length of the phase with faults, in each era. */
  readonly faultsMs: number;
  readonly families: readonly Family[];
  readonly features: readonly Feature[];
  readonly faults: readonly FaultName[];
  /** Mean time between two faults. */
  readonly faultGapMs: number;
  /** About this many calls are begun in the phase with faults. */
  readonly calls: number;
  /** Calls end after half of that phase, and each process watches the machine to the end. */
  readonly isQuiet?: boolean;
  /** Faults prefer the process of a holder, which then works until it loses its lease. */
  readonly isAimed?: boolean;
  /** Clients also send bursts of commands, and so move to the leader with calls in flight. */
  readonly isBusy?: boolean;
  /** One way, between any two processes. */
  readonly latencyMs: number;
  /** Entries between snapshots; 0 for none. */
  readonly snapshotEvery: number;
  /** Bytes of entries between snapshots, also while members differ. Default: the replica's. */
  readonly snapshotBytes?: number;
  /** How often a fault may make members differ. Default 1. */
  readonly differences?: number;
  /** How the second version of the application is declared; `none`: it isn't rolled out. */
  readonly upgrade: "none" | "previous" | "alone";
  /** The machine has `atomic: false`, so a command that throws keeps its changes. */
  readonly isNotAtomic?: true;
  /** Each ends an era, after its phase with faults. Default: none. */
  readonly disasters?: readonly Disaster[];
  /** Of all members. Default: no quota. */
  readonly quotaBytes?: number;
  /** Stores of any size are saved in packs of this size. */
  readonly packBytes?: number;
  /** Values of any length leave memory beyond this size. Default: all stay. */
  readonly cacheBytes?: number;
  /** The state has a text of this length, so that snapshots are put off. Default: it has none. */
  readonly ballastBytes?: number;
  /** Older entries are read from the disk. Default: all stay in memory. */
  readonly logMemoryBytes?: number;
  /** Now and then a process asks for one name up to this many times at once. Default: never. */
  readonly crowd?: number;
  /** All processes have this many schedules, and one task for a leader. Default: none. */
  readonly schedules?: number;
  /** All members write backups, to targets with faults of their own. Default: none does. */
  readonly backupEveryMs?: number;
  /** About this many clients call etcd's methods. Default: none. */
  readonly etcdClients?: number;
  /** Beside them, about this many calls go to the ports for peers. Default: none. */
  readonly peerCalls?: number;
  /** Instead of all the above, changed commands are deployed this often. Default: never. */
  readonly deploys?: number;
  /** Instead of all the above, reads are slow or values damaged this often. Default: never. */
  readonly badDisks?: number;
  /** The option of each member. An operator changes them. Default: all keep the default. */
  readonly priorities?: readonly number[];
  /** Default: disks take no time, and a loss of power keeps nothing that wasn't synced. */
  readonly realism?: Realism;
  /** Beside `faults`, these hit members once in each era, close together. Default: none. */
  readonly strikes?: readonly FaultName[];
  /** Once the clients of etcd's API have enabled auth, they don't disable it. */
  readonly keepsAuth?: boolean;
  /** Members also receive invalid copies of Raft's messages, and record a trace. */
  readonly hasMalformed?: true;
  /** Default: processes need no time for their work. */
  readonly costs?: CostsByRole;
  /** The run overloads the cluster, instead of making the calls and faults above. */
  readonly overload?: Overload;
  /** The run fills the disks or the memory instead. */
  readonly space?: Space;
  /** The run plays this script instead, which makes its own calls and faults: see scripts.ts. */
  readonly script?: string;
}

/** For runs that make their own calls and faults. */
const SCRIPTED = { families: [], features: [], faults: [], upgrade: "none" } as const;

/** Each fixes a part of the plan, so that one kind of mistake shows in few seeds. */
const RECIPES: Readonly<Record<string, Partial<LibraryPlan>>> = {
  ...Object.fromEntries(FAMILIES.map((family) => [family, { families: [family] }])),
  clocks: {
    families: ["locks"],
    features: ["drift"],
    isAimed: true,
    faults: ["pause", "sleep", "clock-jump", "partition"],
    clients: 3,
    faultGapMs: 1500,
  },
  crowds: { families: ["locks"], crowd: 12 },
  schedules: { schedules: 2, calls: 8, faultsMs: 20_000, isQuiet: false },
  evictions: { families: ["locks", "jobs"], faults: ["evict"], faultGapMs: 500 },
  stalls: {
    families: ["jobs"],
    features: ["aged"],
    isAimed: true,
    faults: ["pause", "pause", "compact"],
    clients: 3,
  },
  losses: {
    families: ["locks"],
    features: ["aged"],
    faults: ["pause", "partition", "crash"],
    members: 3,
    clients: 2,
    faultsMs: 30_000,
    faultGapMs: 6000,
    calls: 100,
    upgrade: "none",
    isQuiet: false,
    isAimed: false,
  },
  restarts: { families: ["locks"], features: ["patient"], faults: ["crash"] },
  closes: { families: ["locks", "jobs"], faults: ["close"], clients: 3 },
  replays: { families: ["machine", "maps"], features: ["mistakes"], faults: ["close", "crash"] },
  halfway: { families: ["machine"], features: ["mistakes"], calls: 80 },
  overlap: { families: FAMILIES, features: ["overlap"] },
  large: { families: ["maps", "keys"], features: ["overlap", "large"] },
  lagging: {
    families: ["machine"],
    faults: ["partition"],
    snapshotEvery: 4,
    faultGapMs: 1500,
    members: 3,
    clients: 0,
    isQuiet: true,
  },
  ballast: {
    ballastBytes: 1_100_000,
    logMemoryBytes: 2000,
    families: ["machine"],
    faults: ["crash", "close", "partition"],
    snapshotEvery: 0,
    snapshotBytes: 300,
    upgrade: "none",
    calls: 100,
  },
  pipelines: {
    families: ["machine"],
    faults: ["connection"],
    faultGapMs: 300,
    clients: 3,
    calls: 150,
    latencyMs: 50,
  },
  differences: {},
  deploys: { deploys: 3, features: [], faults: [], upgrade: "none" },
  disks: { badDisks: 3, features: [], faults: [], upgrade: "none", snapshotEvery: 0 },
  priorities: {},
  overload: {},
  links: {
    ...SCRIPTED,
    script: "links",
    members: 3,
    clients: 1,
    latencyMs: 20,
    snapshotEvery: 100_000,
    packBytes: 4e6,
    // A rare path would send packets twice.
    realism: { syncMs: 4, otherMs: 0, maybe: {} },
  },
  api: { ...SCRIPTED, script: "api", members: 3, clients: 1, snapshotEvery: 0 },
  versions: { ...SCRIPTED, script: "versions", members: 3, clients: 1, snapshotEvery: 0 },
  rollouts: { ...SCRIPTED, script: "rollouts", members: 3, clients: 1, snapshotEvery: 0 },
  billing: { ...SCRIPTED, script: "billing", members: 3, clients: 2 },
  disputes: { ...SCRIPTED, script: "disputes", members: 3, clients: 1 },
  operators: { ...SCRIPTED, script: "operators", members: 3, clients: 1, snapshotEvery: 0 },
  minority: {
    ...SCRIPTED,
    script: "minority",
    clients: 1,
    latencyMs: 2,
    snapshotEvery: 0,
  },
  mishaps: { ...SCRIPTED, script: "mishaps", members: 3 },
  strangers: { ...SCRIPTED, script: "strangers", members: 3, clients: 1 },
  space: { ...SCRIPTED, snapshotEvery: 0 },
  clients: {
    families: ["machine"],
    features: ["aborts"],
    faults: ["connection", "crash", "partition"],
    clients: 3,
    faultGapMs: 700,
  },
  moves: {
    families: ["machine", "keys", "locks"],
    faults: ["transfer", "transfer", "crash", "connection", "partition", "compact"],
    members: 3,
    clients: 3,
    isBusy: true,
  },
  backups: {
    backupEveryMs: 1500,
    faults: ["crash-in-backup", "crash-in-backup", "close", "partition", "pause", "date-jump"],
    faultsMs: 20_000,
    faultGapMs: 2500,
  },
  strays: { backupEveryMs: 300, faults: ["differ", "partition"], members: 3, snapshotEvery: 0 },
  restores: { disasters: ["restore", "restore"] },
  tokens: { disasters: ["restore"], families: ["locks"] },
  recoveries: { disasters: ["recover"], members: 5, faults: ["partition", "crash"] },
  quota: { families: ["keys", "maps", "locks"], quotaBytes: 300 },
  server: { etcdClients: 120, peerCalls: 60, calls: 16, faultsMs: 15_000 },
  runs: { ...SCRIPTED, script: "runs", members: 3, clients: 4, latencyMs: 5 },
  workers: { ...SCRIPTED, script: "workers", members: 3, clients: 4, latencyMs: 5 },
  blocks: { ...SCRIPTED, script: "blocks", members: 3, clients: 4, latencyMs: 5 },
  backlog: { ...SCRIPTED, script: "backlog", members: 3, clients: 4, latencyMs: 5 },
  history: { ...SCRIPTED, script: "history", members: 3, clients: 4, latencyMs: 5 },
  requests: { ...SCRIPTED, script: "requests", members: 3, clients: 0, snapshotEvery: 20 },
  waits: { ...SCRIPTED, script: "waits", members: 3, clients: 1, snapshotEvery: 40, latencyMs: 5 },
  careless: { ...SCRIPTED, script: "careless", members: 3, clients: 1 },
  malformed: {
    hasMalformed: true,
    families: ["machine", "keys"],
    features: [],
    faults: ["crash", "partition", "transfer", "members"],
    faultGapMs: 1000,
    members: 3,
    snapshotEvery: 8,
  },
  upgrades: { etcdClients: 30, families: ["machine"], faults: [], upgrade: "previous", clients: 2 },
};

/** Throws `PlanError` for a profile that names an unknown recipe or fault. */
export function drawLibraryPlan(seed: number, profile: Profile): LibraryPlan {
  if (profile.recipe === "space") return drawSpacePlan(seed, profile);
  const dice = new Dice(new Random(seed).fork("disks"));
  const isChosen = dice.chance(3) && Object.keys(profile).length === 0;
  if (profile.recipe !== "disks" && !isChosen) return drawOther(seed, profile);
  const members = typeof profile.nodes === "number" ? profile.nodes : dice.pick([1, 3, 3]);
  return {
    ...drawRest(seed, { recipe: "disks" }),
    members,
    packBytes: dice.spreadWhole(300, 4000),
    clients: dice.between(0, 1),
    // The current values of that recipe fit this cache, and their history doesn't.
    cacheBytes: members === 1 && dice.chance(40) ? 1000 : 0,
  };
}

function drawSpacePlan(seed: number, { nodes }: Profile): LibraryPlan {
  const dice = new Dice(new Random(seed).fork("space"));
  return {
    ...drawRest(seed, { recipe: "space" }),
    members: typeof nodes === "number" ? nodes : dice.pick([1, 3, 3, 3]),
    clients: dice.between(0, 1),
    latencyMs: dice.spreadWhole(1, 20),
    space: drawSpace(seed, dice),
  };
}

function drawOther(seed: number, profile: Profile): LibraryPlan {
  const { recipe, ...free } = profile;
  const load = new Dice(new Random(seed).fork("overload"));
  if (recipe === "overload" || (load.chance(2) && Object.keys(profile).length === 0)) {
    const rest = drawRest(seed, { recipe: "overload" });
    const plan = { ...rest, ...drawOverload(load) };
    const members = typeof free.nodes === "number" ? free.nodes : plan.members;
    return { ...plan, members, families: [], faults: [], upgrade: "none" };
  }
  const dice = new Dice(new Random(seed).fork("priorities"));
  const isChosen = recipe === "priorities";
  const plan = drawRest(seed, isChosen ? free : profile);
  if (!isChosen && !(dice.chance(10) && Object.keys(profile).length === 0)) return plan;
  const members = typeof free.nodes === "number" || plan.members > 1 ? plan.members : 3;
  // A hand-over takes 10 s of calm, so half of the plans have time for some between their faults.
  const isCheap = plan.faultsMs < 30_000 && !plan.isBusy && plan.differences === undefined;
  const stretch = isCheap && free.safetyMs === undefined ? dice.pick([1, 3]) : 1;
  return {
    ...plan,
    members,
    faultsMs: plan.faultsMs * stretch,
    faultGapMs: plan.faultGapMs * stretch,
    priorities: Array.from({ length: members }, () => dice.pick(PRIORITIES)),
  };
}

function drawRest(seed: number, profile: Profile): LibraryPlan {
  const dice = new Dice(new Random(seed).fork("library"));
  const { nodes, safetyMs, recipe } = profile;
  const chosen = faultsOf(profile);
  const isLong = dice.chance(2);
  const features = (Object.keys(FEATURES) as Feature[]).filter((one) => dice.chance(FEATURES[one]));
  const families = dice.some(FAMILIES, dice.pick([1, 1, 2, 2, 3, 5]));
  const faults = dice.chance(8) ? [] : dice.some(FAULTS, dice.between(1, 7));
  const members = dice.pick([1, 1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5]);
  const plan: LibraryPlan = {
    seed: String(seed),
    members,
    clients: dice.between(0, 3),
    faultsMs: safetyMs ?? 1000 * (isLong ? dice.between(40, 70) : dice.between(7, 14)),
    families,
    features,
    faults,
    faultGapMs: dice.spreadWhole(400, 3200),
    calls: dice.spreadWhole(16, 64) * (isLong ? 3 : 1),
    latencyMs: features.includes("stream") ? 50 : dice.spreadWhole(1, 50),
    snapshotEvery: dice.chance(50) ? dice.spreadWhole(8, 64) : 0,
    upgrade: dice.chance(20) ? dice.pick(["previous", "alone"] as const) : "none",
    isQuiet: dice.chance(10),
    isAimed: dice.chance(25),
    isBusy: recipe === undefined && new Dice(new Random(seed).fork("busy")).chance(15),
    ...(drawDifferences(new Dice(new Random(seed).fork("differences")), profile) ??
      (recipe === undefined
        ? drawOperations(new Dice(new Random(seed)))
        : RECIPES[oneOf(Object.keys(RECIPES), recipe, "recipe")])),
    ...(recipe === "server" && dice.chance(30) && { quotaBytes: dice.spreadWhole(300, 3000) }),
    ...drawSize(seed, dice, recipe),
    ...drawPacks(new Dice(new Random(seed).fork("packs"))),
    ...drawLogMemory(new Dice(new Random(seed).fork("log memory"))),
    ...(typeof nodes === "number" && { members: nodes }),
    ...(chosen !== undefined && withFaults(chosen, faults, dice)),
  };
  if (!hasDisasters(plan) || safetyMs !== undefined) return plan;
  // There are several eras, so each is shorter.
  return { ...plan, faultsMs: plan.faultsMs / 2, calls: Math.ceil(plan.calls / 2) };
}

export function hasDisasters({ disasters = [] }: LibraryPlan): boolean {
  return disasters.length > 0;
}

function drawSize(seed: number, dice: Dice, recipe: string | undefined): Partial<LibraryPlan> {
  if (recipe === "minority") return { members: membersFor(seed) };
  return recipe === "deploys" ? { members: dice.pick([1, 3]), clients: dice.between(0, 1) } : {};
}

function drawPacks(dice: Dice): Partial<LibraryPlan> {
  if (!dice.chance(40)) return {};
  const packBytes = dice.spreadWhole(100, 4000);
  return dice.chance(60) ? { packBytes, cacheBytes: dice.pick([0, 0, 200]) } : { packBytes };
}

function drawLogMemory(dice: Dice): Partial<LibraryPlan> {
  return dice.chance(15) ? { logMemoryBytes: dice.spreadWhole(1, 10_000) } : {};
}

/** From streams of their own, so that the other seeds keep their runs. */
function drawOperations(root: Dice): Partial<LibraryPlan> {
  const [disasters, quota] = [root.fork("disasters"), root.fork("quota")];
  const [crowd, server] = [root.fork("crowd"), root.fork("rpc")];
  const [schedules, backups] = [root.fork("schedules"), root.fork("backups")];
  return {
    ...(disasters.chance(25)
      ? { disasters: drawDisasters(DISASTERS, disasters) }
      : server.chance(25) && { etcdClients: server.spreadWhole(30, 120), peerCalls: 30 }),
    ...(quota.chance(8) && { quotaBytes: quota.spreadWhole(100, 2000) }),
    ...(schedules.chance(15) && { schedules: 1 }),
    ...(backups.chance(12) && { backupEveryMs: backups.spreadWhole(1000, 5000) }),
    ...(root.fork("atomic").chance(15) && { isNotAtomic: true }),
    ...(crowd.chance(20) && { crowd: crowd.spreadWhole(4, 48) }),
  };
}

/** Members differ, while they crash, lag behind by snapshots, are replaced and upgrade. */
function drawDifferences(
  dice: Dice,
  { recipe, faults: chosen, safetyMs }: Profile,
): Partial<LibraryPlan> | undefined {
  const isFree = recipe === undefined && chosen === undefined && safetyMs === undefined;
  if (!(dice.chance(8) && isFree) && recipe !== "differences") return undefined;
  const causes = dice.some(["differ", "flip", "edit", "zone"] as const, dice.pick([1, 1, 2, 4]));
  const others = [
    "crash",
    "close",
    "pause",
    "transfer",
    dice.pick(["members", "replace"]),
  ] as const;
  const faults = [...causes, "partition", ...dice.some(others, dice.between(2, 5))];
  return {
    members: dice.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5]),
    clients: dice.between(0, 1),
    features: ["aged"],
    isQuiet: false,
    isBusy: false,
    families: causes.includes("flip") ? ["machine", "keys"] : ["machine"],
    faults: faults as FaultName[],
    faultsMs: safetyMs ?? 1000 * dice.between(12, 24),
    faultGapMs: dice.spreadWhole(700, 2500),
    calls: dice.between(30, 60),
    differences: dice.between(1, 3),
    snapshotEvery: dice.spreadWhole(6, 60),
    ...(dice.chance(70) && { snapshotBytes: dice.spreadWhole(1000, 10_000) }),
    upgrade: dice.chance(30) ? dice.pick(["previous", "alone"] as const) : "none",
  };
}

function drawDisasters(kinds: readonly Disaster[], dice: Dice): readonly Disaster[] {
  const length = kinds.length === 0 ? 0 : dice.pick([1, 1, 1, 2, 2, 3]);
  return Array.from({ length }, () => dice.pick(kinds));
}

/** If only disasters are chosen, they come on top of the faults that were drawn. */
function withFaults(
  chosen: readonly string[],
  drawn: readonly FaultName[],
  dice: Dice,
): Partial<LibraryPlan> {
  const kinds = DISASTERS.filter((kind) => chosen.includes(kind));
  const faults = chosen.flatMap((name) => FAULTS.filter((one) => one === name));
  const isOnTop = kinds.length > 0 && faults.length === 0;
  return { faults: isOnTop ? drawn : faults, disasters: drawDisasters(kinds, dice) };
}

/** Describes a plan in readable lines. */
export function describeLibraryPlan(plan: LibraryPlan): readonly string[] {
  return Object.entries(plan).map(([field, value]) => {
    const text = Array.isArray(value) ? value.join(", ") || "none" : value;
    return `${field.padEnd(15)}${typeof text === "object" ? JSON.stringify(text) : text}`;
  });
}

function faultsOf({ faults }: Profile): readonly string[] | undefined {
  const known = [...FAULTS, ...DISASTERS];
  if (faults === "all") return known;
  if (faults === "none") return [];
  return faults?.map((name) => oneOf(known, name, "faults"));
}

function oneOf<T extends string>(known: readonly T[], name: string, field: string): T {
  const found = known.find((one) => one === name);
  if (found !== undefined) return found;
  throw new PlanError(field, `must be one of ${known.join(", ")}`, name);
}
