/** Listening and dialing on machines that have IPv6 only in part. */

import assert from "node:assert/strict";
import dns from "node:dns";
import { createServer, type ListenOptions } from "node:net";
import { test } from "node:test";
import { listen } from "../src/network/listen.ts";
import { lookUpReplicas } from "../src/network/look-up.ts";
import { Resolver } from "../src/network/resolver.ts";

test("a dial finds the address at which localhost listens, and discovery only those in use", {
  skip: process.platform === "win32" && "Windows has no ADDRCONFIG",
}, async (t) => {
  // As glibc does in a container whose loopback alone has IPv6.
  const all = [
    { address: "::1", family: 6 },
    { address: "127.0.0.1", family: 4 },
  ];
  const lookup = (_: string, { hints }: dns.LookupOptions, done: (...answer: unknown[]) => void) =>
    setImmediate(done, null, hints === dns.ADDRCONFIG ? all.slice(1) : all);
  t.mock.method(dns, "lookup", lookup);

  const dialed = await new Promise((resolve) => new Resolver().resolve("localhost", resolve));

  assert.deepEqual(dialed, { addresses: all, problem: undefined });
  assert.deepEqual(await lookUpReplicas("localhost:1"), ["127.0.0.1:1"]);
});

test("for all interfaces Node chooses the family, so a sandbox may forbid IPv6", async (t) => {
  const server = createServer();
  const hosts: unknown[] = [];
  t.mock.method(server, "listen", ({ host }: ListenOptions, done: () => void) => {
    hosts.push(host);
    done();
  });

  for (const host of ["::", "::1", "0.0.0.0"]) await listen(server, "", { host, port: 1 });

  assert.deepEqual(hosts, [undefined, "::1", "0.0.0.0"]);
});
