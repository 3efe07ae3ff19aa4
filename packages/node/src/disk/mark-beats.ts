/**
 * Rewrites the marks of this process, which shows others that it lives (`directory-marks.ts`). One
 * thread writes them all, so a blocked event loop doesn't silence a mark, and a slow disk doesn't
 * block the event loop.
 */

import { utimes } from "node:fs";
import type { Worker } from "node:worker_threads";
import { startThread } from "../system/text-thread.ts";
import { clearInterval, setInterval } from "../system/timers.ts";

export const BEAT_MS = 200;

/**
 * It never creates a mark again. A full disk, or a process without descriptors, can still change
 * the time of a file.
 */
const THREAD = `
const { utimesSync, writeFileSync } = require("node:fs");
let paths = [];
function beat(path) {
  try {
    writeFileSync(path, String(Date.now()), { flag: "r+" });
  } catch {
    try { utimesSync(path, new Date(), new Date()); } catch {}
  }
}
require("node:worker_threads").parentPort.on("message", (all) => (paths = all));
setInterval(() => paths.forEach(beat), ${BEAT_MS});
`;

const paths = new Set<string>();
let thread: Worker | undefined;
/** The thread while it runs. It may take seconds to start, and a process may not be allowed one. */
let online: Worker | undefined;

/** Keeps changing the file until the returned function is called. */
export function keepBeating(path: string): () => void {
  paths.add(path);
  thread ??= start();
  thread?.postMessage([...paths]);
  // Without the thread, a blocked process counts as suspended.
  const timer = setInterval(() => {
    if (thread === undefined || thread !== online) utimes(path, new Date(), new Date(), () => {});
  }, BEAT_MS).unref();
  return () => {
    clearInterval(timer);
    paths.delete(path);
    thread?.postMessage([...paths]);
    if (paths.size > 0) return;
    void thread?.terminate();
    thread = undefined;
  };
}

function start(): Worker | undefined {
  try {
    const started = startThread(THREAD).on("error", () => {});
    started.once("online", () => {
      online = started;
    });
    started.once("exit", () => {
      if (online === started) online = undefined;
    });
    started.unref();
    return started;
  } catch {
    return undefined;
  }
}
