/**
 * Puts `yaml`, the only dependency, into the package as one file with its license. So the package
 * installs nothing else, and programs that use only the library don't load that file.
 */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { build, type Plugin } from "esbuild";

/** Replaces imports of `yaml` with a module that it writes into `folder`. */
export function bundledYaml(folder: string): Plugin {
  return {
    name: "bundled-yaml",
    setup: ({ onResolve }) => {
      onResolve({ filter: /^yaml$/ }, async ({ importer }) => {
        const manifest = createRequire(importer).resolve("yaml/package.json");
        const { version } = JSON.parse(readFileSync(manifest, "utf8"));
        const license = readFileSync(path.join(path.dirname(manifest), "LICENSE"), "utf8");
        await build({
          entryPoints: ["yaml"],
          absWorkingDir: path.dirname(importer),
          outfile: path.resolve(folder, "yaml.js"),
          banner: { js: `/*! yaml ${version}\n\n${license}*/` },
          bundle: true,
          format: "esm",
          // For Node, `yaml` is CommonJS, whose named exports and calls of `require` would be lost.
          platform: "neutral",
          target: "node20.19",
          logLevel: "warning",
        });
        return { path: "./yaml.js", external: true };
      });
    },
  };
}
