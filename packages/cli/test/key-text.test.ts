/** The command prints no private key that was given in place of a name. */

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";
import { tmpDir } from "@holdfast/testkit";
import { COMMANDS } from "../src/commands/all.ts";
import { parseArguments } from "../src/program/flags.ts";
import { etcdLaunch } from "../src/serve/etcd/etcd-launch.ts";
import { runHere } from "./in-process.ts";

const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
const PEM = privateKey.export({ format: "pem", type: "pkcs8" }).toString();
const BARE = privateKey.export({ format: "der", type: "pkcs8" }).toString("base64");
const TEXTS = [PEM, btoa(PEM), BARE];

function hasNoKey(said: unknown): boolean {
  const text = inspect(said, { depth: 9 });
  const traces = [BARE.slice(0, 8), BARE.slice(52, 62), btoa(PEM).slice(110, 120)];
  return traces.every((trace) => !text.includes(trace));
}

test("each flag that takes no data refuses a key without showing it", () => {
  for (const { call, flags } of COMMANDS) {
    for (const { name, value = "VALUE" } of flags) {
      if (/KEY|VALUE|PREFIX|JSON/.test(value)) continue;
      for (const text of TEXTS) {
        assert.throws(() => parseArguments(call, flags, [`--${name}=${text}`]), hasNoKey);
      }
    }
  }
});

test("etcd's flags, variables and config file refuse a key without showing it", async (t) => {
  const file = join(tmpDir(t), "etcd.yml");
  const isRefusal = (error: unknown): boolean => /private key/.test(`${error}`) && hasNoKey(error);
  for (const text of TEXTS) {
    for (const name of ["key-file", "peer-cert-file", "name", "cipher-suites", "config-file"]) {
      const variable = `ETCD_${name.toUpperCase().replaceAll("-", "_")}`;
      await assert.rejects(etcdLaunch([`--${name}=${text}`], {}, assert.fail), isRefusal);
      await assert.rejects(etcdLaunch([], { [variable]: text }, assert.fail), isRefusal);
    }
    writeFileSync(file, `peer-transport-security:\n  key-file: ${JSON.stringify(text)}\n`);
    await assert.rejects(etcdLaunch([`--config-file=${file}`], {}, assert.fail), isRefusal);
  }
});

test("a key as a config file, in one, or as a stray argument isn't shown", async (t) => {
  const file = join(tmpDir(t), "config");
  const refuse = async (...words: string[]): Promise<void> => {
    const ended = await runHere(words);
    assert.ok(ended.code !== 0 && hasNoKey(ended), ended.stderr);
  };
  for (const text of TEXTS) {
    for (const content of [text, `{ "tls-key": ${text} }`, JSON.stringify({ "tls-key": text })]) {
      writeFileSync(file, content);
      await refuse("serve", "--config", file);
      await refuse("serve", "--config-file", file);
    }
    await refuse("status", text);
    await refuse("serve", "--name=a", text);
  }
});
