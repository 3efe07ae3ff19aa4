/** The text files of the project, as the checks read them. */

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import path from "node:path";

export interface ProjectFile {
  /** Relative to the root, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

export type Project = readonly ProjectFile[];

const SKIPPED_FOLDERS = new Set(["node_modules", "dist", ".git", "data"]);
const BINARY = /\.(png|jpg|gif|ico|woff2?|bin|br)$/;

/** Reads all files that git doesn't ignore; without git, all except installed and built ones. */
export function readProject(root: string): Project {
  return listFiles(root)
    .filter((name) => !BINARY.test(name))
    .sort()
    .map((name) => ({ path: name, text: readFileSync(path.join(root, name), "utf8") }));
}

/** The names of these files, binary ones included. */
export function listFiles(root: string): readonly string[] {
  if (!existsSync(path.join(root, ".git"))) return walk(root, "");
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const names = execFileSync("git", args, { cwd: root, encoding: "utf8", maxBuffer: 1 << 26 });
  const present = names
    .split("\0")
    .filter((name) => name !== "" && existsSync(path.join(root, name)));
  return [...new Set(present)];
}

function walk(root: string, folder: string): readonly string[] {
  const names: string[] = [];
  for (const entry of readdirSync(path.join(root, folder), { withFileTypes: true })) {
    const name = folder === "" ? entry.name : `${folder}/${entry.name}`;
    if (entry.isFile()) names.push(name);
    else if (entry.isDirectory() && !SKIPPED_FOLDERS.has(entry.name)) {
      names.push(...walk(root, name));
    }
  }
  return names;
}

/** True for TypeScript and JavaScript sources. */
export function isCode(file: ProjectFile): boolean {
  return /\.(ts|mjs|js)$/.test(file.path) && !file.path.endsWith(".d.ts");
}

/** The package's folder, such as `raft` for `packages/raft/src/log.ts`; undefined elsewhere. */
export function packageOf(file: ProjectFile): string | undefined {
  return /^(?:packages|tests|learn)\/([^/]+)\//.exec(file.path)?.[1];
}

export function isTest(file: ProjectFile): boolean {
  return /^((packages|tests|learn)\/[^/]+|examples|tools)\/test\//.test(file.path);
}

/** The line number at an offset, from 1. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf("\n"); at !== -1 && at < offset; at = text.indexOf("\n", at + 1)) {
    line += 1;
  }
  return line;
}
