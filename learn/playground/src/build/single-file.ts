/** Joins a page, its styles, its script and its data into one HTML file that loads nothing else. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build, type Plugin, transform } from "esbuild";

export interface PageParts {
  readonly html: URL;
  readonly styles: readonly URL[];
  readonly script: URL;
  /** The script finds this as JSON in the element `data`. */
  readonly data: unknown;
}

export async function singleFile(page: PageParts): Promise<string> {
  const style = await minified(page.styles.map(read).join("\n"), "css");
  const script = await minified(await bundle(page.script), "js");
  const policy = [
    "default-src 'none'",
    `script-src '${digestOf(script)}'`,
    `style-src '${digestOf(style)}'`,
    "worker-src blob:",
    "img-src data:",
    "base-uri 'none'",
  ];
  const head = `<meta http-equiv="Content-Security-Policy" content="${policy.join("; ")}" />`;
  // In a script element, HTML gives a meaning only to these two.
  const json = JSON.stringify(page.data).replaceAll(/<(?=[/!])/g, "\\u003c");
  const programs = `<script type="application/json" id="data">${json}</script>`;
  return read(page.html)
    .replaceAll(/^ +/gm, "")
    .replace("<!-- policy and styles -->", () => `${head}\n<style>${style}</style>`)
    .replace("<!-- programs -->", () => `${programs}\n<script>${script}</script>`);
}

export async function bundle(entry: URL, plugins: Plugin[] = []): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(entry)],
    bundle: true,
    write: false,
    format: "iife",
    charset: "utf8",
    minifyWhitespace: true,
    minifySyntax: true,
    plugins,
  });
  return outputFiles.map(({ text }) => text).join("");
}

async function minified(text: string, loader: "css" | "js"): Promise<string> {
  return (await transform(text, { loader, minify: true, charset: "utf8" })).code;
}

function read(file: URL): string {
  return readFileSync(file, "utf8");
}

function digestOf(text: string): string {
  return `sha256-${createHash("sha256").update(text).digest("base64")}`;
}
