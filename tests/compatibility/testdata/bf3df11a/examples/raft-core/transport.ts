/** A transport over UDP. The core copes with messages that are lost, repeated or reordered. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { deserialize, serialize } from "node:v8";
import type { Message, NodeId } from "holdfast/raft";

export interface Transport {
  send(message: Message): void;
  close(): void;
}

/** The port of each member. All members of this example run in one process, and share this map. */
const ports = new Map<NodeId, number>();

/** Listens on the loopback interface only, because it trusts whatever arrives. */
export async function openTransport(
  id: NodeId,
  receive: (message: Message) => void,
): Promise<Transport> {
  const socket = createSocket("udp4").bind(0, "127.0.0.1");
  await once(socket, "listening");
  ports.set(id, socket.address().port);
  socket.on("message", (packet) => receive(deserialize(packet)));
  return {
    send(message) {
      const port = ports.get(message.to);
      // Unlike JSON, `serialize` keeps a Uint8Array. A failure to send counts as a lost message.
      if (port !== undefined) socket.send(serialize(message), port, "127.0.0.1", () => {});
    },
    close() {
      ports.delete(id);
      socket.close();
    },
  };
}
