/** Runs the stage in a worker, so that a long replay doesn't block the page. */

import type { Engine } from "../game/game.ts";
import { programOf, type Workers } from "../game/workers.ts";
import type { Reply } from "../worker.ts";

/** Takes one request at a time. Keeps the worker of the shipped code, and that of one rule. */
export function workerEngine(programs: Workers): Engine {
  const workers = new Map<number, Worker>();
  const start = (off: number): Worker => {
    for (const [other, worker] of workers) {
      if (other === 0 || off === 0) continue;
      worker.terminate();
      workers.delete(other);
    }
    const url = URL.createObjectURL(
      new Blob([programOf(programs, off)], { type: "text/javascript" }),
    );
    const worker = new Worker(url);
    worker.addEventListener("message", () => URL.revokeObjectURL(url), { once: true });
    workers.set(off, worker);
    return worker;
  };
  return (off, request) =>
    new Promise((resolve, reject) => {
      const worker = workers.get(off) ?? start(off);
      worker.onmessage = ({ data }: MessageEvent<Reply>) =>
        "error" in data ? reject(new Error(data.error)) : resolve(data.history);
      worker.onerror = ({ message }) => {
        worker.terminate();
        workers.delete(off);
        reject(new Error(message ?? "The browser has refused to start a worker"));
      };
      worker.postMessage(request);
    });
}
