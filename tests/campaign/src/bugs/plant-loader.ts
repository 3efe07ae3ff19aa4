/** Module hooks for `register` of `node:module`, which plant a bug in each file as it is loaded. */

import type { LoadHook } from "node:module";
import { type PlantedBug, planted } from "./bug.ts";

let bug: PlantedBug | undefined;

export function initialize(given: PlantedBug): void {
  bug = given;
}

export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context);
  const { name = "", changes = [] } = bug ?? {};
  const own = changes.filter(({ file }) => url.endsWith(`/${file.replace("/", "/dist/src/")}`));
  if (own.length === 0) return loaded;
  const source = own.reduce((text, change) => planted(text, name, change), String(loaded.source));
  return { ...loaded, source };
};
