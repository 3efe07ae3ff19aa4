/** Each mistake with TLS ends in one clear sentence on the node that can act. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import {
  CertificateAuthority,
  type CertificateFiles,
  type CertificateOptions,
  eventually,
  freePorts,
} from "@holdfast/testkit";
import type { Logger } from "holdfast/replica";
import { openPlain, type PlainNode, plainMachine } from "./plain-node.ts";

const counter = plainMachine({
  initial: () => 0,
  apply: (total: number, add: number) => ({ state: total + add, result: total + add }),
});

let dir: string;
let ca: CertificateAuthority;
let otherCa: CertificateAuthority;
let ours: CertificateFiles;
let theirs: CertificateFiles;
/** Trusts both CAs. */
let bothCas: string;

before(async () => {
  dir = await mkdtemp(join(tmpdir(), "holdfast-tls-"));
  ca = new CertificateAuthority(dir);
  otherCa = new CertificateAuthority(dir, "other-ca");
  ours = ca.sign("ours");
  theirs = otherCa.sign("theirs");
  bothCas = join(dir, "both.crt");
  writeFileSync(bothCas, [ca, otherCa].map((one) => readFileSync(one.file, "utf8")).join(""));
});
after(() => rm(dir, { recursive: true, force: true }));

interface Side {
  readonly tls?: CertificateFiles;
  /** The host of node 2 in `peers`. Default: 127.0.0.1. */
  readonly hostOfTwo?: string;
}

/** Opens nodes 1 and 2, and waits until the log of each has all its lines. */
async function logsOf(
  t: TestContext,
  sides: readonly [Side, Side],
  expected: readonly [readonly RegExp[], readonly RegExp[]],
): Promise<void> {
  const home = await mkdtemp(join(dir, "nodes-"));
  const [one = 0, two = 0] = await freePorts(2);
  const logs: [string[], string[]] = [[], []];
  for (const [at, { tls, hostOfTwo = "127.0.0.1" }] of sides.entries()) {
    const keep = (_: object, line: string): unknown => logs[at]?.push(line);
    const log: Logger = { debug: () => {}, info: keep, warn: keep, error: keep };
    const node: PlainNode<number, number, number> = await openPlain({
      id: at + 1,
      dir: join(home, `${at + 1}`),
      listen: `127.0.0.1:${[one, two][at]}`,
      peers: { 1: `127.0.0.1:${one}`, 2: `${hostOfTwo}:${two}` },
      machine: counter,
      ...(tls ? { tls } : { secret: "none" }),
      log,
    });
    t.after(() => node.close());
  }
  for (const [at, patterns] of expected.entries()) {
    for (const pattern of patterns) {
      await eventually(`member ${at + 1} logs ${pattern}, not only ${logs[at]}`, () =>
        (logs[at] ?? []).some((line) => pattern.test(line)),
      );
    }
  }
}

describe("two nodes", { concurrency: true }, () => {
  test("with certificates of one CA connect and elect a leader", async (t) => {
    const leads = /^(leads|follows member \d in) term/;
    await logsOf(t, [{ tls: ours }, { tls: ours }], [[leads], [leads]]);
  });

  test("with different CAs: both name the certificate of the other", async (t) => {
    const line = (id: number): RegExp =>
      RegExp(
        `^can't connect to member ${id}: its certificate isn't signed by the CA of this member$`,
      );
    await logsOf(t, [{ tls: ours }, { tls: theirs }], [[line(2)], [line(1)]]);
  });

  test("and one doesn't know the other's CA: it says so, and the other refers to it", async (t) => {
    const two = { ...theirs, caFile: bothCas };
    await logsOf(
      t,
      [{ tls: ours }, { tls: two }],
      [
        [/^rejected 127\.0\.0\.1 port \d+: its certificate isn't signed by the CA of this member$/],
        [/^can't connect to member 1: it is still starting, or its log says why$/],
      ],
    );
  });

  test("with different host names in `peers`: the log has both names", async (t) => {
    const two = ca.sign("d2", { names: "DNS:localhost" });
    const fault = "its certificate is for DNS:localhost, not for 127\\.0\\.0\\.1$";
    await logsOf(
      t,
      [{ tls: ours }, { tls: two, hostOfTwo: "localhost" }],
      [
        [
          RegExp(`^can't connect to member 2: ${fault}`),
          RegExp(`^rejected 127\\.0\\.0\\.1 port \\d+: it says that it is member 2, but ${fault}`),
        ],
        [/^can't connect to member 1: it is still starting, or its log says why$/],
      ],
    );
  });

  test("of which only one uses TLS: both say so", async (t) => {
    const why = "one of the two uses TLS or a secret and the other doesn't: give all members `tls`";
    const lines = (other: number): RegExp[] => [
      RegExp(`^can't connect to member ${other}: ${why}`),
      RegExp(`^rejected 127\\.0\\.0\\.1 port \\d+: ${why}`),
    ];
    await logsOf(t, [{ tls: ours }, {}], [lines(2), lines(1)]);
  });
});

describe("openPlain rejects with TLS_UNUSABLE", () => {
  const rejects = async (tls: CertificateFiles, message: RegExp): Promise<void> => {
    const address = "127.0.0.1:0";
    const options = { id: 1, dir: join(dir, "never"), listen: address, peers: { 1: address } };
    await assert.rejects(openPlain({ ...options, machine: counter, tls }), {
      name: "TlsError",
      code: "TLS_UNUSABLE",
      message,
    });
  };

  const certificates: readonly (readonly [string, CertificateOptions, RegExp])[] = [
    [
      "has expired",
      { days: -1 },
      /^The certificate in \S+x\.crt has expired, or a clock is wrong$/,
    ],
    [
      "is for another host",
      { names: "DNS:db.example" },
      /^The certificate in \S+ is for DNS:db\.example, not for 127\.0\.0\.1, this member's host in/,
    ],
    ["is only for servers", { usage: "serverAuth" }, /must allow both server and client/],
    ["is only for clients", { usage: "clientAuth" }, /must allow both server and client/],
  ];
  for (const [what, options, message] of certificates) {
    test(`if the certificate ${what}`, () => rejects(ca.sign("x", options), message));
  }

  test("if the CA of the node hasn't signed the certificate", async () => {
    const files = { ...ours, caFile: otherCa.file };
    await rejects(files, /^The certificate in \S+ isn't signed by the CA of this member$/);
  });

  test("if a file can't be read, or has something else in it", async () => {
    const good = ca.sign("y");
    const { certificateFile, keyFile } = good;
    const missing = join(dir, "missing.pem");
    for (const name of ["certificateFile", "keyFile", "caFile"]) {
      await rejects({ ...good, [name]: missing }, /^A file can't be read: ENOENT.*missing\.pem/);
    }
    await rejects(
      { ...good, certificateFile: keyFile },
      /y\.key has no certificate in PEM format$/,
    );
    await rejects({ ...good, keyFile: certificateFile }, /y\.crt has no private key in PEM format/);
    await rejects({ ...good, caFile: keyFile }, /y\.key has no certificate in PEM format$/);
    const other = ca.sign("z");
    const mismatch = /^The key in \S+z\.key doesn't belong to the certificate in \S+y\.crt$/;
    await rejects({ ...good, keyFile: other.keyFile }, mismatch);
  });
});
