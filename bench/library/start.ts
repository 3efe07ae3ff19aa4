/**
 * How long a program takes from its start to the first answered command, above `node -e ""`. The
 * packages are packed and installed as users get them.
 */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installPacked } from "../harness/packed.ts";
import { handOver, printTable, type Row } from "../harness/report.ts";
import { inScratchDirectory } from "../harness/scratch-directory.ts";
import { median } from "../harness/statistics.ts";

const STARTS = 21;
const TARGET_MS = 150;

const END =
  "const { user, system } = process.cpuUsage(); console.log(user + system); process.exit();";
const PROGRAM = `
import { machine, open } from "holdfast";
const commands = { add: (state, n) => (state.total += n) };
const counter = machine({ state: () => ({ total: 0 }), commands });
const cluster = await open({ dir: "data", machine: counter });
await cluster.do.add(1);
`;
const PROGRAMS = { "node alone": "", "import only": `import "holdfast";`, "first answer": PROGRAM };

interface Start {
  readonly ms: number;
  readonly cpuMs: number;
}

function start(dir: string, code: string): Start {
  rmSync(join(dir, "data"), { recursive: true, force: true });
  writeFileSync(join(dir, "program.js"), code + END);
  const began = performance.now();
  const options = { cwd: dir, encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ["program.js"], options);
  const ms = performance.now() - began;
  if (status !== 0) throw new Error(`The program failed: ${stderr}`);
  return { ms, cpuMs: Number(stdout) / 1000 };
}

/** The folders of a package and of all that it needs. */
function foldersOf(modules: string, name: string): readonly string[] {
  const found = new Set([name]);
  for (const one of found) {
    const { dependencies = {} } = JSON.parse(
      readFileSync(join(modules, one, "package.json"), "utf8"),
    ) as { readonly dependencies?: object };
    for (const dependency of Object.keys(dependencies)) found.add(dependency);
  }
  return [...found].map((one) => join(modules, one));
}

function bytesIn(folder: string): number {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => statSync(join(folder, name)))
    .reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0);
}

function measure(dir: string): readonly Row[] {
  const starts = new Map<string, Start[]>();
  for (let round = 0; round < STARTS; round++) {
    for (const [name, code] of Object.entries(PROGRAMS)) {
      starts.set(name, [...(starts.get(name) ?? []), start(dir, code)]);
    }
  }
  return [...starts].map(([name, all]) => ({
    program: name,
    ms: median(all.map(({ ms }) => ms)),
    cpuMs: median(all.map(({ cpuMs }) => cpuMs)),
  }));
}

await inScratchDirectory(async (dir) => {
  installPacked(dir);
  const rows = measure(dir);
  const [alone] = rows;
  const above = (row: Row, of: string): string =>
    (Number(row[of]) - Number(alone?.[of])).toFixed(0);
  printTable(
    ["start", "ms", "above node", "CPU ms", "above node"],
    rows.map((row) => [
      String(row["program"]),
      Number(row["ms"]).toFixed(0),
      above(row, "ms"),
      Number(row["cpuMs"]).toFixed(0),
      above(row, "cpuMs"),
    ]),
  );
  console.log(`target for the first answer: ${TARGET_MS} ms above node`);
  const folders = foldersOf(join(dir, "node_modules"), "holdfast");
  const bytes = folders.reduce((sum, folder) => sum + bytesIn(folder), 0);
  console.log(`installed: ${folders.length} packages, ${(bytes / 1e6).toFixed(1)} MB`);
  handOver([...rows, { packages: folders.length, bytes }]);
});
