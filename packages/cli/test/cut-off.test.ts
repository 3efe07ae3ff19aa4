/** A supervised cluster: one server is cut off from the others, and joins them again. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { StatusPage } from "@holdfast/server";
import { CLI, eventually, freeBasePort, tmpDir } from "@holdfast/testkit";
import { ServerProcess } from "../src/local-cluster/server-process.ts";
import { put } from "./kv-client.ts";

const IDS = [1, 2, 3];

test("a server that is cut off and the others see each other as gone, until it joins again", async (t) => {
  const dir = tmpDir(t);
  const base = await freeBasePort(IDS.length);
  const peers = IDS.map((id) => `${id}=127.0.0.1:${base + 100 + id}`).join(",");
  const url = (id: number): string => `http://127.0.0.1:${base + id - 1}`;
  const servers = IDS.map((id) => {
    const flags = [`--id=${id}`, `--dir=${join(dir, `${id}`)}`, `--peers=${peers}`];
    return new ServerProcess({
      command: [process.execPath, CLI, "serve", `--client=${url(id)}`, ...flags],
      onLine: () => {},
      onMessage: () => {},
      onUnexpectedEnd: () => {},
    });
  });
  t.after(() => servers.map((server) => server.kill()));
  for (const server of servers) server.start();
  const status = async (id: number): Promise<StatusPage | undefined> => {
    const response = await fetch(`${url(id)}/status`).catch(() => undefined);
    return (await response?.json()) as StatusPage | undefined;
  };
  const isWell = async (id: number): Promise<boolean> => {
    const page = await status(id);
    const trips = page?.peers.map(({ roundTripMs }) => roundTripMs) ?? [];
    return page?.trouble === undefined && trips.length === 2 && !trips.includes(null);
  };
  await eventually("all are well", async () => {
    return (await Promise.all(IDS.map(isWell))).every(Boolean);
  });
  const leader = (await status(1))?.leader ?? 0;
  const others = IDS.filter((id) => id !== leader);

  servers[leader - 1]?.send({ kind: "cut-off" });
  await eventually("the leader says that it has no majority", async () => {
    return /reaches no majority|knows no leader/.test((await status(leader))?.trouble ?? "");
  });
  const gone = await status(leader);
  assert.deepEqual(
    gone?.peers.map(({ roundTripMs }) => roundTripMs),
    [null, null],
  );
  await eventually("the others go on without it", async () => {
    const pages = await Promise.all(others.map(status));
    return pages.every((page) => page?.leader !== leader && page?.trouble === undefined);
  });
  assert.equal((await put(url(others[0] ?? 0), "k", "v")).kind, "acknowledged");
  const next = (await status(others[0] ?? 0))?.leader ?? 0;
  const events = await fetch(`${url(next)}/events`);
  const { value } = (await events.body?.getReader().read()) ?? {};
  const text = new TextDecoder().decode(value);
  assert.match(
    text,
    new RegExp(`"Member ${next} took over in \\d+(\\.\\d)? s and leads term \\d+\\."`),
  );

  servers[leader - 1]?.send({ kind: "join" });
  await eventually("all are well again", async () => {
    return (await Promise.all(IDS.map(isWell))).every(Boolean);
  });
  // A listener for messages must not keep the process alive.
  await Promise.all(servers.map((server) => server.stop()));
});
