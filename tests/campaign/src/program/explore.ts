/** `npm run explore`: checks every state that the protocol can reach within small limits. */

import {
  type Command,
  EXIT_FAILED,
  type Flag,
  printError,
  printLine,
  runCommand,
  type Settings,
  UsageError,
  wholeNumber,
} from "@holdfast/cli";
import {
  explore as exploreWorlds,
  type Report,
  replay,
  type Scope,
  SMALLEST,
} from "@holdfast/explorer";
import { exploreCoarse } from "./explore-coarse.ts";

const WORLDS = 100_000;

type Numbered = "voters" | "termMax" | "entriesMax" | "messagesMax" | "writesMax" | "crashesMax";

/** Flags for numbers: name, field of the scope, minimum, maximum, help. */
const NUMBERS: readonly (readonly [string, Numbered, number, number, string])[] = [
  ["voters", "voters", 1, 5, "Servers"],
  ["terms", "termMax", 1, 7, "Highest term"],
  ["entries", "entriesMax", 0, 4, "Longest log, in entries"],
  ["messages", "messagesMax", 0, 8, "Messages in flight"],
  ["writes", "writesMax", 0, 4, "Pending writes per server; with 0, each write is durable at once"],
  ["crashes", "crashesMax", 0, 15, "Crashes in one run"],
];

type Switched = "duplicates" | "heartbeats" | "timeouts" | "preVote" | "checkQuorum" | "noop";

const SWITCHES: readonly (readonly [string, Switched, string])[] = [
  ["duplicates", "duplicates", "Messages may arrive twice"],
  ["heartbeats", "heartbeats", "Leaders send heartbeats at any time"],
  ["timeouts", "timeouts", "Leaders stop waiting for responses at any time"],
  ["pre-vote", "preVote", "Ask for votes before raising the term"],
  ["check-quorum", "checkQuorum", "Leaders without a majority step down"],
  ["noop", "noop", "New leaders append an empty entry"],
];

const DELAYS = ["all", "requests", "none"] as const;

const FLAGS: readonly Flag[] = [
  ...NUMBERS.map(([name, field, , , help]) => ({
    name,
    value: "N",
    help: `${help} (default ${SMALLEST[field]})`,
  })),
  {
    name: "delays",
    value: DELAYS.join("|"),
    help: `Which messages may be delayed (default ${SMALLEST.delays})`,
  },
  ...SWITCHES.map(([name, , help]) => ({ name, help })),
  { name: "worlds", value: "N", help: `Maximum number of distinct states (default ${WORLDS})` },
  { name: "coarse", help: "Search coarse moves instead; see --coarse --help" },
];

export const explore: Command = {
  call: "npm run explore --",
  summary: "Check every state that the protocol can reach within small limits",
  flags: FLAGS,
  examples: [
    "npm run explore",
    "npm run explore -- --voters 3 --terms 1 --writes 1 --crashes 1",
    "npm run explore -- --voters 3 --delays none --worlds 1000000",
  ],
  runForeign(argv) {
    const others = argv.filter((word) => word !== "--coarse");
    return others.length < argv.length ? runCommand(exploreCoarse, others) : undefined;
  },
  async run(settings) {
    const scope = readScope(settings);
    const worldsMax = wholeNumber(settings, "worlds", { fallback: WORLDS, min: 1, max: 1e8 });
    const startedAt = performance.now();
    const report = exploreWorlds({
      scope,
      worldsMax,
      onDepth: (depth, distinct, frontier) =>
        printError(`depth ${depth}: ${distinct} states, ${frontier} to check next`),
    });
    printLine(text(report, (performance.now() - startedAt) / 1000));
    if (report.finding === undefined) return 0;
    for (const line of replay({ scope, moves: report.finding.moves }).story) printLine(line);
    return EXIT_FAILED;
  },
};

function text({ distinct, reached, depth, isExhausted, finding }: Report, seconds: number): string {
  const rate = Math.round(reached / Math.max(seconds, 0.001));
  const end = isExhausted ? "no more to check" : "there are more";
  return [
    `states    ${distinct}, at most ${depth} moves from the start${finding === undefined ? `; ${end}` : ""}`,
    `moves     ${reached} checked in ${seconds.toFixed(1)} s, ${rate}/s`,
    finding === undefined
      ? "violated  nothing"
      : `violated  ${finding.violation.invariant}: ${finding.violation.detail}`,
  ].join("\n");
}

function readScope(settings: Settings): Scope {
  const scope: { -readonly [field in keyof Scope]: Scope[field] } = { ...SMALLEST };
  for (const [name, field, min, max] of NUMBERS) {
    scope[field] = wholeNumber(settings, name, { fallback: SMALLEST[field], min, max });
  }
  for (const [name, field] of SWITCHES) scope[field] = settings.has(name);
  const wanted = settings.get("delays") ?? SMALLEST.delays;
  const delays = DELAYS.find((one) => one === wanted);
  if (delays === undefined) {
    throw new UsageError(`--delays must be one of ${DELAYS.join(", ")}, got ${wanted}`);
  }
  return { ...scope, delays };
}
