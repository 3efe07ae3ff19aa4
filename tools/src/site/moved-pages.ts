/** Keeps the addresses of pages that have moved, because other sites and bookmarks lead there. */

import { readFileSync } from "node:fs";

/** The new address of each page, and of those of its sections whose anchor has changed. */
const LIST = new URL("../../../../site/moved-pages.json", import.meta.url);

/**
 * Returns the HTML that forwards a visitor, by the old path on the site. The targets are ordinary
 * links, so the check of the built site finds one that has moved again.
 */
export function forwardingPages(base: string): ReadonlyMap<string, string> {
  const moves = Object.entries<string>(JSON.parse(readFileSync(LIST, "utf8")));
  const pages = moves.filter(([from]) => !from.includes("#"));
  return new Map(
    pages.map(([page, target]) => {
      const sections = moves
        .filter(([from]) => from.startsWith(`${page}#`))
        .map(([from, to]) => `<a id="${from.slice(page.length + 1)}" href="${base}${to}"></a>`);
      return [page, forwardingPage(base + target, sections)];
    }),
  );
}

function forwardingPage(target: string, sections: readonly string[]): string {
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="robots" content="noindex">
<title>This page has moved | Holdfast</title>
<p><a href="${target}">This page has moved.</a></p>
${sections.join("\n")}
<script>
const section = document.getElementById(location.hash.slice(1));
location.replace(section?.href ?? document.links[0].href + location.hash);
</script>
</html>
`;
}
