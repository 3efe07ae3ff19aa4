/**
 * The least that the everyday calls need of disk and network, if a follower makes them. There are
 * three processes, without checksums or state. A write takes four hops: the caller forwards it, the
 * leader sends it to both followers, each acknowledges it, and the leader reports it as committed
 * once two of the three have synced it. A read is one round trip. A lock or a job is two writes.
 */

import { once } from "node:events";
import { fdatasyncSync, openSync, writeSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type Calls, VALUE } from "./everyday-calls.ts";

const HOST = "127.0.0.1";
const LOG_BYTES = 1 << 20;

type Kind = "forward" | "append" | "synced" | "read" | "done";

/** Starts the leader, and resolves with its port. */
export async function serveFloor(file: string): Promise<number> {
  const append = openLog(file);
  const followers: Socket[] = [];
  let waiting: { readonly caller: Socket; readonly nth: number } | undefined;
  const server = createServer({ noDelay: true }, (socket) => {
    followers.push(socket);
    receive(socket, (kind, nth) => {
      if (kind === "read") send(socket, "done", nth);
      if (kind === "forward") {
        waiting = { caller: socket, nth };
        for (const follower of followers) send(follower, "append", nth, VALUE);
        append();
      }
      // The leader has synced the write by now, so the first acknowledgment makes a majority.
      if (kind === "synced" && nth === waiting?.nth) {
        send(waiting.caller, "done", nth);
        waiting = undefined;
      }
    });
  });
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

/** Makes this process a follower, which can also make calls. */
export async function floorCalls(file: string, port: number): Promise<Calls> {
  const append = openLog(file);
  const socket = connect({ host: HOST, port, noDelay: true });
  let onDone = (): void => {};
  receive(socket, (kind, nth) => {
    if (kind === "done") return onDone();
    append();
    send(socket, "synced", nth);
  });
  await once(socket, "connect");
  let calls = 0;
  const call = (kind: Kind, value?: string): Promise<void> =>
    new Promise((resolve) => {
      onDone = resolve;
      send(socket, kind, calls++, value);
    });
  const write = () => call("forward", VALUE);
  const writeTwice = () => write().then(write);
  return { do: write, put: write, get: () => call("read"), lock: writeTwice, once: writeTwice };
}

function send(socket: Socket, kind: Kind, nth: number, value = ""): void {
  socket.write(`${kind} ${nth} ${value}\n`);
}

function receive(socket: Socket, listener: (kind: Kind, nth: number) => void): void {
  let rest = "";
  // At the end of the benchmark, a process that exits may reset its connections.
  socket.on("error", () => {});
  socket.setEncoding("latin1").on("data", (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const [kind, nth] = line.split(" ");
      listener(kind as Kind, Number(nth));
    }
  });
}

/** The file has its size from the start and is reused, so that a sync writes no metadata. */
function openLog(file: string): () => void {
  const descriptor = openSync(file, "w");
  writeSync(descriptor, Buffer.alloc(LOG_BYTES));
  fdatasyncSync(descriptor);
  let position = 0;
  return () => {
    position = (position + writeSync(descriptor, VALUE, position)) % LOG_BYTES;
    fdatasyncSync(descriptor);
  };
}
