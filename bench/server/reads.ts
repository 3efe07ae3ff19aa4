/**
 * Goes through the paths that read values, with a store of four times the memory. Three members, a
 * client and the CLI have default options, and each is limited by `ulimit -d`. The run fails if a
 * process ends, or if the members go on reading for callers that have given up. Linux only.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { GrpcClient } from "@holdfast/server";
import { freeAddresses, Program, ProgramGroup } from "@holdfast/testkit";
import { anonymousBytes, readBytes } from "../harness/process-usage.ts";
import { handOver, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { keyAt, MEMORY_BYTES } from "./reads-data.ts";
import { grpcLoads, jsonLoads, watchDeletion } from "./reads-etcd.ts";

const NODE = ["sh", "-c", `ulimit -d ${MEMORY_BYTES / 1024} && exec "$@"`, "sh", process.execPath];
const PROCESS = fileURLToPath(new URL("./reads-process.js", import.meta.url));
const CLI = fileURLToPath(new URL("../../../bin/holdfast.js", import.meta.url));
const LIBRARY = ["pages", "gets", "lists", "transactions", "refusals", "watches", "timeouts"];
/** With `--only`, the steps that have none of its words are left out. */
const WORDS = (process.env["ONLY"] ?? "").split(",");
const SAMPLE_MS = 20;
/** What the members may read in a second without callers. Their scrubbers need a little. */
const IDLE_BYTES_MAX = 30e6;

const group = new ProgramGroup();
const rows: Row[] = [];
const addresses = await freeAddresses(6);
const [peers, apis] = [addresses.slice(0, 3).join(), addresses.slice(3)];

function ofEach(measure: (pid: number) => number): readonly number[] {
  const running = group.names.map((name) => group.get(name)).filter(({ hasExited }) => !hasExited);
  return running.map(({ pid }) => measure(pid) || 0);
}

async function step(name: string, work: () => Promise<unknown>): Promise<void> {
  if (name !== "fill" && !WORDS.some((word) => name.includes(word))) return;
  let peakMb = 0;
  const sample = (): void => {
    peakMb = Math.max(peakMb, ...ofEach((pid) => anonymousBytes(pid) / 1e6));
  };
  const sampling = setInterval(sample, SAMPLE_MS);
  const began = performance.now();
  const result = await whileAlive(work().catch(fail)).finally(() => clearInterval(sampling));
  sample();
  const seconds = (performance.now() - began) / 1000;
  const calls = typeof result === "string" ? `, ${result} calls` : "";
  console.log(`${name}: ${seconds.toFixed(1)} s, at most ${peakMb.toFixed(0)} MB${calls}`);
  rows.push({ step: name, seconds, peakMb });
  if (name.endsWith("timeouts")) await checkIdle().catch(fail);
}

/** The fill takes long, so the other steps still run. */
function fail(error: unknown): void {
  console.error("Failed:", error);
  process.exitCode = 1;
}

async function whileAlive<T>(work: Promise<T>): Promise<T> {
  const exits = group.names.map((name) => group.get(name).exited);
  await Promise.race([work, ...exits]).finally(() => group.checkAlive());
  return await work;
}

async function checkIdle(): Promise<void> {
  const total = (): number => ofEach(readBytes).reduce((sum, bytes) => sum + bytes);
  await sleep(200);
  const before = total();
  await sleep(1000);
  assert.ok(total() - before < IDLE_BYTES_MAX, "The members read on for calls that have ended");
}

async function load(name: string, what: string): Promise<unknown> {
  const { child } = group.get(name);
  child.send(what);
  return (await whileAlive(once(child, "message")))[0].result;
}

async function start(name: string, ...args: string[]): Promise<void> {
  const { child } = group.start(name, [...NODE, PROCESS, peers, ...args], { hasChannel: true });
  await whileAlive(once(child, "message"));
  await load(name, "ready");
}

async function cli(code: number, ...args: string[]): Promise<string> {
  const program = new Program([...NODE, CLI, ...args, "--members", peers]);
  assert.equal((await program.exited).code, code, program.stderr);
  return program.output;
}

async function listByCli(): Promise<void> {
  const get = ["get", "--prefix", "k/", "--timeout-ms=120000"];
  assert.match(await cli(1, ...get), /page by page/);
  const page = JSON.parse(await cli(0, ...get, "--json", "--limit=100", `--after=${keyAt(99)}`));
  assert.deepEqual([page.length, page[0].key], [100, keyAt(100)]);
}

await inScratchDirectory(async (dir) => {
  const startMember = (id: string) => start(id, id, join(dir, id), apis[Number(id) - 1] ?? "");
  const url = `http://${apis[0]}`;
  try {
    await Promise.all([...["1", "2", "3"].map(startMember), start("client")]);
    await group.stop("3");
    await step("fill", () => load("1", "fill"));
    for (const name of LIBRARY) await step(`member: ${name}`, () => load("1", name));
    for (const name of LIBRARY) await step(`client: ${name}`, () => load("client", name));
    await step("client: connections", () => load("client", "connections"));
    await step("member: stuck watches", () => load("1", "stuck watches"));
    const grpc = new GrpcClient(url);
    for (const [name, work] of Object.entries(grpcLoads(grpc))) await step(`gRPC: ${name}`, work);
    await group.stop("2");
    await step("replay", () => startMember("2"));
    if (!group.names.includes("2")) await startMember("2");
    for (const [name, work] of Object.entries(jsonLoads(url))) await step(`JSON: ${name}`, work);
    await step("CLI: get", listByCli);
    await step(
      "CLI: backup",
      async () => void (await cli(0, "snapshot", "save", join(dir, "backup.snap"))),
    );
    await step("transfer", () => startMember("3"));
    await step("watch of a deletion", () => watchDeletion(grpc));
    grpc.close();
  } finally {
    await group.killAll();
  }
});
handOver(rows);
