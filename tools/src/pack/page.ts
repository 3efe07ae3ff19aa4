/**
 * Puts the files of the live page into a module. A bundler follows imports, and would leave behind
 * files that are read at run time.
 */

import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import type { Plugin } from "esbuild";

/** In the package of the server. */
const FOLDERS = ["page", "dist/page"];

/** Replaces the server's `page-folders.ts` with a module that contains the files. */
export function embeddedPage(root: string): Plugin {
  return {
    name: "embedded-page",
    setup: ({ onLoad }) => {
      onLoad({ filter: /[\\/]page-folders\.js$/ }, () => ({
        contents: moduleText(path.join(root, "packages/server")),
      }));
    },
  };
}

function moduleText(server: string): string {
  const files = FOLDERS.map((name) => path.join(server, name)).flatMap((folder) =>
    readdirSync(folder).map((name) => [name, readFileSync(path.join(folder, name), "utf8")]),
  );
  return [
    `const FILES = new Map(${JSON.stringify(files, null, 2)});`,
    "export const pageText = (name) => FILES.get(name);\n",
  ].join("\n");
}
