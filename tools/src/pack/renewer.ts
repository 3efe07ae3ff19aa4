/**
 * Puts the code of the lease thread into a string. A thread needs a file or source text, and a
 * bundler would leave a file behind.
 */

import path from "node:path";
import { build, type Plugin } from "esbuild";

const ENTRY = "packages/node/dist/src/lease-thread/renewer.js";

/** Replaces `renewer-code.ts` of the package `node` with a module that contains the code. */
export function embeddedRenewer(root: string): Plugin {
  return {
    name: "embedded-renewer",
    setup: ({ onLoad }) => {
      onLoad({ filter: /[\\/]renewer-code\.js$/ }, async () => ({
        contents: `export const renewerCode = () => ${JSON.stringify(await codeOf(root))};\n`,
      }));
    },
  };
}

async function codeOf(root: string): Promise<string> {
  const { outputFiles } = await build({
    write: false,
    entryPoints: [path.join(root, ENTRY)],
    bundle: true,
    format: "iife",
    globalName: "renewer",
    platform: "node",
    target: "node20.19",
    // Every process that imports the package keeps this string in memory.
    minify: true,
    logLevel: "warning",
  });
  return `"use strict";${outputFiles.map(({ text }) => text).join("")}return renewer;`;
}
