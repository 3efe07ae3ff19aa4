/**
 * Compares the default codec of typed state machines with JSON: for commands, and for snapshots of
 * a large state, which must not block the event loop.
 */

import { createReadStream } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ApplicationMachine, decodeValue, encodeCall, encodeValue } from "@holdfast/library";
import { freeAddresses } from "@holdfast/testkit";
import type { Machine } from "holdfast";
import { openNode } from "holdfast/replica";
import { grouped, handOver, printTable, type Row } from "../harness/report.ts";
import { userOf } from "../harness/sample-user.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const ROUNDS = 15;
const ROUND_MS = 30;
const COMMAND_TARGET = "2";
const LARGE_TARGET = "3 for both";
/** About 100 MB as JSON. */
const USERS = 750_000;
const SNAPSHOTS = 3;
/** The size in which a replica reads snapshots. */
const CHUNK_BYTES = 256 << 10;

const JSON_CODEC = {
  encode: (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value)),
  decode: (bytes: Uint8Array): unknown => JSON.parse(new TextDecoder().decode(bytes)),
};
const COMMAND = { root: "command", refusal: "can't be sent", remedy: "send plain data" };

const COMMANDS: readonly (readonly [string, string, unknown])[] = [
  [
    "command of 100 bytes",
    COMMAND_TARGET,
    {
      kind: "pay",
      from: "ann",
      to: "bob",
      cents: 1250,
      at: Date.UTC(2024, 1),
      note: "rent for February",
    },
  ],
  [
    "object of 10,000 users",
    LARGE_TARGET,
    Object.fromEntries(Array.from({ length: 10_000 }, (_, nth) => [`user ${nth}`, userOf(nth)])),
  ],
];

interface Work {
  readonly what: string;
  readonly target: string;
  readonly json: () => unknown;
  readonly byDefault: () => unknown;
}

function worksOf(name: string, target: string, command: unknown): readonly Work[] {
  const [jsonBytes, defaultBytes] = [JSON_CODEC.encode(command), encodeValue(command, COMMAND)];
  return [
    {
      what: `${name}: encode`,
      target,
      json: () => JSON_CODEC.encode(command),
      byDefault: () => encodeValue(command, COMMAND),
    },
    {
      what: `${name}: decode`,
      target,
      json: () => JSON_CODEC.decode(jsonBytes),
      byDefault: () => decodeValue(defaultBytes),
    },
  ];
}

/** Measures processor time. Both codecs take turns, so that disturbances affect them equally. */
function compare({ what, target, json, byDefault }: Work): Row {
  const took = { json: [] as number[], byDefault: [] as number[] };
  for (let round = 0; round < ROUNDS; round++) {
    took.json.push(nsPerCall(json));
    took.byDefault.push(nsPerCall(byDefault));
  }
  const ratio = took.byDefault.map((ns, round) => ns / (took.json[round] ?? Number.NaN));
  const [jsonNs, defaultNs] = [median(took.json), median(took.byDefault)];
  return { what, jsonNs, defaultNs, ratio: median(ratio), target };
}

function nsPerCall(work: () => unknown): number {
  const until = performance.now() + ROUND_MS;
  const before = process.cpuUsage();
  let calls = 0;
  do {
    work();
    calls++;
  } while (performance.now() < until);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / calls;
}

interface Directory {
  readonly users: object[];
  version: number;
}

type DirectoryMachine = Machine<Directory, Record<"touch", (state: Directory) => void>, object>;

const directory: DirectoryMachine = {
  state: () => ({ users: Array.from({ length: USERS }, (_, nth) => userOf(nth)), version: 0 }),
  commands: {
    touch(state) {
      state.version++;
    },
  },
};

const jsonDirectory: DirectoryMachine = {
  ...directory,
  snapshot: (state) => [JSON_CODEC.encode(state)],
  restore: async (chunks) => {
    const decoder = new TextDecoder();
    let json = "";
    for await (const chunk of chunks) json += decoder.decode(chunk, { stream: true });
    return JSON.parse(json + decoder.decode()) as Directory;
  },
};

/** Duration of an operation, and the longest time that it blocked the event loop. */
type Timing = { readonly tookMs: number; readonly blockMs: number };

async function watch(work: () => Promise<unknown>): Promise<Timing> {
  const startedAt = performance.now();
  let last = startedAt;
  let blockMs = 0;
  let isOver = false;
  const look = (): void => {
    const now = performance.now();
    blockMs = Math.max(blockMs, now - last);
    last = now;
    if (!isOver) setImmediate(look);
  };
  setImmediate(look);
  await work();
  isOver = true;
  look();
  return { tookMs: last - startedAt, blockMs };
}

interface Side {
  readonly what: string;
  readonly machine: DirectoryMachine;
}

const SIDES: readonly Side[] = [
  { what: "JSON", machine: jsonDirectory },
  { what: "default codec", machine: directory },
];

/** Takes snapshots on a node that is opened with `openNode`. */
async function measureSnapshots({ what, machine }: Side, dir: string): Promise<Row> {
  const [listen = ""] = await freeAddresses(1);
  const home = join(dir, what);
  const application = new ApplicationMachine(machine);
  const node = await openNode({
    id: 1,
    dir: home,
    listen,
    peers: { 1: listen },
    machine: {
      apply: (bytes, at) => application.apply(bytes, at),
      snapshot: (resume) => application.snapshot(resume),
      restore: (chunks, at) => application.restore(chunks, at, 1),
    },
  });
  const touch = encodeCall({ name: "touch", input: undefined, date: 0, version: 1 });
  const timings: Timing[] = [];
  for (let nth = 1; nth <= SNAPSHOTS; nth++) {
    await node.propose(touch, { timeoutMs: 60_000 });
    timings.push(await watch(() => node.snapshot()));
  }
  const { snapshotBytes } = node.status();
  await node.close();
  return { what: `snapshot, ${what}`, bytes: snapshotBytes, ...middleOf(timings) };
}

/** Restores snapshots from a file, like a follower that has received one. */
async function measureRestores({ what, machine }: Side, dir: string): Promise<Row> {
  const file = join(dir, `${what}.snapshot`);
  await writeFile(
    file,
    new ApplicationMachine(machine).snapshot(() => {}),
  );
  const target = new ApplicationMachine({ ...machine, state: () => ({ users: [], version: 0 }) });
  const timings: Timing[] = [];
  for (let nth = 1; nth <= SNAPSHOTS; nth++) {
    const chunks = createReadStream(file, { highWaterMark: CHUNK_BYTES });
    timings.push(
      await watch(async () => target.restore(chunks, { index: nth, term: 1, time: 0 }, 1)),
    );
  }
  const { size } = await stat(file);
  return { what: `restore, ${what}`, bytes: size, ...middleOf(timings) };
}

function middleOf(timings: readonly Timing[]): Timing {
  return {
    tookMs: median(timings.map(({ tookMs }) => tookMs)),
    blockMs: median(timings.map(({ blockMs }) => blockMs)),
  };
}

const commands = COMMANDS.flatMap((one) => worksOf(...one)).map(compare);
printTable(
  ["", "JSON ns", "default codec ns", "ratio", "target"],
  commands.map(({ what, jsonNs, defaultNs, ratio, target }) => [
    String(what),
    grouped(Number(jsonNs)),
    grouped(Number(defaultNs)),
    Number(ratio).toFixed(2),
    String(target),
  ]),
);
console.log(`\nState of ${grouped(USERS)} users; longest block: of the event loop`);
const states = await inScratchDirectory(async (dir) => {
  const rows: Row[] = [];
  for (const side of SIDES) rows.push(await measureSnapshots(side, dir));
  for (const side of SIDES) rows.push(await measureRestores(side, dir));
  return rows;
});
printTable(
  ["", "bytes", "ms", "longest block ms"],
  states.map(({ what, bytes, tookMs, blockMs }) => [
    String(what),
    grouped(Number(bytes)),
    grouped(Number(tookMs)),
    grouped(Number(blockMs)),
  ]),
);
handOver([...commands, ...states]);
