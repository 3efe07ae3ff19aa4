/** Writes two servers with auth, one with only a log and one with snapshots, and a backup. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { HoldfastServer } from "@holdfast/server";
import { post, signIn, startServer } from "./lone-server.ts";
import { holdfast, pretendDate } from "./surroundings.ts";

/** The log has a hash of the store by then. */
const CHECKED_MS = 3000;

const range = (from: string, to: string): object => ({ key: btoa(from), range_end: btoa(to) });

const SETUP: readonly [path: string, body: object][] = [
  ...["root", "ann", "bob", "gone"].map((name): [string, object] => [
    "user/add",
    { name, password: `${name}'s pässword` },
  ]),
  ["user/add", { name: "certified", options: { no_password: true } }],
  ...["root", "writer", "reader", "gone"].map((name): [string, object] => ["role/add", { name }]),
  ["role/grant", { name: "writer", perm: { permType: "READWRITE", ...range("app/", "app0") } }],
  ["role/grant", { name: "writer", perm: { permType: "WRITE", key: btoa("inbox") } }],
  ["role/grant", { name: "reader", perm: { permType: "READ", ...range("app/", "app0") } }],
  ["role/grant", { name: "reader", perm: { permType: "READ", key: btoa("secret") } }],
  ["user/grant", { user: "root", role: "root" }],
  ["user/grant", { user: "ann", role: "writer" }],
  ["user/grant", { user: "ann", role: "gone" }],
  ["user/grant", { user: "bob", role: "writer" }],
  ["user/grant", { user: "bob", role: "reader" }],
  ["user/grant", { user: "certified", role: "reader" }],
  ["enable", {}],
];

const CHANGES: readonly [path: string, body: object][] = [
  ["user/changepw", { name: "bob", password: "changed" }],
  ["user/revoke", { name: "bob", role: "writer" }],
  ["role/revoke", { role: "reader", key: btoa("secret") }],
  ["user/delete", { name: "gone" }],
  ["role/delete", { role: "gone" }],
  ["disable", {}],
];

async function succeed(...call: Parameters<typeof post>): Promise<void> {
  const answer = await post(...call);
  assert.equal(answer["code"], undefined, JSON.stringify(answer));
}

async function useKeys(server: HoldfastServer): Promise<void> {
  const [root, ann] = [await signIn(server, "root"), await signIn(server, "ann")];
  await succeed(server, "kv/put", { key: btoa("secret"), value: btoa("of root") }, root);
  await succeed(server, "lease/grant", { ID: 7, TTL: 86_400 }, ann);
  await succeed(server, "kv/put", { key: btoa("app/a"), value: btoa("of ann"), lease: 7 }, ann);
  // A replay must refuse it, too.
  await post(server, "kv/put", { key: btoa("secret"), value: btoa("of ann") }, ann);
}

async function write(name: string, everyEntries: number): Promise<void> {
  const server = await startServer(`auth/${name}`, everyEntries);
  for (const [path, body] of SETUP) await succeed(server, `auth/${path}`, body);
  for (const [path, body] of CHANGES) {
    await succeed(server, `auth/${path}`, body, await signIn(server, "root"));
  }
  await succeed(server, "auth/enable", {});
  await useKeys(server);
  await sleep(CHECKED_MS);
  if (everyEntries === 0) return;
  await holdfast("snapshot", "save", `auth/${name}`, "auth/backup.snap");
}

pretendDate("2026-01-01T00:00Z");
await write("log", 0);
await write("snapshots", 2);
process.exit(0);
