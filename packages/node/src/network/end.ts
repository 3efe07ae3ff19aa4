/** Closes connections that are no longer needed. */

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "../system/timers.ts";

/** Time for the last bytes to leave. */
const END_MS_MAX = 250;

/** Closes `socket` once all data has left, or after 250 ms if the path is stuck. */
export function endSocket(socket: Socket): void {
  if (socket.destroyed) return;
  const timer = setTimeout(() => socket.destroy(), END_MS_MAX);
  socket.once("close", () => clearTimeout(timer));
  socket.destroySoon();
}
