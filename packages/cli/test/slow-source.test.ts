/** An import from a source whose answers take long, in mocked time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { Endpoint } from "../src/import/endpoint.ts";

/** Begins a call whose answer has 100 bytes. The test sends them. */
async function begin(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const endpoint = new Endpoint({ flag: "from", urls: [`http://127.0.0.1:${port}`] });
  t.after(() => {
    endpoint.close();
    server.close();
  });
  const remote = ["a/b", { encode: () => new Uint8Array() }, { decode: () => ({}) }] as const;
  const call = endpoint.call(remote, {}).catch((error: Error) => error.message);
  const [stream] = (await once(server, "stream")) as [ServerHttp2Stream];
  stream.on("error", () => {}).respond({ "grpc-status": "0" });
  const send = async (...bytes: number[]): Promise<void> => {
    await new Promise((written) => stream.write(Uint8Array.from(bytes), written));
    // The answer to a ping shows that the bytes before it have arrived.
    if (stream.session?.destroyed === false)
      await new Promise((done) => stream.session?.ping(done));
    await turn();
  };
  await send(0, 0, 0, 0, 100);
  const pass = (seconds: number): void => {
    for (let passed = 0; passed < seconds; passed++) t.mock.timers.tick(1000);
  };
  return { call, send, pass, end: () => stream.end() };
}

test("an answer may take any time while its bytes keep arriving", async (t) => {
  const { call, send, pass, end } = await begin(t);

  for (let part = 0; part < 10; part++) {
    pass(15);
    await send(...new Uint8Array(10));
  }
  end();

  assert.deepEqual(await call, {});
});

test("a source that stays silent for 20 s is given up", async (t) => {
  const { call, pass } = await begin(t);

  pass(22);

  assert.match(String(await call), /it has sent nothing for 20 s/);
});
