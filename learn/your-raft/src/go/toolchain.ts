/** Finds and runs the student's installation of Go. */

import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { NoVerdict } from "../no-verdict.ts";

const MINOR_MIN = 19;
const INSTALL = `Install Go 1.${MINOR_MIN} or newer from https://go.dev/dl`;

/** The Go that the student's own commands would use in a folder. */
export interface Toolchain {
  /** Such as `1.22.3`. */
  readonly version: string;
  readonly minor: number;
  readonly root: string;
  /** The path of the folder's `go.mod`, if it has one. */
  readonly moduleFile: string | undefined;
  /** The text of `wasm_exec.js`, which only fits programs of the same version. */
  readonly glue: string;
}

/** Throws {@link NoVerdict} if Go is missing or too old. */
export async function findToolchain(folder: string): Promise<Toolchain> {
  const names = ["GOVERSION", "GOROOT", "GOMOD"];
  const answer = await runGo("go", ["env", ...names], { cwd: folder, failure: "Go doesn't start" });
  const [name = "", root = "", moduleFile = ""] = answer.split(/\r?\n/);
  const [version = "older", minor = "0"] = /1\.(\d+)\S*/.exec(name) ?? [];
  if (Number(minor) < MINOR_MIN) throw new NoVerdict(`${INSTALL}: yours is ${version}`);
  const glue = ["lib", "misc"]
    .map((top) => path.join(root, top, "wasm", "wasm_exec.js"))
    .find(existsSync);
  if (glue === undefined) throw new NoVerdict(`The Go in ${root} has no wasm_exec.js. ${INSTALL}`);
  return {
    version,
    minor: Number(minor),
    root,
    moduleFile: moduleFile.endsWith("go.mod") ? moduleFile : undefined,
    glue: readFileSync(glue, "utf8"),
  };
}

interface GoOptions {
  readonly cwd: string;
  readonly env?: Record<string, string>;
  /** What is said before Go's own message, if it fails. */
  readonly failure: string;
}

/** Returns the command's output. Settings that the student has for other builds don't apply. */
export function runGo(program: string, args: string[], options: GoOptions): Promise<string> {
  const neutral = {
    GO111MODULE: "on",
    GOWORK: "off",
    GOFLAGS: "-buildvcs=false",
    CGO_ENABLED: "0",
  };
  const env = { ...process.env, ...neutral, GOOS: "", GOARCH: "", ...options.env };
  return new Promise((resolve, reject) => {
    execFile(program, args, { cwd: options.cwd, env }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === "ENOENT") reject(new NoVerdict(`Go is not in your PATH. ${INSTALL}`));
      else reject(new NoVerdict(`${options.failure}:\n${asForOriginal(stderr || error.message)}`));
    });
  });
}

/** The copy has the student's lines, but other folders and columns. */
function asForOriginal(message: string): string {
  return message
    .replace(/^(# |exit status |go: (downloading|finding) ).*\n/gm, "")
    .replace(/module lookup disabled by GOPROXY=off/g, "a module is missing; run go mod download")
    .replace(/(lab\/)?student[/\\]/g, "")
    .replace(/(\.go:\d+):\d+/g, "$1")
    .trimEnd();
}
