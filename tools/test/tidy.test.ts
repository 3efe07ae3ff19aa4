/** Each tidy rule fires on what breaks it, at the right line, and on nothing else. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { RULES, tidy } from "../src/tidy.ts";

const HEADER = "/** What this file is for. */\n";
const CORE = "packages/raft/src/log.ts";
const NODE = "packages/node/src/disk.ts";
const TEST = "packages/raft/test/log.test.ts";
const ASSEMBLY = "packages/member/src/create-member.ts";
const ATTACH = "  machine.attach({\n    replica,\n    wake: () =>\n      upkeep.wake(),\n  });\n";
const DRIVER = "packages/replica/src/driver/driver.ts";
const WAL = `export interface Watcher {
  opened(): void;
}
export class Wal {
  bytes: number = 0;
  onFull: () => void = () => {};
  onSync: (() => void) | undefined;
  watcher: Watcher | undefined;
  economize(coveredTo: () => number): void {
    this.#coveredTo = coveredTo;
  }
}
`;
const LINK = "  health.backups = backups;\n";

/** A small project without problems. */
const CLEAN: Readonly<Record<string, string>> = {
  "tools/layers.json": `{
    "mayDependOn": { "@x/raft": [], "x": ["@x/raft", "ws"] },
    "raftLayers": [["entry"], ["log"]],
    "oldDataImporters": { "packages/kv/src/old-data": "packages/kv/src/open.ts" },
    "replicaFloors": [["ports.ts", "store"], ["driver"]],
    "replicaUpwardImports": { "ports.ts -> store/wal.ts": "A reason." },
    "replicaUpwardLinks": { "wal.onFull -> driver/driver.ts": "A reason." },
    "libraryFloors": [["waiting"], ["client", "handle"]],
    "libraryUpwardImports": { "client/calls.ts -> handle/kv.ts": "A reason." },
    "nodeFloors": [["disk.ts", "system"], ["host"], ["sharing"]],
    "nodeUpwardImports": { "host/notices.ts -> sharing/worker.ts": "A reason." },
    "memberUpwardLinks": { "health.backups -> a.ts": "A reason.", "machine.attach.wake -> b.ts": "A reason." },
    "memberFloors": [["state"], ["calls", "store", "create-member.ts"]],
    "memberUpwardImports": { "state/part.ts -> store/quota.ts": "A reason." }
  }`,
  "docs/internals/bug-catalogue.md": "| id | bug |\n| --- | --- |\n| A1 | ... |\n| A2 | ... |\n",
  "docs/internals/faults.md": "| id | fault |\n| --- | --- |\n| `disk-full` | ... |\n",
  "packages/raft/package.json": `{ "name": "@x/raft" }`,
  "packages/raft/src/entry.ts": `${HEADER}export const a: number = 1;\n`,
  [CORE]: `${HEADER}export { a } from "./entry.ts";\n`,
  [TEST]: `${HEADER}test("a", () => a);\n`,
  "packages/node/package.json": `{ "name": "x", "dependencies": { "@x/raft": "1", "ws": "1" } }`,
  [NODE]: HEADER,
  "packages/member/src/state/part.ts": `${HEADER}import { a } from "../store/quota.ts";\n`,
  "packages/replica/src/ports.ts": `${HEADER}import type { A } from "./store/wal.ts";\n`,
  "packages/replica/src/store/wal.ts": HEADER + WAL,
  [DRIVER]: `${HEADER}wal.onFull = () => stop();\n`,
  "packages/library/src/client/calls.ts": `${HEADER}import { a } from "../handle/kv.ts";\n`,
  "packages/node/src/host/notices.ts": `${HEADER}import { a } from "../sharing/worker.ts";\n`,
  [ASSEMBLY]: HEADER + ATTACH + LINK,
  "packages/node/test/disk.test.ts": HEADER,
};

const fired = new Set<string>();

/** Checks the clean project with some files changed or, if undefined, removed. */
function check(changes: Readonly<Record<string, string | undefined>>, filesMin = 1) {
  const project = Object.entries({ ...CLEAN, ...changes }).flatMap(([path, text]) =>
    text === undefined ? [] : [{ path, text }],
  );
  const problems = tidy(project, filesMin);
  for (const { id } of RULES) {
    if (problems.some((problem) => problem.includes(` ${id}: `))) fired.add(id);
  }
  return problems;
}

/** Asserts that this text breaks the rule at this line, and no other rule. */
function breaks(rule: string, path: string, text: string, line = 2): void {
  const problems = check({ [path]: text });
  assert.equal(problems.length, 1, `${text}\n${problems.join("\n")}`);
  assert.ok(problems[0]?.startsWith(`${path}:${line} ${rule}: `), problems[0]);
}

function passes(path: string, text: string): void {
  assert.deepEqual(check({ [path]: text }), []);
}

describe("tidy", () => {
  after(() => {
    const untested = RULES.map(({ id }) => id).filter((id) => !fired.has(id));
    assert.deepEqual(untested, [], "rules that no test breaks");
  });

  test("tidy finds nothing in a clean project", () => {
    assert.deepEqual(check({}), []);
  });

  test("tidy fails if there are too few source files, or none for a rule", () => {
    assert.deepEqual(check({}, 12), []);
    assert.deepEqual(check({}, 13), ["found 12 source files, expected at least 13"]);
    const noCore = { "packages/raft/src/entry.ts": undefined, [CORE]: undefined };
    assert.deepEqual(check(noCore), ["core-layers covers no file"]);
  });

  test("old-data: only one file imports the readers of old data", () => {
    const text = `${HEADER}import { a } from "./old-data/format-1.ts";\n`;
    passes("packages/kv/src/open.ts", text);
    breaks("old-data", "packages/kv/src/store.ts", text);
  });

  test("package-dependencies: package.json declares only what the table allows", () => {
    const manifest = "packages/raft/package.json";
    for (const kind of ["dependencies", "peerDependencies"]) {
      const text = `{ "name": "@x/raft", "${kind}": { "ws": "1" } }`;
      breaks("package-dependencies", manifest, text, 1);
    }
    breaks("package-dependencies", manifest, `{ "name": "@x/unknown" }`, 1);
    passes(manifest, `{ "name": "@x/raft", "devDependencies": { "x": "1" } }`);
  });

  test("package-tests: every package has a test", () => {
    assert.deepEqual(check({ [TEST]: undefined }), [
      "packages/raft/package.json:1 package-tests: the package has no tests",
    ]);
  });

  test("core-layers: every module has a layer and imports only from lower ones", () => {
    breaks("core-layers", "packages/raft/src/entry.ts", `${HEADER}import { a } from "./log.ts";\n`);
    breaks("core-layers", CORE, `${HEADER}export type { a } from "./log.ts";\n`);
    breaks("core-layers", "packages/raft/src/extra.ts", HEADER, 1);
  });

  test("member-floors: a folder imports only from those before it, except as listed", () => {
    const importing = (path: string) => `${HEADER}import type { A } from "${path}";\n`;
    breaks("member-floors", "packages/member/src/state/a.ts", importing("../store/quota.ts"));
    breaks("member-floors", "packages/member/src/calls/deep/a.ts", importing("../../store/a.ts"));
    breaks("member-floors", "packages/member/src/states/a.ts", HEADER, 1);
    passes("packages/member/src/store/a.ts", importing("../calls/a.ts"));
    passes("packages/member/src/store/deep/a.ts", importing("../a.ts"));
  });

  test("member-exceptions: the list has at most ten imports, and none that is gone", () => {
    assert.match(
      check({ "packages/member/src/state/part.ts": HEADER }).join(),
      /is no upward import$/,
    );
    const layers = JSON.parse(CLEAN["tools/layers.json"] ?? "");
    for (let nth = 0; nth < 10; nth++) layers.memberUpwardImports[nth] = "A reason.";
    breaks("member-exceptions", "tools/layers.json", JSON.stringify(layers), 1);
  });

  test("member-links: what the assembly hands to a finished part is listed, and nothing else", () => {
    breaks("member-links", ASSEMBLY, `${HEADER}  health.votes = votes;\n${ATTACH}${LINK}`);
    breaks("member-links", ASSEMBLY, HEADER + ATTACH.replace("replica", "votes") + LINK);
    breaks("member-links", ASSEMBLY, HEADER + ATTACH, 1);
  });

  test("replica-floors: the store can't import the running core, not even its types", () => {
    const importing = (path: string) => `${HEADER}import type { A } from "${path}";\n`;
    breaks("replica-floors", "packages/replica/src/store/a.ts", importing("../driver/a.ts"));
    breaks("replica-floors", "packages/replica/src/extra.ts", HEADER, 1);
    passes("packages/replica/src/driver/a.ts", importing("../store/a.ts"));
  });

  test("replica-exceptions: the list has no import that is gone", () => {
    assert.match(check({ "packages/replica/src/ports.ts": HEADER }).join(), /is no upward import$/);
  });

  test("replica-links: each callback that a lower floor is given is listed, and nothing else", () => {
    const withLine = (line: string) => check({ [DRIVER]: `${CLEAN[DRIVER]}${line}\n` }).join();
    const lacks = (name: string) =>
      `tools/layers.json:1 replica-links: lacks the upward callback ${name} -> driver/driver.ts`;
    assert.equal(withLine("store.wal.onSync = wake;"), lacks("wal.onSync"));
    assert.equal(withLine("this.wal.watcher = this;"), lacks("wal.watcher"));
    assert.equal(withLine("wal.economize(() => 1);"), lacks("wal.economize"));
    assert.equal(withLine("wal.bytes = 1;"), "");
    passes("packages/replica/src/store/a.ts", `${HEADER}wal.onSync = wake;\n`);
    assert.match(check({ [DRIVER]: HEADER }).join(), /replica-links: lists wal.onFull .* is gone$/);
  });

  test("library-floors, node-floors: an import points down or to the left, except as listed", () => {
    const importing = (path: string) => `${HEADER}import type { A } from "${path}";\n`;
    breaks("library-floors", "packages/library/src/waiting/a.ts", importing("../client/a.ts"));
    breaks("library-floors", "packages/library/src/client/a.ts", importing("../handle/kv.ts"));
    breaks("library-floors", "packages/library/src/extra.ts", HEADER, 1);
    passes("packages/library/src/handle/a.ts", importing("../client/a.ts"));
    breaks("node-floors", "packages/node/src/host/a.ts", importing("../sharing/worker.ts"));
    breaks("node-floors", NODE, `${HEADER}await import("./host/a.ts");\n`);
    breaks("node-floors", "packages/node/src/extra/a.ts", HEADER, 1);
    passes("packages/node/src/sharing/a.ts", importing("../host/a.ts"));
  });

  test("library-exceptions, node-exceptions: each has at most four, and each needs a reason", () => {
    for (const [home, importer] of [
      ["library", "client/calls.ts"],
      ["node", "host/notices.ts"],
    ]) {
      const gone = check({ [`packages/${home}/src/${importer}`]: HEADER });
      assert.match(gone.join(), /is no upward import$/);
      const layers = JSON.parse(CLEAN["tools/layers.json"] ?? "");
      const listed = layers[`${home}UpwardImports`];
      for (const name of Object.keys(listed)) listed[name] = "";
      assert.match(check({ "tools/layers.json": JSON.stringify(layers) }).join(), /points upward/);
      for (const name of [...Object.keys(listed), "a", "b", "c", "d"]) listed[name] = "A reason.";
      breaks(`${home}-exceptions`, "tools/layers.json", JSON.stringify(layers), 1);
    }
  });

  test("property-seeds: each run of fast-check has a seed of its own", () => {
    const seeded = "fc.assert(\n  property,\n  { numRuns: 9, seed: 1 },\n);\n";
    passes(TEST, HEADER + seeded);
    breaks("property-seeds", TEST, `${HEADER}fc.assert(property);\n${seeded}`);
    breaks("property-seeds", TEST, `${HEADER}await fc.assert(\n  of((seed) => {}),\n);\n${seeded}`);
  });

  test("line-width: comments end at column 100, except for URLs", () => {
    const comment = (length: number): string => `${HEADER}//${"x".repeat(length - 2)}\n`;
    passes(NODE, comment(100));
    breaks("line-width", NODE, comment(101));
    breaks("line-width", NODE, `${HEADER}const a = 1; // ${"x".repeat(99)}\n`);
    breaks("line-width", NODE, `${HEADER}/**\n * ${"x".repeat(99)}\n */\n`, 3);
    passes(NODE, `${HEADER}// https://example.org/${"x".repeat(100)}\n`);
    passes(NODE, `${HEADER}"${"x".repeat(100)}";\n`);
  });

  test("file-header: a file starts with a sentence", () => {
    breaks("file-header", NODE, "export {};\n", 1);
    breaks("file-header", NODE, "// What this file is for.\n", 1);
    breaks("file-header", NODE, "/** */\n", 1);
    breaks("file-header", NODE, "/** No period at the end */\n/** But here. */\n", 1);
    breaks("file-header", NODE, `\n${HEADER}`, 1);
    passes(NODE, "#!/usr/bin/env node\n/**\n * What this file\n * is for, e.g. a/b.\n */\n");
  });

  test("file-name: vague names fail for files, folders and parts of names", () => {
    for (const name of ["utils", "helper", "common", "misc", "disk-utils", "util/disk"]) {
      breaks("file-name", `packages/node/src/system/${name}.ts`, HEADER, 1);
    }
    passes("packages/node/src/system/utility-cost.ts", HEADER);
  });

  test("leftovers: marks for later work fail in every file except the lock file", () => {
    for (const mark of ["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]) {
      breaks("leftovers", "README.md", `Text.\n${mark}: later\n`);
      breaks("leftovers", NODE, `${HEADER}// ${mark}\n`);
      passes("package-lock.json", `{ "integrity": "${mark}" }`);
    }
  });

  test("machine-traces: home directories and registry hosts fail in every file", () => {
    const slash = "/";
    for (const folder of ["home", "root", "Users", "work"]) {
      const path = `${slash}${folder}${slash}me`;
      breaks("machine-traces", "README.md", `Text.\nRun ${path}/run\n`);
      breaks("machine-traces", NODE, `${HEADER}export const a = "${path}";\n`);
    }
    const lock = (host: string): string => `{\n"resolved": "https:${slash}/${host}/a.tgz" }\n`;
    breaks("machine-traces", "package-lock.json", lock("registry.example.org"));
    breaks("machine-traces", "package-lock.json", lock("npm.example.org"));
    passes("package-lock.json", lock("registry.npmjs.org"));
    passes("README.md", "https://example.org/home/me and a/root/b\n");
  });

  test("test-marks: tests that never run fail, a condition is fine", () => {
    for (const text of [
      `it.todo("a");`,
      `test("a", { skip: true }, () => {});`,
      `test("a", { skip: "later" }, () => {});`,
      `test("a", { only: true }, () => {});`,
    ]) {
      breaks("test-marks", TEST, `${HEADER}${text}\n`);
    }
    passes(TEST, `${HEADER}test("a", { skip: isWindows }, () => {});\n`);
  });

  test("cited-ids: cited bugs and faults must be in their documents", () => {
    passes(NODE, `${HEADER}// A1, A1-A2, fault:disk-full, V8, S1 and S2, UTF-8, 0xA3, A3.5\n`);
    for (const id of ["A3", "A1-A9", "I-8", "fault:disk-fall"]) {
      breaks("cited-ids", NODE, `${HEADER}// (${id})\n`);
    }
    breaks("cited-ids", TEST, `${HEADER}test("A3 one", () => {});\n`);
    breaks("cited-ids", "README.md", "Text.\nSee fault:disk-fall.\n");
  });

  test("removals: a file that can destroy stored data must be on the list", () => {
    for (const call of ["this.#disk.remove(a)", "disk.create(a)", "view.rename(a, b)"]) {
      breaks("removals", NODE, `${HEADER}await ${call};\n`);
    }
    const text = `${HEADER}import { rmSync } from "node:fs";\nrmSync(a);\n`;
    breaks("removals", NODE, text, 3);
    passes(NODE, `${HEADER}peers.remove(a);\n`);
    const page = `[disk](../../${NODE})\n`;
    assert.deepEqual(check({ [NODE]: text, "docs/internals/removals.md": page }), []);
  });

  test("core-state: only the core changes its state", () => {
    for (const write of [
      "core.raft.role.electionAt = 0",
      "raft.term++",
      "raft.log.push(entry)",
      "Object.assign(this.#core.raft, other)",
    ]) {
      breaks("core-state", NODE, `${HEADER}${write};\n`);
      passes(CORE, `${HEADER}${write};\n`);
    }
    passes(NODE, `${HEADER}this.raft = raft.term === 1 && raft.commit >= 2;\n`);
  });

  test("links: linked files and headings, and documents in comments, must exist", () => {
    const page = "docs/guide/a.md";
    const good = "[a](../internals/faults.md) [b](../internals) [c](#its-kv) [d](https://a.org/b)";
    passes(page, `# It's \`kv\`\n${good}\n\`\`\`\ncalls[0](none)\n\`\`\`\n`);
    for (const link of [
      "[a](faults.md)",
      "[a](../internals/faults.md#b)",
      "[a](#b)",
      "[a]: b.md",
    ]) {
      breaks("links", page, `# A\n${link}\n`);
    }
    passes(NODE, `${HEADER}// See docs/internals/faults.md.\n`);
    breaks("links", NODE, `${HEADER}// See docs/faults.md.\n`);
  });
});
