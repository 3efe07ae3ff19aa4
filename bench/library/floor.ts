/**
 * The least that the everyday calls need of disk and network. A write is one sync beside one round
 * trip to a process that syncs too. A read is one round trip, and a lock or a job is two writes.
 */

import { once } from "node:events";
import { fdatasyncSync, openSync, writeSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { type Calls, VALUE } from "./everyday-calls.ts";

const HOST = "127.0.0.1";
const SHORT = "?";

/** Starts the other end, and resolves with its port. */
export async function serveFloor(file: string): Promise<number> {
  const append = openLog(file);
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("data", (request) => {
      if (request.length > SHORT.length) append();
      socket.write(SHORT);
    });
  });
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

export function floorCalls(file: string, port: number): Calls {
  const append = openLog(file);
  const socket = connect({ host: HOST, port, noDelay: true });
  const send = (request: string): Promise<unknown> => {
    socket.write(request);
    if (request !== SHORT) append();
    return once(socket, "data");
  };
  const write = () => send(VALUE);
  const writeTwice = () => write().then(write);
  return { do: write, put: write, get: () => send(SHORT), lock: writeTwice, once: writeTwice };
}

/** The file has its size from the start, so that a sync writes no metadata. */
function openLog(file: string): () => void {
  const descriptor = openSync(file, "w");
  writeSync(descriptor, Buffer.alloc(1 << 20));
  fdatasyncSync(descriptor);
  let position = 0;
  return () => {
    position += writeSync(descriptor, VALUE, position);
    fdatasyncSync(descriptor);
  };
}
