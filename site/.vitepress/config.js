/** The settings of VitePress. `tools/src/site/build.ts` prepares the pages, and runs it. */

import process from "node:process";
import { defineConfig } from "vitepress";
import { anchorOf } from "../../tools/dist/src/tidy/link-rules.js";
import { sizeOf, withSizes } from "./picture-sizes.js";
import searchWords from "./search-words.json" with { type: "json" };

const { srcDir, outDir, base, version, repository, sidebar } = JSON.parse(
  process.env.SITE_SETTINGS,
);
const listed = new Set(sidebar.flatMap(({ items }) => items.map(({ link }) => link)));
const pictures = `${srcDir}/public`;
const highlighted = new Map();

export default defineConfig({
  title: "Holdfast",
  description: "Replicated state, locks, leader election and scheduled jobs for Node.js, with Raft",
  srcDir,
  outDir,
  base,
  cacheDir: `${srcDir}/.cache`,
  head: [["link", { rel: "icon", href: `${base}logo.svg` }]],
  // The sidebar goes into one script, instead of into every page.
  metaChunk: true,
  // The build has a check of its own, which also knows anchors.
  ignoreDeadLinks: true,
  markdown: {
    anchor: { slugify: anchorOf },
    attrs: { disable: true },
    emoji: { shortcuts: {} },
    theme: { light: "github-light-default", dark: "github-dark-default" },
    config(markdown) {
      cacheHighlighting(markdown);
      // Vue would evaluate text between double braces.
      for (const rule of ["text", "code_inline"]) {
        rewrite(markdown, rule, (html) => html.replaceAll("{{", "&#123;&#123;"));
      }
      for (const rule of ["image", "html_block", "html_inline"]) {
        rewrite(markdown, rule, (html) => withSizes(html, pictures));
      }
      rewrite(markdown, "fence", withCommands);
      // The router would look for these among its own pages, unless the link has a target.
      const standalone = new RegExp(`href="${base}(playground\\.html|source/)`);
      rewrite(markdown, "link_open", (html) => html.replace(standalone, 'target="_self" $&'));
    },
  },
  transformPageData({ relativePath, frontmatter }) {
    const image = frontmatter.hero?.image;
    if (image !== undefined) Object.assign(image, sizeOf(pictures + image.src));
    if (listed.has(`/${relativePath}`)) return;
    // Outside the reading order, VitePress would offer the first page as the next one.
    Object.assign(frontmatter, { prev: false, next: false });
  },
  themeConfig: {
    logo: { src: "/logo.svg", alt: "" },
    nav: [
      { text: "Guide", link: "/guide/start", activeMatch: "^/guide/" },
      { text: "Reference", link: "/reference/api", activeMatch: "^/reference/" },
      { text: "Examples", link: "/examples/", activeMatch: "^/examples/" },
      { text: "Playground", link: "/playground.html", target: "_self" },
      {
        text: version,
        items: [
          { text: "All pages", link: "/contents" },
          { text: "Changelog", link: "/changelog" },
          { text: "Contributing", link: "/contributing" },
          ...(repository ? [{ text: "Repository", link: repository.url }] : []),
        ],
      },
    ],
    // The section of the current page opens by itself.
    sidebar: sidebar.map((section, at) => ({ ...section, collapsed: at > 0 })),
    outline: { level: [2, 3] },
    search: {
      provider: "local",
      options: {
        // The index also gets the words that people use for a page, which its text may lack.
        _render(source, env, markdown) {
          const words = searchWords[env.relativePath] ?? "";
          return markdown.render(source, env).replace("</h1>", `$&<p>${words} </p>`);
        },
        miniSearch: {
          searchOptions: {
            combineWith: "AND",
            // Most readers want the guide, although the internals use the same words more often.
            boostDocument: (id) => (id.includes("/guide/") ? 3 : 1),
          },
        },
      },
    },
    notFound: { quote: "This page may have moved. The search finds it by a word of its text." },
  },
});

/** The search index renders every page a second time, and highlighting is most of that work. */
function cacheHighlighting({ options }) {
  const { highlight } = options;
  options.highlight = (...args) => {
    const key = JSON.stringify(args);
    if (!highlighted.has(key)) highlighted.set(key, highlight(...args));
    return highlighted.get(key);
  };
}

/**
 * The copy button takes the text of the block's first `pre`. So a console block gets a hidden one
 * with only its commands, without prompts and output.
 */
function withCommands(html, { info, content }, { escapeHtml }) {
  const commands = info.trim() === "console" ? content.match(/(?<=^\$ )(?:.*\\\n)*.*/gm) : null;
  if (commands === null) return html;
  return html.replace(
    "<pre",
    () => `<pre hidden v-pre>${escapeHtml(commands.join("\n"))}</pre><pre`,
  );
}

function rewrite({ renderer, utils }, rule, change) {
  const render = renderer.rules[rule];
  renderer.rules[rule] = (tokens, at, ...rest) =>
    change(render(tokens, at, ...rest), tokens[at], utils);
}
