/**
 * Compiles a solution to WebAssembly. The work is done in a temporary copy of this package's
 * folder `go`, into which the program `prepare` writes the student's instrumented code.
 */

import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { NoVerdict } from "../no-verdict.ts";
import type { Place, Traits } from "../subject.ts";
import { exportGlobals } from "./export-globals.ts";
import { findToolchain, runGo, type Toolchain } from "./toolchain.ts";

const GUEST = fileURLToPath(new URL("../../../go", import.meta.url));
/** The versions of Go that our own code needs, that changed loops, and that changed timers. */
const [GUEST_MINOR, NEW_LOOPS, NEW_TIMERS] = [15, 22, 23];
/** If the student's own build works, Go's cache has every module that the code needs. */
const OFFLINE = { GOTOOLCHAIN: "local", GOPROXY: "off", GOSUMDB: "off" };

/** A compiled solution. It can be sent to a worker. */
export interface Program {
  readonly module: WebAssembly.Module;
  readonly glue: string;
  readonly goVersion: string;
  /** In 2021 and 2022, the service asks `CondInstallSnapshot` before it installs a snapshot. */
  readonly edition: Traits & { readonly asksBeforeInstall: boolean };
  readonly places: readonly Place[];
  /** Such as `ticker lock 2`. Unlike a number, this name survives edits of other functions. */
  readonly placeNames: readonly string[];
}

/** What `prepare` prints. */
interface Prepared extends Pick<Program, "edition" | "places"> {
  /** Whether the code imports a package that is neither Go's nor in the student's tree. */
  readonly needsModules: boolean;
  /** Where a goroutine captures a loop variable. Undefined if the code has no such line. */
  readonly capturedAt?: string;
}

/** Only reads the folder. Throws {@link NoVerdict} if it has no solution that compiles. */
export async function build(given: string): Promise<Program> {
  const folder = solutionFolder(given);
  const toolchain = await findToolchain(folder);
  const { moduleFile, glue, version: goVersion } = toolchain;
  const original = moduleFile === undefined ? "" : readFileSync(moduleFile, "utf8");
  const wanted = wantedMinor(original, toolchain);
  const advice =
    wanted > toolchain.minor ? `. Its go.mod asks for Go 1.${wanted}, so install that first` : "";
  const temporary = mkdtempSync(path.join(tmpdir(), "your-raft-"));
  const copy = path.join(temporary, "lab");
  const go = (cwd: string, args: string[], target = {}): Promise<string> =>
    runGo(path.join(toolchain.root, "bin", "go"), args, {
      cwd,
      env: { GOROOT: toolchain.root, ...OFFLINE, GOTMPDIR: temporary, ...target },
      failure: `Your code doesn't compile with Go ${goVersion}${advice}`,
    });
  try {
    cpSync(GUEST, copy, { recursive: true });
    const name = /^module\s+"?([^\s"]+)/m.exec(original)?.[1] ?? "";
    const top = path.dirname(moduleFile ?? folder);
    const prepared: Prepared = JSON.parse(
      await go(GUEST, ["run", "./prepare", folder, name, top, copy]),
    );
    writeFileSync(path.join(copy, "go.mod"), moduleText(original, prepared, toolchain));
    const sums = path.join(top, "go.sum");
    if (existsSync(sums)) writeFileSync(path.join(copy, "go.sum"), readFileSync(sums));
    const flags = ["-trimpath", "-ldflags=-s -w", "-mod=mod"];
    await go(copy, ["build", ...flags, "-o", "server.wasm", "./server"], {
      GOOS: "js",
      GOARCH: "wasm",
    });
    const module = await WebAssembly.compile(
      exportGlobals(readFileSync(path.join(copy, "server.wasm"))),
    );
    const { edition, places } = prepared;
    return { module, glue, goVersion, edition, places, placeNames: namesOf(places) };
  } finally {
    rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  }
}

function solutionFolder(given: string): string {
  if (hasSolution(given)) return realpathSync(given);
  const nearby = ["src/raft1", "src/raft", "raft1", "raft", "..", "../raft1", "../raft"]
    .map((relative) => path.join(given, relative))
    .find(hasSolution);
  const problem = existsSync(given) ? "is not a folder with the lab's func Make" : "doesn't exist";
  throw new NoVerdict(
    `${given} ${problem}. Give the folder of your raft.go, such as ${nearby ?? "6.5840/src/raft1"}`,
  );
}

function hasSolution(folder: string): boolean {
  try {
    return readdirSync(folder)
      .filter((name) => /^[^._].*\.go$/.test(name))
      .some((name) => /^\s*func\s+Make\s*\(/m.test(readFileSync(path.join(folder, name), "utf8")));
  } catch {
    return false;
  }
}

/** Without a go.mod, the newest language is assumed, because its loops and timers forgive more. */
function wantedMinor(original: string, toolchain: Toolchain): number {
  return Number(/^go\s+1\.(\d+)/m.exec(original)?.[1] ?? toolchain.minor);
}

/** Keeps the version of the language, because the meaning of loops and timers depends on it. */
function moduleText(original: string, prepared: Prepared, toolchain: Toolchain): string {
  const wanted = wantedMinor(original, toolchain);
  const lacks = (minor: number): boolean => toolchain.minor < minor && minor <= wanted;
  const loop = lacks(NEW_LOOPS) ? prepared.capturedAt : undefined;
  if (loop !== undefined || lacks(NEW_TIMERS)) {
    const what = loop === undefined ? "timers" : `the loop variable at ${loop}`;
    throw new NoVerdict(
      `Your go.mod asks for Go 1.${wanted}, and Go ${toolchain.version} treats ${what} differently. Install Go 1.${wanted} or newer`,
    );
  }
  const minor = Math.max(GUEST_MINOR, Math.min(wanted, toolchain.minor));
  // Go would download even the modules that only the tester needs.
  const rest = prepared.needsModules ? original.replace(/^(module|go|toolchain)\s.*/gm, "") : "";
  const absolute = (to: string): string =>
    JSON.stringify(path.resolve(toolchain.moduleFile ?? "", "..", to));
  return `module lab\n\ngo 1.${minor}\n${rest.replace(/(?<==>\s*)\.\S*/g, absolute)}`;
}

function namesOf(places: readonly Place[]): string[] {
  const counts = new Map<string, number>();
  return places.map(({ kind, within = "" }) => {
    const name = `${within} ${kind}`.trim();
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  });
}
