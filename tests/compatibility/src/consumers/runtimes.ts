/** The packed package on Bun, Deno and the newest Node. */

import assert from "node:assert/strict";
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { open } from "@holdfast/node";
import { GrpcClient, RANGE } from "@holdfast/server";
import { CertificateAuthority, freeAddresses, missing } from "@holdfast/testkit";
import { WORKING_TREE } from "../checkout.ts";
import { installConda, packedProduct } from "./install.ts";
import { runSecretCluster } from "./runtime-secret.ts";
import type { Scene } from "./scene.ts";

/** With versions, so that a release of theirs can't fail a change of ours. */
const FROM_NPM = ["bun@1.5.0", "deno@2.9.6"];
/** The makers of Node publish nothing on npm. */
const FROM_CONDA = "nodejs=26.10.0";
const BUN = "node_modules/.bin/bun";
const DENO = "node_modules/.bin/deno";
const ENV = {
  PATH: process.env["PATH"],
  NO_COLOR: "1",
  DENO_NO_UPDATE_CHECK: "1",
  DO_NOT_TRACK: "1",
};

/** Runs a command as a hardened container does: as a user who can write only to `volume`. */
const CONFINE = `mount --bind volume volume
for dir in / /tmp; do mount -o remount,bind,ro "$(stat -c %m $dir)"; done
test ! -w /tmp
exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@"`;

export async function runRuntimes(scene: Scene): Promise<void> {
  await scene.check("the package and the runtimes install", () => install(scene));
  const node = missing("micromamba") ? process.execPath : installConda(FROM_CONDA, "node");
  await scene.check("simulations have their golden hashes on the newest Node", async () => {
    await outputOf(scene, [node, join(WORKING_TREE, "tests/campaign/dist/test/hashes.test.js")]);
  });
  const runtimes = {
    Node: [node],
    Deno: [DENO, "run", "--allow-all"],
    Bun: ["unshare", "--mount", "sh", "-ec", CONFINE, "sh", BUN],
  };
  for (const [name, program] of [
    ["Node", node],
    ["Deno", DENO],
    ["Bun", BUN],
  ] as const) {
    const version = /[\d.]+/.exec(await outputOf(scene, [program, "--version"]));
    await scene.check(
      `${name} ${version}: three members with TLS outlive a full pool and a kill`,
      () => runCluster(scene, name, runtimes[name]),
    );
    await scene.check(`${name} ${version}: no port or dial trusts an expired CA`, async () => {
      const env = { ...ENV, DENO_DIR: join(scene.dir, "deno") };
      await outputOf(scene, [...runtimes[name], "expired-ca.js", join("volume", name)], env);
    });
  }
  await scene.check("members on all three share a secret, and refuse strangers", () =>
    runSecretCluster(scene, runtimes, ENV),
  );
  await scene.check("a blocked process keeps its lock on all three, and then ends", () =>
    runBlocked(scene, { ...runtimes, Bun: [BUN] }),
  );
}

async function runBlocked(
  { processes, dir: cwd }: Scene,
  runtimes: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  cpSync(new URL("runtime-block-program.js", import.meta.url), join(cwd, "block.js"));
  const [dir, env] = [join(cwd, "blocked"), { ...ENV, DENO_DIR: join(cwd, "deno") }];
  const member = await open({ dir });
  const programs = Object.entries(runtimes).map(async ([name, runtime]) => {
    const command = [...runtime, "block.js", dir, name];
    const program = processes.start(`${name}-blocked`, command, { cwd, env });
    await program.prints(/^blocks$/m);
    await assert.rejects(member.lock(name, { waitMs: 8000 }), { reason: "busy" }, name);
    return program;
  });
  try {
    const blocked = await Promise.all(programs);
    writeFileSync(join(cwd, "go"), "");
    for (const program of blocked) assert.equal((await program.ended()).stdout, "blocks\nkept\n");
  } finally {
    await member.close();
  }
}

async function install(scene: Scene): Promise<void> {
  const { dir } = scene;
  // Another user must be able to read the project.
  process.umask(0o022);
  chmodSync(dir, 0o755);
  writeFileSync(join(dir, "package.json"), `{ "type": "module", "private": true }`);
  const packages = [await packedProduct(scene), ...FROM_NPM];
  await outputOf(scene, ["npm", "install", "--no-audit", "--no-fund", ...packages], process.env);
  cpSync(new URL("runtime-program.js", import.meta.url), join(dir, "app.js"));
  cpSync(new URL("expired-ca-program.js", import.meta.url), join(dir, "expired-ca.js"));
  const ca = new CertificateAuthority(dir);
  const revoked = ca.sign("revoked");
  writeFileSync(join(dir, "revoked.crl"), ca.revoke([revoked.certificateFile]));
  const expired = new CertificateAuthority(dir, "expired", { days: -1 });
  const both = Buffer.concat([ca.file, expired.file].map((file) => readFileSync(file)));
  writeFileSync(join(dir, "both.crt"), both);
  const others = [
    ca.sign("member"),
    ca.sign("localhost"),
    expired.sign("orphan"),
    ca.sign("client", { usage: "clientAuth" }),
  ];
  for (const { keyFile } of [revoked, ...others]) chmodSync(keyFile, 0o644);
}

async function runCluster(scene: Scene, name: string, runtime: readonly string[]): Promise<void> {
  const { processes, dir: cwd } = scene;
  const volume = join(cwd, "volume", name);
  const backups = join(volume, "backups");
  mkdirSync(backups, { recursive: true });
  for (const dir of [volume, backups]) chmodSync(dir, 0o777);
  const env = {
    ...ENV,
    DENO_DIR: join(cwd, "deno"),
    HOLDFAST_MEMBERS: (await freeAddresses(3)).join(),
  };
  const members = ["1", "2", "3"].map((id) => {
    const own = { HOLDFAST_ID: id, HOLDFAST_DIR: join(volume, id), HOLDFAST_BACKUP_DIR: backups };
    const command = [...runtime, "app.js", id === "1" ? "busy" : "idle"];
    return processes.start(`${name}-${id}`, command, { cwd, env: { ...env, ...own } });
  });
  await processes.until("all serve", () => members.every(({ output }) => /^serves/m.test(output)));
  await processes.until("a backup exists", () =>
    readdirSync(backups).some((file) => file.endsWith(".snap")),
  );

  await processes.stop(`${name}-2`);
  const again = processes.restart(`${name}-2`);
  const [, address] = await again.prints(/^serves (\S+)\n/m);
  const grpc = new GrpcClient(`http://${address}`);
  const range = { kind: "range", key: Buffer.from("large"), serializable: true } as const;
  assert.equal((await grpc.call(RANGE, range).finally(() => grpc.close())).count, 1);

  // Each of the four starts has added one, and so does the client.
  const client = processes.start(`${name}-client`, [...runtime, "app.js"], { cwd, env });
  assert.equal((await client.prints(/^(\d+)\n/m))[1], "5");
  await processes.until("a revoked client is refused", () =>
    members.some(({ output }) => output.includes("is revoked")),
  );
  const cli = [...runtime, "node_modules/holdfast/bin/holdfast.js", "--version"];
  assert.match(await outputOf(scene, cli, env), /^\d+\./);

  await processes.stop(`${name}-2`, "SIGTERM");
  assert.equal(again.child.exitCode, 0, again.output);
  for (const other of processes.names) await processes.stop(other);
}

async function outputOf(
  scene: Scene,
  [program = "", ...args]: readonly string[],
  env: NodeJS.ProcessEnv = ENV,
): Promise<string> {
  const { isOk, stdout, output } = await scene.run(program, args, { env });
  assert.ok(isOk, output);
  return stdout;
}
