/**
 * Another way to a member than its port. A member in a container may have an address that leads
 * nowhere outside of it, while its data directory is on a shared volume.
 */

import type { Socket } from "node:net";
import { JoinedSignal, type Line, type LineEvents } from "@holdfast/library";
import type { Signal } from "@holdfast/replica";

/**
 * Resolves with a connection that the member treats like one to its port, or with undefined if the
 * port has to do. It never rejects, and gives up when the signal fires.
 */
export type Detour = (signal: Signal) => Promise<Socket | undefined>;

/** The detours of all calls in this process, by address. Only the command line sets any. */
export const DETOURS: Map<string, Detour> = new Map();

/** Returns a line at once, which stands for the one that `dial` returns after the detour. */
export function dialAfter(
  detour: Detour,
  events: LineEvents,
  dial: (socket: Socket | undefined) => Line,
): Line {
  const closed = new JoinedSignal();
  let line: Line | undefined;
  void detour(closed).then((socket) => {
    if (closed.aborted) {
      socket?.destroy();
      events.closed("the client has closed the connection");
    } else line = dial(socket);
  });
  return {
    send: (packet) => line?.send(packet),
    drained: async () => await line?.drained(),
    close: () => (line === undefined ? closed.fire() : line.close()),
    explain: (timeout) => line?.explain?.(timeout) ?? timeout,
    fault: () => line?.fault?.(),
    // A detour that hasn't ended waits in the queue of the socket in the directory.
    isAccepted: () => line === undefined || line.isAccepted?.() === true,
  };
}
