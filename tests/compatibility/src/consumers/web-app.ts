/** The checks for any web application that counts each `POST /visits` in its cluster. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { eventually, freeAddresses, freePorts, type Program } from "@holdfast/testkit";
import { ENV, edit, npm } from "./project.ts";
import type { Scene } from "./scene.ts";

export interface WebApp {
  /** Node's arguments for the built server, which listens on `PORT`. */
  readonly start: readonly string[];
  /** Node's arguments for the development server. */
  readonly develop: (port: string) => readonly string[];
  /** The file that calls `share`. */
  readonly clusterFile: string;
  /** The file that reads the body of a request, and then answers with `{ total: await ... }`. */
  readonly routeFile: string;
}

interface Answer {
  readonly total: number;
  readonly isEdited?: boolean;
}

const POST = { method: "POST", headers: { "content-type": "application/json" } };
const BODY = '{ "guests": 1 }';

/** Takes one data directory through builds, edits and stops. Every visit must be counted once. */
export async function checkLifeCycle(scene: Scene, app: WebApp): Promise<void> {
  const { processes, dir: cwd } = scene;
  const [port = 0] = await freePorts(1);
  const options = { cwd, env: { ...ENV, PORT: `${port}` } };
  let total = 0;
  await scene.check("it builds, and opens no member", async () => {
    await npm(scene, "run", "build");
    assert.ok(!existsSync(join(cwd, "data")), "The build has opened a member");
  });
  await scene.check("it keeps its data through an edit in development mode", async () => {
    // A development server has child processes, so it gets a group, as it would in a terminal.
    const command = [process.execPath, ...app.develop(`${port}`)];
    const dev = processes.start("dev", command, { ...options, detached: true });
    scene.after(() => signalGroup(dev, "SIGKILL"));
    total = await editWhileRunning(scene, app, port);
    signalGroup(dev, "SIGINT");
    await processes.stop("dev", "SIGINT");
    await untilClosed(port);
  });
  await scene.check("a request that is running at SIGTERM still writes", async () => {
    processes.start("server", [process.execPath, ...app.start], options);
    assert.equal((await visit(scene, port)).total, ++total);
    assert.equal((await stopDuringRequest(scene, port)).total, ++total);
  });
  await scene.check("it has every write after another build", async () => {
    await npm(scene, "run", "build");
    processes.restart("server");
    assert.deepEqual(await visit(scene, port), { isEdited: true, total: ++total });
    await processes.stop("server", "SIGTERM");
  });
}

/** Starts `member-1` to `member-3`, and resolves with their HTTP ports. */
export async function startThree(
  { processes, dir: cwd }: Scene,
  args: readonly string[],
): Promise<readonly number[]> {
  const HOLDFAST_MEMBERS = (await freeAddresses(3)).join();
  const ports = await freePorts(3);
  for (const [at, port] of ports.entries()) {
    const place = { HOLDFAST_MEMBERS, HOLDFAST_ID: `${at + 1}`, HOLDFAST_DIR: `data-${at + 1}` };
    const env = { ...ENV, ...place, PORT: `${port}` };
    processes.start(`member-${at + 1}`, [process.execPath, ...args], { cwd, env });
  }
  return ports;
}

export function checkFailover(scene: Scene, ports: readonly number[]): Promise<void> {
  const { processes } = scene;
  const [first = 0, second = 0, third = 0] = ports;
  return scene.check("three processes count together, through SIGTERM and kill -9", async () => {
    // The others have had no request yet, so this passes only if they open at their start.
    const answers = [await visit(scene, first)];
    await processes.stop("member-1", "SIGTERM");
    answers.push(await visit(scene, second));
    processes.restart("member-1");
    answers.push(await visit(scene, first));
    await processes.stop("member-2");
    answers.push(await visit(scene, third));
    // A request that has failed may have counted.
    const isRising = answers.every(({ total }, at) => total > (answers[at - 1]?.total ?? 0));
    assert.ok(isRising, `The answers are ${JSON.stringify(answers)}`);
  });
}

/** Resolves with the last total. */
async function editWhileRunning(scene: Scene, app: WebApp, port: number): Promise<number> {
  let last = await visit(scene, port);
  edit(scene, app.clusterFile, "\nexport ", "\nexport const isEdited = true;\nexport ");
  // The spread gets the new field past the return type of the route.
  edit(scene, app.routeFile, "{ total: await", "{ ...{ isEdited: true }, total: await");
  const hasEdit = async (): Promise<boolean> => {
    const { total } = last;
    last = await visit(scene, port);
    // A request that a restart has cut off may have counted.
    assert.ok(last.total > total, `The total has gone from ${total} to ${last.total}`);
    return last.isEdited === true;
  };
  await scene.processes.until("the answer has the edit", hasEdit, 200);
  return last.total;
}

/** Holds the body of a request back until the server has stopped listening. */
async function stopDuringRequest({ processes }: Scene, port: number): Promise<Answer> {
  const headers = { ...POST.headers, expect: "100-continue", connection: "close" };
  const running = request(`http://127.0.0.1:${port}/visits`, { ...POST, headers });
  await once(running, "continue");
  const [answer] = await Promise.all([
    once(running, "response").then(([response]) => json(response)),
    processes.stop("server", "SIGTERM"),
    untilClosed(port).then(() => running.end(BODY)),
  ]);
  return answer as Answer;
}

function signalGroup({ child }: Program, signal: NodeJS.Signals): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, signal);
  } catch {
    // All processes of the group have ended.
  }
}

function untilClosed(port: number): Promise<void> {
  return eventually("the port is closed", async () => {
    const socket = connect(port, "127.0.0.1");
    const connected = await once(socket, "connect").catch(() => undefined);
    socket.destroy();
    return connected === undefined;
  });
}

/** Tries until a visit is counted. */
async function visit({ processes }: Scene, port: number): Promise<Answer> {
  let answer: Answer = { total: 0 };
  const isCounted = async (): Promise<boolean> => {
    const url = `http://127.0.0.1:${port}/visits`;
    const response = await fetch(url, { ...POST, body: BODY }).catch(() => undefined);
    if (response?.ok === true) answer = (await response.json()) as Answer;
    return answer.total > 0;
  };
  await processes.until("a visit is counted", isCounted, 200);
  return answer;
}
