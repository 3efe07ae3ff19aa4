/**
 * The thread that renews the leases of this process while its event loop is blocked (locks-19). All
 * handles share it. It only watches their heartbeats, and loads a client when one of them stops, so
 * a process that never blocks doesn't pay for that client.
 */

import type { Worker } from "node:worker_threads";
import { BLOCKED_MS, CHECK_MS, type LeaseThread, type Observe } from "@holdfast/library";
import { messageOf } from "@holdfast/replica";
import type { Access } from "../settings/access.ts";
import { performance } from "../system/performance.ts";
import { startThread } from "../system/text-thread.ts";
import { renewerCode } from "./renewer-code.ts";

/** How another client finds the cluster of a handle. It is plain data. */
export interface WayToCluster {
  readonly members: readonly string[];
  readonly access: Access;
  /** Set if the handle follows the host of a directory. */
  readonly directory?: {
    readonly path: string;
    readonly clusterId: number;
    /** Those that the directory has told. */
    readonly secrets: readonly string[] | undefined;
  };
  /** The worker's note, if it keeps one (locks-18). */
  readonly notePath?: string | undefined;
}

/** The way is looked up at most this often, as a lock should cost next to nothing here. */
const WAY_MS = 1000;

/** The code of the client is compiled only when it is needed. A flag may forbid `eval`. */
const PROGRAM = `
const { parentPort, workerData: code } = require("node:worker_threads");
const { performance } = require("node:perf_hooks");
const handles = new Map();
let loaded;
parentPort.on("message", ({ id, way, buffer }) => {
  const handle = handles.get(id) ?? { buffers: [] };
  handles.set(id, handle);
  if (buffer) handle.buffers.push(buffer);
  else if (way) handle.way = way;
  else {
    handles.delete(id);
    handle.renewer?.then((renewer) => renewer.close());
  }
});
function look(handle) {
  if (handle.renewer || handle.buffers.length === 0) return;
  handle.cells ??= new BigInt64Array(handle.buffers[0]);
  const heartbeat = Number(Atomics.load(handle.cells, 0));
  const at = performance.now();
  if (heartbeat !== handle.seen?.heartbeat) handle.seen = { heartbeat, at };
  if (heartbeat === 0 || at - handle.seen.at < ${BLOCKED_MS}) return;
  const source = "(async (require, load) => {" + code + "\\n})";
  loaded ??= require("node:vm").runInThisContext(source)(require, (url) => import(url));
  handle.renewer = loaded.then(({ startRenewer }) => startRenewer(handle, handle.seen));
}
setInterval(() => handles.forEach(look), ${CHECK_MS});
`;

/** The handles that use the thread. It ends with the last of them. */
const users = new Set<HandleThread>();
let thread: Worker | undefined;
let lastId = 0;

/** The lease thread, as one handle uses it. */
export class HandleThread implements LeaseThread {
  readonly #id = ++lastId;
  readonly #findWay: () => WayToCluster | undefined;
  readonly #observe: Observe;
  /** What the thread was last told, in JSON. */
  #way: string | undefined;
  #hasWay = false;
  #lookAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  /** `findWay` returns undefined while this process runs the only member. */
  constructor(findWay: () => WayToCluster | undefined, observe: Observe) {
    this.#findWay = findWay;
    this.#observe = observe;
  }

  prepare(): boolean {
    if (this.#isClosed) return false;
    const now = performance.now();
    if (now < this.#lookAt) return this.#hasWay;
    this.#lookAt = now + WAY_MS;
    try {
      this.#tellWay();
    } catch (error) {
      this.#fail(error);
    }
    return this.#hasWay;
  }

  share(buffer: SharedArrayBuffer): void {
    thread?.postMessage({ id: this.#id, buffer });
  }

  close(): void {
    [this.#isClosed, this.#hasWay] = [true, false];
    if (!users.delete(this)) return;
    thread?.postMessage({ id: this.#id });
    if (users.size > 0) return;
    void thread?.terminate();
    thread = undefined;
  }

  /** Throws if the process may not have another thread. */
  #tellWay(): void {
    const found = this.#findWay();
    const way = JSON.stringify(found);
    this.#hasWay = found !== undefined;
    if (found === undefined || way === this.#way) return;
    thread ??= HandleThread.#start();
    users.add(this);
    this.#way = way;
    thread.postMessage({ id: this.#id, way });
  }

  #fail(error: unknown): void {
    this.close();
    const problem = "has no thread to renew its locks, so a blocked event loop loses them";
    this.#observe({ kind: "task", subject: "leases", text: `${problem}: ${messageOf(error)}` });
  }

  static #start(): Worker {
    const started = startThread(PROGRAM, renewerCode());
    started.on("error", (error) => {
      if (started === thread) for (const user of [...users]) user.#fail(error);
    });
    started.unref();
    return started;
  }
}
