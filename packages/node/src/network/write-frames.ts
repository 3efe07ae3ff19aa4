/** Sends packets on a socket, each in its frame, with one system call. */

import type { Socket } from "node:net";
import { FRAME_HEADER_BYTES, writeFrame, writeFrameHeader } from "@holdfast/replica";

/** Packets of this mean size aren't copied: the new buffers would cause garbage collections. */
const LARGE_BYTES = 64 << 10;

/** `bytes` is the size of all frames. Returns false if the socket's buffer is full. */
export function writeFrames(
  socket: Socket,
  packets: readonly Uint8Array[],
  bytes: number,
): boolean {
  if (bytes < packets.length * LARGE_BYTES) {
    const frames = Buffer.allocUnsafe(bytes);
    let at = 0;
    for (const packet of packets) at = writeFrame(frames, at, packet);
    return socket.write(frames);
  }
  let hasSpace = true;
  socket.cork();
  for (const packet of packets) {
    const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
    writeFrameHeader(header, 0, packet);
    socket.write(header);
    hasSpace = socket.write(packet);
  }
  socket.uncork();
  return hasSpace;
}
