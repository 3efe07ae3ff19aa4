/**
 * What the live page costs while a browser has it open: the speed of a loaded cluster with and
 * without a reader of `/live`, in turns, and the memory of the page server over time.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { eventually } from "@holdfast/testkit";
import { freeAddresses } from "../harness/free-address.ts";
import { grouped, handOver, machineLine, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median, quantile } from "../harness/statistics.ts";

const MAIN = fileURLToPath(import.meta.resolve("@holdfast/cli/main"));
const IDS = [1, 2, 3];
const CLIENTS = 32;
const WARM_UP_MS = 5000;
const ROUNDS = 45;
const ROUND_MS = 1000;

interface Speed {
  readonly perSecond: number;
  readonly halfMs: number;
  readonly mostMs: number;
}

interface Round {
  readonly closed: Speed;
  readonly open: Speed;
  /** Memory of the page server after it, in MB. */
  readonly memoryMb: number;
}

/** Clients that write one key after the other to the same server. */
async function load(url: string, ms: number): Promise<Speed> {
  const times: number[] = [];
  const until = performance.now() + ms;
  const body = JSON.stringify({ key: btoa("key"), value: btoa("x".repeat(100)) });
  const write = async (): Promise<void> => {
    for (let now = performance.now(); now < until; now = performance.now()) {
      const response = await fetch(`${url}/v3/kv/put`, { method: "POST", body });
      await response.arrayBuffer();
      if (!response.ok) throw new Error(`A write failed with status ${response.status}`);
      times.push(performance.now() - now);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, write));
  const perSecond = (times.length * 1000) / ms;
  return { perSecond, halfMs: median(times), mostMs: quantile(times, 0.99) };
}

/** Reads `/live` like a browser while `work` runs. */
async function whileOpen<T>(page: string, work: () => Promise<T>): Promise<T> {
  const closing = new AbortController();
  const { body } = await fetch(`${page}/live`, { signal: closing.signal });
  const reading = (async () => {
    for await (const _chunk of body ?? []);
  })().catch(() => {});
  try {
    return await work();
  } finally {
    closing.abort();
    await reading;
  }
}

async function measure(leader: string, page: string, pid: number): Promise<readonly Round[]> {
  await whileOpen(page, () => load(leader, WARM_UP_MS));
  const rounds: Round[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const closed = (): Promise<Speed> => load(leader, ROUND_MS);
    const open = (): Promise<Speed> => whileOpen(page, closed);
    // The order changes, so that neither always follows the other.
    const first = await (round % 2 === 0 ? closed : open)();
    const second = await (round % 2 === 0 ? open : closed)();
    const speeds =
      round % 2 === 0 ? { closed: first, open: second } : { open: first, closed: second };
    const memoryKb = Number(
      execFileSync("ps", ["-o", "rss=", "-p", String(pid)], { encoding: "utf8" }),
    );
    rounds.push({ ...speeds, memoryMb: memoryKb / 1024 });
  }
  return rounds;
}

/** Waits for a leader, and returns its address. */
async function leaderAmong(urls: readonly string[]): Promise<string> {
  let leader = "";
  await eventually("there is a leader", async () => {
    for (const url of urls) {
      const response = await fetch(`${url}/status`).catch(() => undefined);
      const status = (await response?.json()) as { role: string; trouble?: string } | undefined;
      if (status?.role === "leader" && status.trouble === undefined) leader = url;
    }
    return leader !== "";
  });
  return leader;
}

async function run(dir: string): Promise<readonly Round[]> {
  const addresses = await freeAddresses(2 * IDS.length + 1);
  const [listen = "", ...others] = addresses;
  const clients = others.slice(0, IDS.length);
  const peers = IDS.map((id) => `${id}=${others[IDS.length + id - 1]}`).join(",");
  const programs: ChildProcess[] = [];
  const start = (...args: string[]): ChildProcess => {
    const program = spawn(process.execPath, [MAIN, ...args], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    programs.push(program);
    return program;
  };
  try {
    for (const id of IDS) {
      const flags = [`--id=${id}`, `--dir=${join(dir, `${id}`)}`, `--peers=${peers}`];
      start("serve", ...flags, `--client=${clients[id - 1]}`);
    }
    const page = start("page", `--endpoints=${clients.join(",")}`, `--listen=${listen}`);
    const leader = await leaderAmong(clients.map((address) => `http://${address}`));
    await eventually("the page is served", async () => {
      const response = await fetch(`http://${listen}`).catch(() => undefined);
      return response?.ok === true;
    });
    return await measure(leader, `http://${listen}`, page.pid ?? 0);
  } finally {
    await Promise.all(
      programs.map(async (program) => {
        const ended = program.exitCode === null && once(program, "exit");
        program.kill();
        await ended;
      }),
    );
  }
}

console.log(`page: ${CLIENTS} clients, three servers, ${ROUNDS} rounds; ${machineLine()}`);
const rounds = await inScratchDirectory(run);
const rows: Row[] = (["perSecond", "halfMs", "mostMs"] as const).map((name) => {
  const ratios = rounds.map(({ open, closed }) => open[name] / closed[name]);
  return {
    name,
    closed: median(rounds.map(({ closed }) => closed[name])),
    open: median(rounds.map(({ open }) => open[name])),
    ratio: median(ratios),
    low: quantile(ratios, 0.25),
    high: quantile(ratios, 0.75),
  };
});
const TITLES = {
  perSecond: "writes per second",
  halfMs: "half within, ms",
  mostMs: "99 % within, ms",
};
printTable(
  ["", "page closed", "page open", "ratio", "quartiles"],
  rows.map(({ name, closed, open, ratio, low, high }) => [
    TITLES[name as keyof typeof TITLES],
    name === "perSecond" ? grouped(Number(closed)) : Number(closed).toFixed(2),
    name === "perSecond" ? grouped(Number(open)) : Number(open).toFixed(2),
    Number(ratio).toFixed(3),
    `${Number(low).toFixed(2)}-${Number(high).toFixed(2)}`,
  ]),
);
const memory = rounds.map(({ memoryMb }) => memoryMb);
const third = Math.ceil(ROUNDS / 3);
const [early, late] = [median(memory.slice(0, third)), median(memory.slice(-third))];
console.log(`memory of the page server: ${grouped(early)} MB early, ${grouped(late)} MB late`);
handOver([...rows, { name: "memoryMb", early, late }]);
