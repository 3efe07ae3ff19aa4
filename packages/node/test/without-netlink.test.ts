/** A member in a sandbox that forbids netlink sockets, so that it can't list its interfaces. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isolated, tmpDir, whyNoNamespaces } from "@holdfast/testkit";
import { moduleUrl, start } from "./lock-processes.ts";

const NO_IPV6 = "echo 1 >/proc/sys/net/ipv6/conf/lo/disable_ipv6;";

for (const [kind, options, setUp] of [
  ["a host name", { members: { 1: "one.localhost:7101" } }, ""],
  ["discover, and no IPv6", { discover: "one.localhost:7101" }, NO_IPV6],
] as const) {
  test(`a member with ${kind} listens on all interfaces`, {
    skip: whyNoNamespaces(),
  }, async (t) => {
    const code = `import os from "node:os";
      const free = (await import("node:net")).createServer().listen(0).address();
      console.log(free.family === "IPv6" ? "[::]:7101" : "0.0.0.0:7101");
      os.networkInterfaces = () => { throw new Error("uv_interface_addresses has failed"); };
      (await import("node:module")).syncBuiltinESMExports();
      const { open } = await import(${JSON.stringify(moduleUrl("index"))});
      const member = await open(${JSON.stringify({ dir: tmpDir(t), id: 1, ...options })});
      console.log(member.status().address);
      (await import("node:net")).connect(7101, "127.0.0.2", () => process.exit());`;
    const container = [...isolated(), "sh", "-c", `${setUp} ip link set lo up && exec "$@"`, "sh"];

    const { code: exitCode, stdout, stderr } = await start(code, container).ended();

    const [expected, address] = stdout.split("\n");
    assert.equal(address, expected, stderr);
    assert.equal(exitCode, 0, stderr);
    assert.match(stdout, /:7101/);
  });
}
