/** Files of certificates, keys and lists, as people join and copy them, and as they get damaged. */

import assert from "node:assert/strict";
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { Random } from "@holdfast/virtual";
import { TlsError } from "holdfast";
import { pemText } from "../src/tls/chain.ts";
import { pemIn } from "../src/tls/credentials.ts";
import { authorityOf } from "../src/tls/revocation-list.ts";
import { listBlocksIn, listsIn, pairOf, parseTlsFile, readBytes } from "../src/tls/tls-file.ts";
import { pick } from "./arbitrary-json.ts";
import { CERTIFICATE, KEY, LIST, OTHER_LIST } from "./tls-samples.ts";

const LISTS = [LIST, OTHER_LIST];

const der = (pem: string): Buffer => Buffer.from(pem.replace(/-----.+-----/g, ""), "base64");
const wide = (pem: string): Buffer => Buffer.from(pem.replaceAll("\n", "\r\n"), "utf16le");
const cat = (...parts: (string | Buffer)[]): Buffer =>
  Buffer.concat(parts.map((part) => Buffer.from(part)));

const FORMS: Readonly<Record<string, (pem: string) => string | Buffer>> = {
  plain: (pem) => pem,
  "no final line end": (pem) => pem.trimEnd(),
  CRLF: (pem) => pem.replaceAll("\n", "\r\n"),
  "CR alone": (pem) => `# From a Mac\n${pem}`.replaceAll("\n", "\r"),
  "byte order mark": (pem) => `\ufeff${pem}`,
  "attributes before it": (pem) =>
    `Bag Attributes\n    localKeyID: 01 00\nsubject=CN = Größe\n${pem}`,
  "spaces around its lines": (pem) => pem.replace(/^.+$/gm, "    $& "),
};

/** What was found, in a form that can be compared. */
function contentOf(bytes: Buffer): readonly string[] {
  const { certificates, keys, lists } = parseTlsFile(bytes, "file");
  return [
    ...certificates,
    ...keys.map((key) => `${key.export({ type: "pkcs8", format: "pem" })}`),
    ...lists.map((list) => pemText("X509 CRL", list.bytes)),
  ];
}

test("any form may follow any other, and each block is read", () => {
  for (const [first, write] of Object.entries(FORMS)) {
    assert.deepEqual(contentOf(cat(write(KEY), write(CERTIFICATE))), [CERTIFICATE, KEY], first);
    for (const [second, append] of Object.entries(FORMS)) {
      const bytes = cat(write(LIST), append(OTHER_LIST));
      assert.deepEqual(contentOf(bytes), LISTS, `${first}, then ${second}`);
    }
  }
});

test("a file may be DER", () => {
  assert.deepEqual(contentOf(cat(...[KEY, CERTIFICATE, ...LISTS].map(der))), [
    CERTIFICATE,
    KEY,
    ...LISTS,
  ]);
});

test("another encoding or wrapping is refused with the name of the file, and isn't quoted", () => {
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    [wide(`\ufeff${KEY}`), /not text in UTF-8/],
    [wide(KEY), /not text in UTF-8/],
    [cat(CERTIFICATE, wide(KEY).swap16()), /not text in UTF-8/],
    [cat(CERTIFICATE, der(KEY)), /not text in UTF-8/],
    [cat(der(CERTIFICATE), KEY), /the DER at byte \d+ is/],
    [cat(KEY).toString("base64"), /line 1 has base64 outside/],
    [JSON.stringify(KEY), /line 1 has a BEGIN or END line that is damaged, shares its line/],
    [KEY.replaceAll("\n", " "), /line 1 has a BEGIN or END line that is damaged, shares its line/],
    [`# The next one${KEY}`, /line \d has a BEGIN or END line/],
  ];
  for (const [content, cause] of cases) {
    const isExplained = ({ message }: Error): boolean =>
      message.startsWith("file can't be read: ") && cause.test(message) && !/\w{20}/.test(message);
    assert.throws(() => contentOf(cat(content)), isExplained, `${cause}`);
  }
});

test("a long file of lists is split over several turns of the event loop", async () => {
  const bytes = cat(`${"# Größe\n".repeat(200_000)}${LIST}`);
  let turns = 0;
  const count = (): void => {
    turns++;
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  const blocks = await listBlocksIn(bytes, "file").finally(() => clearImmediate(next));
  assert.deepEqual(listsIn(blocks, "file")[0]?.bytes, der(LIST));
  assert.ok(turns >= 3, `${turns} turns`);
});

test("comments stay comments, also a certificate that is commented out", () => {
  const prose = "Paste all from -----BEGIN CERTIFICATE----- to -----END CERTIFICATE----- here.\n";
  const hash = `==========\nSHA-256: ${"0123456789abcdef".repeat(4)}\n`;
  const parameters =
    "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
  for (const comment of [CERTIFICATE.replace(/^/gm, "# "), prose, hash, parameters]) {
    assert.deepEqual(contentOf(cat(comment, "\n", CERTIFICATE, comment)), [CERTIFICATE]);
  }
  assert.deepEqual(contentOf(cat(`\ufeff# Főtanúsítvány のものは上\n${CERTIFICATE}`)), [
    CERTIFICATE,
  ]);
});

test("what isn't understood is refused with its place and the cause", () => {
  const next = LIST.split("\n").length;
  const cases: readonly (readonly [string | Buffer, string])[] = [
    [OTHER_LIST.slice(0, 100), `the X509 CRL at line ${next} is cut off`],
    [OTHER_LIST.slice(0, 100) + LIST, `the X509 CRL at line ${next} is cut off`],
    ["-----BEG", `line ${next} has a BEGIN or END line that is damaged`],
    ["---", `line ${next} is cut off`],
    [`# The next${OTHER_LIST.replaceAll("\n", " ")}`, `line ${next} has a block within a comment`],
    [der(OTHER_LIST).subarray(0, 1), `line ${next} is cut off`],
    // A short key in DER begins with bytes that are valid UTF-8.
    [Buffer.of(0x30, 0x77, 2, 1, 1, 4), `line ${next} has a control character`],
    [OTHER_LIST.replaceAll("-----", "—–"), `line ${next + 1} has base64 outside of BEGIN and END`],
    [cat(OTHER_LIST).toString("base64"), `line ${next} has base64 outside of BEGIN and END`],
    [`b.crl:${cat(OTHER_LIST).toString("base64")}`, `line ${next} has base64 outside of BEGIN`],
    [
      `<crl>${der(OTHER_LIST).toString("base64")}</crl>`,
      `line ${next} has base64 outside of BEGIN`,
    ],
    [
      der(OTHER_LIST).toString("base64").replace(/.{48}/g, "$&\n"),
      `line ${next} has base64 outside`,
    ],
    [OTHER_LIST.replace("\n", "\n> "), `line ${next + 1} has a character that isn't base64`],
    [OTHER_LIST.replace(/\n.{64}/, ""), `the X509 CRL at line ${next} is damaged`],
    [CERTIFICATE.replaceAll("CERTIFICATE", "X509 CRL"), `the X509 CRL at line ${next} is damaged`],
    [OTHER_LIST.replaceAll("X509 CRL", "PKCS7"), `the PKCS7 at line ${next} is not a certificate`],
    [CERTIFICATE.replace(/^-/gm, "#-"), `line ${next + 1} has base64 outside of BEGIN and END`],
    [Buffer.alloc(512), "it is not text in UTF-8"],
  ];
  for (const [rest, fault] of cases) {
    const isExplained = ({ message }: Error): boolean =>
      message.startsWith(`file can't be read: ${fault}`);
    assert.throws(() => contentOf(cat(LIST, rest)), isExplained, fault);
  }
  const after = (rest: Buffer) => () => contentOf(cat(der(LIST), rest));
  const place = `the DER at byte ${der(LIST).length}`;
  assert.throws(after(der(OTHER_LIST).subarray(0, 60)), RegExp(`${place} is cut off`));
  assert.throws(after(der(OTHER_LIST).fill(0, 60)), RegExp(`${place} is damaged`));
});

test("a file that is half written gives its whole blocks, and only if it ends after one", () => {
  for (const write of [cat, der]) {
    const [first, second] = [write(LIST), write(OTHER_LIST)];
    const whole = cat(first, second);
    for (let length = 0; length < whole.length; length++) {
      const lists = attempt(() => listsIn(whole.subarray(0, length), "file"));
      if (lists === undefined) continue;
      const missing = [first, whole][lists.length - 1]?.subarray(length).toString("latin1");
      assert.match(`${missing}`, /^\s*$/, `${length} bytes`);
      assert.ok(lists.length === 2 || length <= first.length, `${length} bytes`);
    }
  }
});

test("after any small damage, a file of lists is refused, or has each list, or one that isn't signed", () => {
  const authority = authorityOf(new X509Certificate(CERTIFICATE));
  const forms = Object.values(FORMS);
  const outcomes = { refused: 0, whole: 0, unsigned: 0 };
  for (let seed = 1; seed <= 3000; seed++) {
    const random = new Random(seed);
    const bytes = mutated(random, cat(...LISTS.map((list) => pick(random, forms)(list))));
    const lists = attempt(() => listsIn(bytes, "file"));
    const isSigned = lists?.every((list) => list.isSignedBy(authority));
    if (lists === undefined) {
      outcomes.refused++;
      continue;
    }
    outcomes[isSigned ? "whole" : "unsigned"]++;
    assert.equal(lists.length, 2, `seed ${seed}`);
    const serials = (all: typeof lists) =>
      all.map(({ serials }) => [serials.size, serials.has("11"), serials.has("22")]);
    const expected = serials(listsIn(cat(...LISTS), "file"));
    if (isSigned) assert.deepEqual(serials(lists), expected, `seed ${seed}`);
  }
  assert.ok(
    Object.values(outcomes).every((count) => count > 50),
    JSON.stringify(outcomes),
  );
});

test("after any small damage, a file with a certificate and a key is refused, or has both", () => {
  const forms = Object.values(FORMS);
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Random(seed);
    const bytes = mutated(
      random,
      cat(...[CERTIFICATE, KEY].map((one) => pick(random, forms)(one))),
    );
    const file = attempt(() => parseTlsFile(bytes, "file"));
    if (file === undefined) continue;
    assert.deepEqual([file.certificates.length, file.keys.length], [1, 1], `seed ${seed}`);
    attempt(() => pairOf(file, file));
  }
});

test("keys are read in their older formats, and one with a passphrase is named as such", () => {
  const { privateKey: rsa } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const { privateKey: curve } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const chain = parseTlsFile(cat(CERTIFICATE), "crt");
  for (const [key, type] of [
    [rsa, "pkcs1"],
    [curve, "sec1"],
    [curve, "pkcs8"],
  ] as const) {
    const pem = `${key.export({ type, format: "pem" })}`;
    assert.ok(parseTlsFile(der(pem), "key").keys[0]?.equals(key));
    const file = parseTlsFile(cat(pem, KEY), "key");
    assert.deepEqual(
      file.keys.map((one) => one.equals(key)),
      [true, false],
    );
    assert.equal(pairOf(chain, file).key, KEY);
    const locked = key.export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "word" });
    assert.throws(() => pairOf(chain, parseTlsFile(cat(locked), "key")), /without a passphrase/);
  }
});

test("one file may serve all options, and a list in another than its own is pointed out", () => {
  const contents = new Map([["all", cat(KEY, CERTIFICATE, LIST)]]);
  const files = { certificateFile: "all", keyFile: "all", caFile: "all" };
  const { cert, key, ca, unusedList } = pemIn(contents, { ...files, crlFile: "all" });
  assert.deepEqual([cert, key, ca, unusedList], [CERTIFICATE, KEY, CERTIFICATE, undefined]);
  assert.match(`${pemIn(contents, files).unusedList}`, /list at line \d+ of all has no effect/);
});

test("a key in place of the name of its file isn't quoted, and a folder is named", async () => {
  await assert.rejects(
    readBytes(KEY),
    /: An option for TLS has text in PEM format, but must name a file$/,
  );
  await assert.rejects(readBytes(tmpdir()), ({ message }: Error) => message.includes(tmpdir()));
});

/** Undefined if the file is refused. Any other error than `TlsError` fails the test. */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof TlsError) return undefined;
    throw error;
  }
}

/** Flips a bit, or removes, repeats, zeroes or inserts up to 16 bytes. */
function mutated(random: Random, bytes: Buffer): Buffer {
  const at = random.below(bytes.length);
  const end = Math.min(bytes.length, at + 1 + random.below(16));
  const [before, part, rest] = [
    bytes.subarray(0, at),
    bytes.subarray(at, end),
    bytes.subarray(end),
  ];
  const flipped = Buffer.from(part);
  flipped.writeUInt8(flipped.readUInt8(0) ^ (1 << random.below(8)));
  const noise = Buffer.from(part.map(() => random.below(256)));
  const zeros = Buffer.alloc(part.length);
  return cat(before, pick(random, [flipped, "", cat(part, part), zeros, cat(noise, part)]), rest);
}
