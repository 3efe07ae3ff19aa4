/**
 * A program that `runtimes.ts` runs on each runtime, in a folder with certificates. `both.crt` has
 * a valid CA, which has signed `member`, and an expired one, which has signed `orphan`. Holdfast
 * refuses to start with the second, so plain `node:tls` plays the other end of each connection.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer, connect as dial } from "node:tls";
import { connect, open } from "holdfast";
import { serve } from "holdfast/server";

const [, , home = ""] = process.argv;
const lines: string[] = [];
const warn = (_: object, line: string): void => void lines.push(line);
const log = { debug() {}, info() {}, warn, error: warn };
const tls = filesOf("member");

await assert.rejects(open({ dir: join(home, "orphan"), tls: filesOf("orphan") }), /has expired/);

const member = await open({ dir: join(home, "expired"), members: { 1: "127.0.0.1:0" }, tls, log });
const peerAddress = member.status().address;
const api = await serve(member, { listen: "https://127.0.0.1:0", clientTls: tls });

// The peer port reads a request only from a caller that it has admitted.
await send(peerAddress, "orphan");
assert.match(lines.splice(0).join(), /its certificate has expired/);
await send(peerAddress, "member");
assert.doesNotMatch(lines.splice(0).join(), /certificate/);

assert.equal(await send(api.address, "orphan"), "");
assert.match(await send(api.address, "member"), /^HTTP\/1.1 200/);

assert.match(await whyUnserved("orphan"), /its certificate has expired/);
assert.doesNotMatch(await whyUnserved("member"), /its certificate has expired/);

await api.close();
await member.close();

function filesOf(name: string) {
  return { certificateFile: `${name}.crt`, keyFile: `${name}.key`, caFile: "both.crt" };
}

function pemOf(name: string) {
  const read = (file: string): string => readFileSync(file, "utf8");
  return { cert: read(`${name}.crt`), key: read(`${name}.key`), ca: read("ca.crt") };
}

/** Sends an HTTP request with this certificate, and resolves with all that comes back. */
function send(address: string, name: string): Promise<string> {
  const socket = dial({ host: "127.0.0.1", port: Number(address.split(":")[1]), ...pemOf(name) });
  socket.write("GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n");
  let answer = "";
  socket.on("data", (bytes) => {
    answer += bytes;
  });
  socket.on("error", () => {});
  return new Promise((resolve) => socket.once("close", () => resolve(answer)));
}

/** Lets a client dial a server that shows this certificate. Members dial with the same code. */
async function whyUnserved(name: string): Promise<string> {
  const server = createServer(pemOf(name), (socket) => socket.on("error", () => {}).end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const client = await connect({ members: [`127.0.0.1:${port}`], tls, log });
  const error = await client.kv.get("a", { timeoutMs: 2000 }).catch((cause) => cause);
  await client.close();
  server.close();
  return error.detail;
}
