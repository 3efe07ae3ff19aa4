/**
 * Rewrites the places in stack traces to those in the sources. With `--enable-source-maps`, each
 * test process would read the maps of all its modules, although few tests fail.
 */

import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { fileURLToPath } from "node:url";

export function withSourcePlaces(text: string): string {
  return text.replaceAll(/(file:\/\/\/\S+\.js):(\d+):(\d+)/g, (place, file, line, column) => {
    const map = new URL(`${file}.map`);
    if (!existsSync(map)) return place;
    const entry = new SourceMap(JSON.parse(readFileSync(map, "utf8"))).findEntry(
      line - 1,
      column - 1,
    );
    if (!("originalSource" in entry)) return place;
    const source = fileURLToPath(new URL(entry.originalSource, map));
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}
