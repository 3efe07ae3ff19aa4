/** Command lines and config files: valid settings, and errors that name the flag and value. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { InternalServerOptions } from "@holdfast/server";
import { tmpDir } from "@holdfast/testkit";
import {
  CLUSTER_FLAGS,
  clusterOptions,
  serveArguments,
} from "../src/local-cluster/cluster-plan.ts";
import { CliError, UsageError } from "../src/program/cli-error.ts";
import { describeFlags, parseFlags } from "../src/program/flags.ts";
import { SERVE_FLAGS, serveOptions } from "../src/serve/serve-options.ts";

const PEERS = "1=127.0.0.1:7101,2=127.0.0.1:7102,3=[::1]:7103";
const GOOD = ["--id=2", "--dir=d", "--client=http://127.0.0.1:7002", `--peers=${PEERS}`];

function serve(...argv: string[]): InternalServerOptions {
  return serveOptions(parseFlags("holdfast serve", SERVE_FLAGS, argv))
    .server as InternalServerOptions;
}

function usage(message: string | RegExp): object {
  return { code: "CLI_USAGE", exitCode: 2, message };
}

test("serve reads all settings and adds defaults", () => {
  assert.deepEqual(serve(...GOOD), {
    id: 2,
    dir: "d",
    listen: "127.0.0.1:7102",
    client: "127.0.0.1:7002",
    clientNames: [],
    peers: { 1: "127.0.0.1:7101", 2: "127.0.0.1:7102", 3: "[::1]:7103" },
    timing: {
      electionTimeoutMs: 1000,
      electionTimeoutMaxMs: 2000,
      heartbeatMs: 100,
      replaceAfterMs: 60_000,
    },
    snapshot: { everyEntries: 10_000 },
    etcd: {},
    requestTimeoutMs: 5000,
    priority: 1,
  });
  assert.equal(serve(...GOOD, "--priority=0").priority, 0);
  const sized = serve(...GOOD, "--quota-mb=3", "--history-mb=2");
  assert.deepEqual([sized.quotaBytes, sized.historyBytesMax], [3e6, 2e6]);
  const other = serve(...GOOD, "--listen", "0.0.0.0:1", "--election-timeout-ms", "300");
  assert.deepEqual(other.listen, "0.0.0.0:1");
  assert.deepEqual(other.timing, {
    electionTimeoutMs: 300,
    electionTimeoutMaxMs: 600,
    heartbeatMs: 30,
    replaceAfterMs: 60_000,
  });
});

test("client names come from the flag or the config file, and are passed to every server of a cluster", (t) => {
  assert.deepEqual(serve(...GOOD, "--client-names=db1.example, db1").clientNames, [
    "db1.example",
    "db1",
  ]);
  const file = join(tmpDir(t), "node.json");
  writeFileSync(file, JSON.stringify({ "client-names": "db1.example" }));
  assert.deepEqual(serve(...GOOD, `--config=${file}`).clientNames, ["db1.example"]);
  const options = clusterOptions(
    parseFlags("holdfast cluster", CLUSTER_FLAGS, ["--nodes=2", "--client-names=db1.example"]),
  );
  assert.ok(serveArguments(options, 2).includes("--client-names=db1.example"));
  for (const wrong of ["db1:7001", "http://db1", ","]) {
    assert.throws(() => serve(...GOOD, `--client-names=${wrong}`), {
      code: "CLI_USAGE",
      message: /^--client-names must be names without ports, like a\.example, got /,
    });
  }
});

test("--discover takes the place of --peers, and --id may then be a name or missing", () => {
  const flags = ["--discover=visits:7101", "--dir=/no/such/dir", "--client=http://127.0.0.1:7001"];
  assert.equal(serve(...flags, "--id=visits-2").id, 3);
  assert(serve(...flags).id >= 1000);
  assert.throws(() => serve(...flags, "--id=visits"), usage(/^--id must be a number, or a name/));
  assert.throws(() => serve(...flags, `--peers=${PEERS}`), usage(/^--discover replaces --peers/));
  assert.throws(() => serve("--discover=a:1,b:1"), usage(/^--discover must be one DNS name/));
});

test("with --discover too, there is no port for clients unless --client opens it", () => {
  const flags = ["--discover=visits:7101", "--dir=/no/such/dir"];
  assert.equal(serve(...flags).client, undefined);
  assert.equal(serve(...flags, "--client=http://0.0.0.0:2379").client, "0.0.0.0:2379");
});

test("--trace names a file for a server and a directory for a cluster", () => {
  assert.equal(serve(...GOOD, "--trace=t.ndjson").trace, "t.ndjson");
  const options = clusterOptions(
    parseFlags("holdfast cluster", CLUSTER_FLAGS, ["--nodes=2", "--trace=traces"]),
  );
  for (const id of [1, 2]) {
    const args = serveArguments(options, id);
    assert.ok(args.includes(`--trace=${join("traces", `node-${id}.ndjson`)}`), args.join(" "));
  }
});

test("the three files for TLS are only valid together", () => {
  const files = ["--tls-certificate=a.crt", "--tls-key=a.key", "--tls-ca=ca.crt"];
  assert.deepEqual(serve(...GOOD, ...files).tls, {
    certificateFile: "a.crt",
    keyFile: "a.key",
    caFile: "ca.crt",
  });
  for (const file of files) {
    const others = files.filter((one) => one !== file);
    assert.throws(() => serve(...GOOD, ...others), usage(`${file.split("=")[0]} is missing`));
  }
});

test("errors of serve name the unknown, repeated, missing or invalid flag", () => {
  const without = (name: string): string[] => GOOD.filter((flag) => !flag.startsWith(`--${name}`));
  const cases: [string[], string | RegExp][] = [
    [["--peer=x"], "Unknown flag --peer; see holdfast serve --help"],
    [["-x"], "Unknown flag -x; see holdfast serve --help"],
    [["extra"], "Unexpected argument extra; see holdfast serve --help"],
    [["--id=1", "--id=2"], "Flag --id appears twice; see holdfast serve --help"],
    [["--dir", "--id", "1"], "Flag --dir needs a value: DIR; see holdfast serve --help"],
    [["--dir"], "Flag --dir needs a value: DIR; see holdfast serve --help"],
    [["--help=yes"], "Flag --help takes no value; see holdfast serve --help"],
    [without("id"), "--id is missing"],
    [without("dir"), "--dir is missing"],
    [without("peers"), "--peers is missing"],
    [[...without("id"), "--id=4"], "--peers must include this member: --id is 4"],
    [[...without("id"), "--id=0"], /^--id must be a whole number from 1 to \d+, got 0$/],
    [[...without("id"), "--id=two"], /^--id must be a whole number from 1 to \d+, got two$/],
    [[...without("client"), "--client=7001"], "--client must be host:port, got 7001"],
    [[...without("peers"), "--peers=2"], "--peers must be like 1=host:port,2=host:port, got 2"],
    [[...without("peers"), "--peers=2=x"], "--peers must be host:port, got x"],
    [[...without("peers"), "--peers=2=a:1,2=a:2"], "--peers has member 2 twice"],
    [
      [...without("peers"), "--peers=1=a:1,2=a:1"],
      "--peers gives members 1 and 2 the same address",
    ],
    [
      [...GOOD, "--election-timeout-ms=200", "--heartbeat-ms=200"],
      "--heartbeat-ms must be a whole number from 1 to 199, got 200",
    ],
    [
      [...GOOD, "--election-timeout-ms=200", "--election-timeout-max-ms=200"],
      /^--election-timeout-max-ms must be a whole number from 201 /,
    ],
    [[...GOOD, "--snapshot-entries=-1"], /^--snapshot-entries must be .*, got -1$/],
    [[...GOOD, "--priority=101"], /^--priority must be .* from 0 to 100, got 101$/],
    [[...GOOD, "--quota-mb=0"], /^--quota-mb must be .*, got 0$/],
    [[...GOOD, "--history-mb=0"], /^--history-mb must be .*, got 0$/],
  ];
  for (const [argv, message] of cases)
    assert.throws(() => serve(...argv), usage(message), `${argv}`);
});

test("a config file uses the names of the flags, flags override it, and peers may be an object", (t) => {
  const file = join(tmpDir(t), "node.json");
  writeFileSync(
    file,
    JSON.stringify({
      id: 2,
      dir: "from-file",
      client: "http://127.0.0.1:7002",
      peers: { 1: "127.0.0.1:7101", 2: "127.0.0.1:7102" },
      "snapshot-entries": 5,
    }),
  );
  const options = serve("--config", file, "--dir", "from-flag");
  assert.equal(options.id, 2);
  assert.equal(options.dir, "from-flag");
  assert.equal(options.snapshot?.everyEntries, 5);
  assert.deepEqual(Object.keys(options.peers), ["1", "2"]);
});

test("flags and config files are read as people and their tools write them", (t) => {
  const clean = serve("--id=2", "--dir=a b", "--client=http://c:1", "--peers=1=a:7101,2=b:7101");
  const peers = '--peers="a:7101, http://b:7101/,"';
  assert.deepEqual(serve("--id", "2\r", "--dir", "'a b' ", "--client=http://c:1/", peers), clean);

  const file = join(tmpDir(t), "node.json");
  const text =
    '{\r\n"id": 2, "dir": "a b", "client": " http://c:1",\r\n"peers": {"1": "a:7101", "2": "b:7101"}\r\n}';
  for (const bytes of [text, `\ufeff${text}`]) {
    writeFileSync(file, bytes);
    assert.deepEqual(serve("--config", `${file}\r`), clean);
  }
  const others = [
    Buffer.from(text, "utf16le"),
    Buffer.from(`\ufeff${text}`, "utf16le"),
    Buffer.from(text.replace("a b", "größe"), "latin1"),
  ];
  for (const bytes of others) {
    writeFileSync(file, bytes);
    assert.throws(() => serve("--config", file), /node\.json: it is not text in UTF-8/);
  }
  writeFileSync(file, '{ "id": 2, }');
  assert.throws(() => serve("--config", file), /node\.json is not JSON/);
});

test("errors in a config file name the file and the setting", (t) => {
  const file = join(tmpDir(t), "node.json");
  assert.throws(
    () => serve("--config", file),
    (error: unknown) =>
      error instanceof CliError && !(error instanceof UsageError) && error.message.includes(file),
  );
  const cases: [string, RegExp][] = [
    ["{", /is not JSON/],
    ["[]", /is not a JSON object$/],
    ['{"peer": "x"}', /has an unknown setting: peer$/],
    ['{"id\u00a0": 1}', /has an unknown setting: "id\\u00a0"$/],
    ['{"id":\u00a01}', /is not JSON: .*\\u00a0/],
    ['{"dir": " "}', /has an empty value for dir$/],
    ['{"config": "x"}', /has an unknown setting: config$/],
    ['{"id": true}', /has a value of the wrong type for id$/],
    ['{"peers": ["a:1"]}', /has a value of the wrong type for peers$/],
    ['{"id": 1.5}', /^--id must be .*, got 1.5$/],
  ];
  for (const [text, message] of cases) {
    writeFileSync(file, text);
    assert.throws(() => serve("--config", file), usage(message), text);
  }
});

test("cluster chooses ports and directories, and builds valid command lines for serve", () => {
  const settings = parseFlags("holdfast cluster", CLUSTER_FLAGS, [
    "--nodes=2",
    "--port=8001",
    "--snapshot-entries=7",
  ]);
  const options = clusterOptions(settings);
  const [name, ...argv] = serveArguments(options, 2);
  assert.equal(name, "serve");
  const server = serve(...argv);
  assert.equal(server.id, 2);
  assert.equal(server.dir, join("data", "node-2"));
  assert.deepEqual(server.client, "127.0.0.1:8002");
  assert.deepEqual(server.listen, "127.0.0.1:8102");
  assert.deepEqual(Object.keys(server.peers), ["1", "2"]);
  assert.equal(server.snapshot?.everyEntries, 7);
  assert.equal(server.timing?.electionTimeoutMs, 500);
});

test("the live page uses the port below the servers, another one, or none", () => {
  const pageOf = (...argv: string[]): unknown =>
    clusterOptions(parseFlags("holdfast cluster", CLUSTER_FLAGS, argv)).page;
  assert.deepEqual(pageOf("--port=8001"), { host: "127.0.0.1", port: 8000 });
  assert.deepEqual(pageOf("--page-port=9000"), { host: "127.0.0.1", port: 9000 });
  assert.equal(pageOf("--page-port=0"), undefined);
  for (const port of [7002, 7103]) {
    const message = `--page-port must not be the port of a member, got ${port}`;
    assert.throws(() => pageOf(`--page-port=${port}`), usage(message));
  }
});

test("cluster rejects invalid sizes and ports", () => {
  const plan = (...argv: string[]): unknown =>
    clusterOptions(parseFlags("holdfast cluster", CLUSTER_FLAGS, argv));
  assert.throws(
    () => plan("--nodes=0"),
    usage("--nodes must be a whole number from 1 to 9, got 0"),
  );
  assert.throws(() => plan("--port=65500"), usage("--port is too high for 3 members, got 65500"));
  assert.throws(
    () => plan("--port=x"),
    usage("--port must be a whole number from 1 to 65535, got x"),
  );
});

test("describeFlags lists every flag", () => {
  const rows = describeFlags(SERVE_FLAGS).split("\n");
  assert.equal(rows.length, SERVE_FLAGS.length + 1);
  for (const flag of SERVE_FLAGS) assert.ok(rows.some((row) => row.includes(`--${flag.name} `)));
});
