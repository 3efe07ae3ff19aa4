/** A private key in a wrong option appears in no error, log or file, nor a secret for a key. */

import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { tmpDir } from "@holdfast/testkit";
import { connect, fromEnv, open, share } from "holdfast";
import { serve } from "holdfast/server";
import { hasKey } from "../src/basics/key-text.ts";
import { OPTIONS } from "../src/settings/node-options.ts";

const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const PEM = privateKey.export({ format: "pem", type: "pkcs8" }).toString();
const DER = privateKey.export({ format: "der", type: "pkcs8" });
const JWK = privateKey.export({ format: "jwk" });
const TEXTS = [
  PEM,
  PEM.replaceAll("\n", "\\n"),
  btoa(PEM),
  DER.toString("base64"),
  DER.toString("hex"),
  JSON.stringify(JWK),
];
const FORMS: readonly unknown[] = [
  ...TEXTS,
  Buffer.from(PEM),
  new Uint8Array(DER),
  [PEM],
  [Buffer.from(PEM)],
  [{ pem: PEM }],
  { 1: PEM },
  { 1: Buffer.from(PEM) },
];
/** A short part of the key, in each form in which it could be printed. */
const TRACES = [
  PEM.slice(80, 90),
  btoa(PEM).slice(110, 120),
  DER.toString("hex").slice(80, 96),
  `${JWK.d}`.slice(0, 10),
  DER.subarray(40, 48).join(),
];
const FILES = { certificateFile: "tls.crt", keyFile: "tls.key", caFile: "ca.crt" };
const TLS_FIELDS = [...Object.keys(FILES), "crlFile", "allowedHosts", "cipherSuites", "minVersion"];

function assertNoKey(said: unknown, where: string): void {
  const text = inspect(said, { depth: 9, maxStringLength: null, showHidden: true });
  for (const trace of TRACES) assert.ok(!text.includes(trace), `${where}: ${text.slice(0, 300)}`);
}

/** Each option and each field of one, with `value` in its place. */
function* mistakesWith(value: unknown): Generator<object> {
  for (const [name, { fields = {} }] of Object.entries(OPTIONS)) {
    yield { [name]: value };
    for (const field of Object.keys(fields)) yield { [name]: { [field]: value } };
  }
  for (const field of ["dir", "everyMs", "restore"]) yield { backup: { dir: "b", [field]: value } };
  for (const field of TLS_FIELDS) {
    for (const name of ["tls", "clientTls"]) yield { [name]: { ...FILES, [field]: value } };
  }
}

test("keys of each type and format are recognized, and ordinary settings are not", () => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
  const ders = [
    rsa.export({ format: "der", type: "pkcs1" }),
    rsa.export({ format: "der", type: "pkcs8" }),
    privateKey.export({ format: "der", type: "sec1" }),
    generateKeyPairSync("ed25519").privateKey.export({ format: "der", type: "pkcs8" }),
  ];
  const encodings = ["base64", "base64url", "hex", "utf8"] as const;
  const texts = ders.flatMap((der) => encodings.map((encoding) => der.toString(encoding)));
  for (const text of [...TEXTS, ...texts]) {
    for (const before of ["", "/etc/tls/", "base64:"]) assert.ok(hasKey(before + text), text);
  }
  for (const text of ["tls.key", `/var/lib/docker/volumes/${"0a1b".repeat(16)}/_data/key.pem`]) {
    assert.ok(!hasKey(text), text);
  }
});

test("no option of open, share, connect or serve shows a key", async (t) => {
  const home = tmpDir(t);
  const said: unknown[] = [];
  const keep = (...parts: unknown[]): void => void said.push(parts);
  const log = { debug: keep, info: keep, warn: keep, error: keep };
  await using member = await open({ dir: tmpDir(t), log });
  const dir = join(home, "data");
  const starts = {
    open: (more: object) => open({ dir, log, ...more }),
    share: (more: object) => share({ dir, log, ...more }),
    connect: (more: object) => connect({ members: ["127.0.0.1:1"], log, ...more }),
    serve: (more: object) => serve(member, { listen: "https://127.0.0.1:0", ...more }),
  };

  for (const mistake of FORMS.flatMap((form) => [...mistakesWith(form)])) {
    for (const [name, start] of Object.entries(starts)) {
      await start(mistake).then((started) => started.close(), keep);
      assertNoKey(said.splice(0), `${name} with ${Object.keys(mistake)}`);
    }
  }
  assertNoKey(readdirSync(home, { recursive: true }), "a file name");
});

test("no variable shows a key", () => {
  const env = {
    ...{ HOLDFAST_ID: "1", HOLDFAST_MEMBERS: "a:1", HOLDFAST_DIR: "data", HOLDFAST_PRIORITY: "1" },
    ...{ HOLDFAST_TLS_CERTIFICATE: "a", HOLDFAST_TLS_KEY: "b", HOLDFAST_TLS_CA: "c" },
    HOLDFAST_SECRET: randomBytes(32).toString("hex"),
  };
  const names = [...Object.keys(env).slice(0, -1), "HOLDFAST_DISCOVER", "HOLDFAST_BACKUP_DIR"];
  for (const name of names) {
    for (const text of TEXTS) {
      const refusal = { field: name, message: /has the content of a private key, which is not/ };
      assert.throws(() => fromEnv({ ...env, [name]: text }), refusal);
    }
  }
});

test("no error shows a secret that is given as a file for TLS", async (t) => {
  const dir = join(tmpDir(t), "data");
  for (const secret of ["9f86d081".repeat(8), "/4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg="]) {
    const tls = { certificateFile: secret, keyFile: `none,${secret}`, caFile: secret };
    for (const start of [open, share]) {
      const said = inspect(await start({ dir, tls }).then(() => assert.fail(), Object));
      assert.match(said, /belongs in HOLDFAST_SECRET/);
      assert.ok(!said.includes(secret.slice(-12)), said);
    }
  }
});
