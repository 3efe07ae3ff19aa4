/** One cluster with a secret, whose three members run on Node, Deno and Bun. */

import assert from "node:assert/strict";
import { chmodSync, cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { connect as dialTls } from "node:tls";
import { callAt, findMember, parseAddress } from "@holdfast/node";
import { freeAddresses, TEST_SECRET, WAIT_MAX_MS } from "@holdfast/testkit";
import { WORKING_TREE } from "../checkout.ts";
import type { Scene } from "./scene.ts";

const CERTIFICATES = join(WORKING_TREE, "packages/node/dist/src/tls/secret-certificate.js");

/** `runtimes` has the command of each runtime by its name. */
export async function runSecretCluster(
  scene: Scene,
  runtimes: Readonly<Record<string, readonly string[]>>,
  baseEnv: NodeJS.ProcessEnv,
): Promise<void> {
  const { processes, dir: cwd } = scene;
  cpSync(new URL("runtime-secret-program.js", import.meta.url), join(cwd, "secret.js"));
  const volume = join(cwd, "volume", "secret");
  mkdirSync(volume, { recursive: true });
  chmodSync(volume, 0o777);
  const cluster = {
    HOLDFAST_MEMBERS: (await freeAddresses(3)).join(),
    HOLDFAST_SECRET: TEST_SECRET,
  };
  const members = Object.entries(runtimes).map(([name, runtime], at) => {
    const dir = join(volume, name);
    const own = { HOLDFAST_ID: `${at + 1}`, HOLDFAST_DIR: dir, DENO_DIR: join(cwd, "deno") };
    const env = { ...baseEnv, ...cluster, ...own };
    return { dir, program: processes.start(name, [...runtime, "secret.js"], { cwd, env }) };
  });
  for (const { dir, program } of members) {
    const [, address = "", alone = ""] = await program.prints(/^serves (\S+) (\S+)\n/m);
    const drawn = (await findMember(`${dir}-alone`, WAIT_MAX_MS))?.secret?.[0] ?? assert.fail();
    await checkPort(address, TEST_SECRET);
    await checkPort(alone, drawn);
    await program.prints(/rejected .*: it has no secret/);
  }
  for (const name of processes.names) await processes.stop(name);
}

/** Deno and Bun have TLS libraries of their own, which must not be more lenient. */
async function checkPort(address: string, secret: string): Promise<void> {
  const { certificateOfSecret, nameOfSecret } = await import(CERTIFICATES);
  assert.ok(await callAt(address, { call: "status" }, { secret }));
  await assert.rejects(callAt(address, { call: "status" }, { secret: "none" }), /HOLDFAST_SECRET/);
  for (const own of [{}, certificateOfSecret("f".repeat(64))]) {
    const options = { servername: nameOfSecret(secret), rejectUnauthorized: false, ...own };
    const socket = dialTls({ ...parseAddress(address), ...options }).on("error", () => {});
    let hasAnswer = false;
    socket.on("data", () => (hasAnswer = true));
    // A member answers a handshake of another version, if it reads that far.
    socket.write("HOLDFAST\x00");
    await new Promise((resolve) => socket.once("close", resolve));
    assert.ok(!hasAnswer, `${address} has answered a caller without the secret`);
  }
}
