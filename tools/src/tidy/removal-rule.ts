/** Each file that can destroy stored data is on the page that lists its conditions and tests. */

import { linksIn } from "./link-rules.ts";
import type { Rule } from "./rule.ts";

const PAGE = "docs/internals/removals.md";

/** Calls of the Disk port and of its like. `create` empties a file that exists. */
const OF_PORT =
  /(?:(?:disk|folder|files|target|\bfs)\??\.(?:remove|create)|\.rename|file\.truncate|setAsideDamaged)\(/i;
/** Calls of `node:fs`. */
const OF_SYSTEM =
  /\b(?:rm|rmdir|unlink|rename|f?truncate|writeFile|copyFile|cp|createWriteStream)(?:Sync)?\(|"w\+?"/;

export const removals: Rule = {
  id: "removals",
  covers: ({ path }) => /^packages\/(replica|member|node|server|cli)\/src\/.*\.ts$/.test(path),
  check({ path, text }, project) {
    const call = OF_PORT.exec(text) ?? (text.includes('"node:fs') ? OF_SYSTEM.exec(text) : null);
    if (call === null) return [];
    const page = project.find((file) => file.path === PAGE)?.text ?? "";
    if (linksIn(PAGE, page).some(({ target }) => target === path)) return [];
    const message = `can destroy stored data: list its conditions and their tests in ${PAGE}`;
    return [{ offset: call.index, message }];
  },
};
