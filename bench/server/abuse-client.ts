/** Plays one script against a server on loopback, and connects again whenever it is cut off. */

import { connect } from "node:net";
import { preface, SCRIPTS, type Script } from "./abuse-scripts.ts";

const BATCH_BYTES = 32 << 10;

const [port, name = ""] = process.argv.slice(2);

function play(
  { window, isDeaf, count = Number.POSITIVE_INFINITY, first, next }: Script,
  again: () => void,
): void {
  const socket = connect(Number(port), "127.0.0.1");
  let sent = 0;
  const send = (error?: Error | null): void => {
    if (error || sent === count) return;
    const batch: Buffer[] = [];
    for (let bytes = 0; bytes < BATCH_BYTES && sent < count; sent++) {
      batch.push(next(3 + 2 * sent));
      bytes += batch.at(-1)?.length ?? 0;
    }
    socket.write(Buffer.concat(batch), (failure) => setImmediate(send, failure));
  };
  socket.on("error", () => {}).on("close", again);
  if (isDeaf !== true) socket.resume();
  socket.write(Buffer.concat([preface(window), first ?? Buffer.alloc(0)]), send);
}

const script = SCRIPTS[name];
if (script === undefined) throw new Error(`There is no script ${name}`);
const begin = (): void => play(script, begin);
process.on("disconnect", () => process.exit(0));
process.send?.("ready");
for (let at = 0; at < (script.connections ?? 1); at++) begin();
