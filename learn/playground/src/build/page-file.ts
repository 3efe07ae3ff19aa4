/** Makes the playground as one HTML file, which loads nothing else. */

import { readFileSync } from "node:fs";
import type { Workers } from "../game/workers.ts";
import type { PageData } from "../page/page.ts";
import { singleFile } from "./single-file.ts";

const HOME = new URL("../../../", import.meta.url);
const STYLES = [
  "../../packages/server/page/page.css",
  "../../packages/server/page/servers.css",
  ...["playground", "rule", "rows", "lanes", "lists", "narrow"].map((name) => `page/${name}.css`),
];

export const VERSION: string = JSON.parse(
  readFileSync(new URL("package.json", HOME), "utf8"),
).version;

export function pageFile(workers: Workers): Promise<string> {
  return singleFile({
    html: new URL("page/index.html", HOME),
    styles: STYLES.map((path) => new URL(path, HOME)),
    script: new URL("../page/page.js", import.meta.url),
    data: { version: VERSION, workers } satisfies PageData,
  });
}
