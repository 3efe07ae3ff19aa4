/** The examples for Next.js and NestJS, installed with the packed package as a user would. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { freeAddresses, freePorts } from "@holdfast/testkit";
import { WORKING_TREE } from "../checkout.ts";
import { packedProduct } from "./install.ts";
import type { Scene } from "./scene.ts";

type Env = Readonly<Record<string, string>>;

const ENV = { ...process.env, NEXT_TELEMETRY_DISABLED: "1" };
const NEXT = [process.execPath, "node_modules/next/dist/bin/next"];
const LOOPBACK = ["--hostname", "127.0.0.1"];

export async function runNextjs(scene: Scene): Promise<void> {
  await scene.check("it installs and builds, and opens no member", () => build(scene, "nextjs"));
  const start = [...NEXT, "start", ...LOOPBACK];
  await scene.check("three servers count together, through SIGTERM and kill -9", () =>
    countTogether(scene, start, { NEXT_MANUAL_SIG_HANDLE: "true" }),
  );
  await scene.check("next dev outlives a failed open, and keeps its member after an edit", () =>
    develop(scene),
  );
}

export async function runNestjs(scene: Scene): Promise<void> {
  await scene.check("it installs and builds, and opens no member", () => build(scene, "nestjs"));
  const reports: string[] = [];
  let failures = 0;
  const receiver = createServer(async (request, response) => {
    const body = await text(request).catch(() => "");
    if (++failures > 3) reports.push(body);
    response.writeHead(failures > 3 ? 200 : 500).end();
  }).listen(0, "127.0.0.1");
  scene.after(() => receiver.close());
  await once(receiver, "listening");
  const REPORT_URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  let total = 0;
  await scene.check("three processes count together, through SIGTERM and kill -9", async () => {
    total = await countTogether(scene, [process.execPath, "dist/main.js"], { REPORT_URL });
  });
  await scene.check("a leader reports the total, although its first reports have failed", () =>
    scene.processes.until("the total is reported", () => reports.includes(`${total}`)),
  );
}

async function build(scene: Scene, example: string): Promise<void> {
  const run = async (program: string, ...args: readonly string[]): Promise<string> => {
    const { isOk, stdout, output } = await scene.run(program, args, { env: ENV });
    assert.ok(isOk, output);
    return stdout;
  };
  const tarball = await packedProduct(scene);
  cpSync(join(WORKING_TREE, "examples", example), scene.dir, { recursive: true });
  await run("npm", "install", "--include=dev", "--no-audit", "--no-fund", tarball);
  await run("npm", "run", "build");
  assert.ok(!existsSync(join(scene.dir, "data")), "The build has opened a member");
}

/** Leaves two of three members running, and resolves with their total. */
async function countTogether(scene: Scene, command: readonly string[], own: Env): Promise<number> {
  const { processes, dir: cwd } = scene;
  const HOLDFAST_MEMBERS = (await freeAddresses(3)).join();
  const [first = 0, second = 0, third = 0] = await freePorts(3);
  for (const [at, port] of [first, second, third].entries()) {
    const place = { HOLDFAST_MEMBERS, HOLDFAST_ID: `${at + 1}`, HOLDFAST_DIR: `data-${at + 1}` };
    const env = { ...ENV, ...own, ...place, PORT: `${port}` };
    processes.start(`member-${at + 1}`, command, { cwd, env });
  }
  // The others have had no request yet, so this passes only if they open at their start.
  const totals = [await visit(scene, first)];
  await processes.stop("member-1", "SIGTERM");
  totals.push(await visit(scene, second));
  processes.restart("member-1");
  totals.push(await visit(scene, first));
  await processes.stop("member-2");
  totals.push(await visit(scene, third));
  // A request that has failed may have counted.
  const isRising = totals.every((total, at) => total > (totals[at - 1] ?? 0));
  assert.ok(isRising, `The totals are ${totals.join(", ")}`);
  return Math.max(...totals);
}

async function develop(scene: Scene): Promise<void> {
  const { processes, dir: cwd } = scene;
  await Promise.all(processes.names.map((name) => processes.stop(name)));
  const [port = 0] = await freePorts(1);
  // A file in the place of the data directory makes `open` fail.
  writeFileSync(join(cwd, "data"), "");
  const env = { ...ENV, PORT: `${port}` };
  processes.start("dev", [...NEXT, "dev", ...LOOPBACK], { cwd, env });
  try {
    await processes.until("a request fails", async () => (await post(port))?.status === 500, 200);
    rmSync(join(cwd, "data"));
    const before = await visit(scene, port);

    const edit = (file: string, from: string, to: string): void => {
      const path = join(cwd, "src", file);
      writeFileSync(path, readFileSync(path, "utf8").replace(from, to));
    };
    edit("lib/cluster.ts", "// The next call", "// A later call");
    edit("app/page.tsx", "Visits:", "Guests:");
    const hasEdit = async (): Promise<boolean> => {
      const page = await fetch(`http://127.0.0.1:${port}`);
      return (await page.text()).includes(`Guests: ${before}`);
    };
    await processes.until("the page has the edit and the total", hasEdit, 200);
    assert.equal(await visit(scene, port), before + 1);
  } finally {
    // Its server is a child process, which `kill -9` would leave behind.
    await processes.stop("dev", "SIGTERM");
  }
}

/** Tries until a visit is counted, and resolves with the total. */
async function visit({ processes }: Scene, port: number): Promise<number> {
  let total = 0;
  const isCounted = async (): Promise<boolean> => {
    const response = await post(port);
    if (response?.ok === true) ({ total } = (await response.json()) as { total: number });
    return total > 0;
  };
  await processes.until("a visit is counted", isCounted, 200);
  return total;
}

function post(port: number): Promise<Response | undefined> {
  return fetch(`http://127.0.0.1:${port}/visits`, { method: "POST" }).catch(() => undefined);
}
