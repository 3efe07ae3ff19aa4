/** Makes the playground as one HTML file, which loads nothing else. */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import type { Workers } from "../game/workers.ts";
import type { PageData } from "../page/page.ts";
import { bundle } from "./bundles.ts";

const HOME = new URL("../../../", import.meta.url);
const STYLES = [
  "../../packages/server/page/page.css",
  "../../packages/server/page/servers.css",
  ...["playground", "rule", "rows", "lanes", "lists", "narrow"].map((name) => `page/${name}.css`),
];

export const VERSION: string = JSON.parse(read("package.json")).version;

export async function pageFile(workers: Workers): Promise<string> {
  const style = await minified(STYLES.map(read).join("\n"), "css");
  const script = await minified(await bundle(new URL("../page/page.js", import.meta.url)), "js");
  const data: PageData = { version: VERSION, workers };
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
  const json = JSON.stringify(data).replaceAll(/<(?=[/!])/g, "\\u003c");
  const programs = `<script type="application/json" id="data">${json}</script>`;
  return read("page/index.html")
    .replaceAll(/^ +/gm, "")
    .replace("<!-- policy and styles -->", () => `${head}\n<style>${style}</style>`)
    .replace("<!-- programs -->", () => `${programs}\n<script>${script}</script>`);
}

async function minified(text: string, loader: "css" | "js"): Promise<string> {
  return (await transform(text, { loader, minify: true, charset: "utf8" })).code;
}

function read(path: string): string {
  return readFileSync(new URL(path, HOME), "utf8");
}

function digestOf(text: string): string {
  return `sha256-${createHash("sha256").update(text).digest("base64")}`;
}
