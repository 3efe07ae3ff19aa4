/** `npm run play`: builds the playground, and prints its address. */

import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { messageOf } from "@holdfast/replica";
import { buildWorkers } from "./build/bundles.ts";
import { pageFile } from "./build/page-file.ts";

const DEFAULT_FILE = "dist/playground.html";
const USAGE = `Usage: npm run play -- [FILE]

Builds the playground as one HTML file, by default ${DEFAULT_FILE}.`;

async function main([given, ...others]: readonly string[]): Promise<number> {
  if (others.length > 0 || given?.startsWith("-")) {
    console.log(USAGE);
    return given === "--help" ? 0 : 2;
  }
  // npm runs scripts in the root of the clone, wherever it was called.
  const file = path.resolve(
    given === undefined ? "." : (process.env["INIT_CWD"] ?? "."),
    given ?? DEFAULT_FILE,
  );
  const html = await pageFile(await buildWorkers());
  try {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, html);
  } catch (error) {
    console.error(`Cannot write ${file}, name another file: ${messageOf(error)}`);
    return 1;
  }
  console.log(
    `Open this in a browser, or copy the file to any web server:\n${pathToFileURL(file)}`,
  );
  return 0;
}

process.exitCode = await main(process.argv.slice(2));
