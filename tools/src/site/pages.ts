/**
 * Turns the Markdown of the checkout into the input of the generator. The pages are written for a
 * git host, where a link can lead to any file or folder. So the site follows the links from the
 * README and the index, and gives everything that they reach an address:
 *
 * - A Markdown file becomes a page.
 * - An example becomes one page, with its README and all its files.
 * - Any other file or folder is linked in the repository. If the repository's address is unknown,
 *   the site shows a copy of the file, or a list of the folder.
 */

import path from "node:path";
import { deadLinksIn, hashOf, replaceLinks } from "../page-links.ts";
import type { Project, ProjectFile } from "../project.ts";
import { type Repository, urlIn } from "../repository.ts";
import { anchorOf, type Link } from "../tidy/link-rules.ts";
import { INDEX, sectionsOf } from "./contents.ts";

export interface SiteInput {
  /** The Markdown of each page, by its path on the site. */
  readonly pages: ReadonlyMap<string, string>;
  /** The path of each image in the checkout, by its path on the site. */
  readonly images: ReadonlyMap<string, string>;
  /** The files that the site shows a copy of, by the copy's path on the site. */
  readonly sources: ReadonlyMap<string, ProjectFile>;
  readonly sidebar: readonly { text: string; items: readonly { text: string; link: string }[] }[];
  readonly deadLinks: readonly string[];
}

/** The top of the home page. The sections of the README follow it. */
const HERO = "site/home.md";
const IMAGE = /\.(png|svg)$/;
const EXAMPLE = /^examples\/(?!test\b)[\w-]+(?=\/|$)/;
const PICTURE = /<picture>\s*<source [^>]*srcset="(.+?)">\s*<img src="(.+?)"(.*?)>\s*<\/picture>/gs;
const PLAY_BUTTON = `<div class="launch">\n\n[Open the playground](/playground.html)\n\n</div>`;

export function siteInput(project: Project, repository: Repository | undefined): SiteInput {
  const addresses = new Addresses(project, repository);
  const sidebar = sectionsOf(project).map(({ title, pages }) => ({
    text: title,
    items: pages.map(({ title: text, link }) => ({ text, link: addresses.of(link) })),
  }));
  const pages = new Map<string, string>();
  const deadLinks: string[] = [];
  // A set also visits what is added to it during the loop.
  for (const name of addresses.pages) {
    const page = fileAt(name, project) ?? folderPage(name, project);
    deadLinks.push(...deadLinksIn(page, project));
    const text = replaceLinks(page, (link, written) =>
      written.startsWith("#") ? written : addresses.of(link),
    );
    pages.set(routeOf(name), adapt({ path: name, text }, project));
  }
  return { pages, images: addresses.images, sources: addresses.sources, sidebar, deadLinks };
}

/** Hands out the addresses of the site, and remembers what has to be at them. */
class Addresses {
  readonly pages = new Set(["README.md", INDEX]);
  readonly images = new Map<string, string>();
  readonly sources = new Map<string, ProjectFile>();
  readonly #project: Project;
  readonly #repository: Repository | undefined;

  constructor(project: Project, repository: Repository | undefined) {
    this.#project = project;
    this.#repository = repository;
  }

  of({ target, anchor }: Link): string {
    if (IMAGE.test(target)) {
      this.images.set(routeOf(target), target);
      return `/${routeOf(target)}`;
    }
    if (target.endsWith(".md")) return this.#page(target, anchor);
    const file = fileAt(target, this.#project);
    const [example] = EXAMPLE.exec(target) ?? [];
    if (example !== undefined) {
      const heading = file === undefined ? "" : path.posix.relative(example, target);
      return this.#page(`${example}/README.md`, anchorOf(heading));
    }
    const readme = `${target}/README.md`;
    const hasPages = target.startsWith("docs/") || fileAt(readme, this.#project) !== undefined;
    if (this.#repository !== undefined && (file !== undefined || !hasPages)) {
      return urlIn(this.#repository, target);
    }
    if (file === undefined) return this.#page(readme, "");
    // GitHub Pages leaves out names that start with a dot.
    const route = `source/${target.replaceAll(/(?<=^|\/)\./g, "")}.html`;
    this.sources.set(route, file);
    return `/${route}`;
  }

  #page(name: string, anchor: string): string {
    this.pages.add(name);
    return `/${routeOf(name)}${hashOf(anchor)}`;
  }
}

function routeOf(name: string): string {
  if (name === INDEX) return "contents.md";
  return name
    .replace(/^docs\//, "")
    .replace(/README\.md$/, "index.md")
    .toLowerCase();
}

/** Stands in for the README of a folder that has none. */
function folderPage(readme: string, project: Project): ProjectFile {
  const folder = path.posix.dirname(readme);
  const name = path.posix.basename(folder).replaceAll("-", " ");
  const isProse = /^(docs|examples)\//.test(folder);
  const title = isProse ? name.replace(/^./, (first) => first.toUpperCase()) : folder;
  const items = (EXAMPLE.test(folder) ? [] : filesIn(folder, project)).map((file) => {
    const heading = file.path.endsWith(".md") ? /^# (.*)/.exec(file.text)?.[1] : undefined;
    return `- [${heading ?? file.path}](${file.path})\n`;
  });
  return { path: readme, text: `# ${title}\n\n${items.join("")}` };
}

/** Adds what a page has only on the site. */
function adapt({ path: name, text }: ProjectFile, project: Project): string {
  // A picture element follows the system's color scheme, but the site has a switch of its own.
  const themed = text.replaceAll(
    PICTURE,
    `<p><img class="dark-only" src="$1"$3><img class="light-only" src="$2"$3></p>`,
  );
  if (name === "README.md") {
    return `${fileAt(HERO, project)?.text ?? ""}\n${themed.slice(themed.indexOf("\n## "))}`;
  }
  if (name === "learn/playground.md") return themed.replace("\n", `\n\n${PLAY_BUTTON}\n`);
  const [example] = EXAMPLE.exec(name) ?? [];
  const files = example === undefined ? [] : filesIn(example, project);
  return [themed, ...files.filter((file) => file.path !== "README.md").map(listing)].join("\n");
}

function listing({ path: name, text }: ProjectFile): string {
  const language = /(?<=\.)(tsx?|m?js|json|ya?ml|toml|sh)$|Dockerfile$/.exec(name)?.[0] ?? "text";
  return `## \`${name}\`\n\n~~~~${language.toLowerCase()}\n${text}~~~~\n`;
}

function fileAt(name: string, project: Project): ProjectFile | undefined {
  return project.find((file) => file.path === name);
}

/** Returns the files below a folder, with paths that are relative to it. */
function filesIn(folder: string, project: Project): Project {
  return project
    .filter((file) => file.path.startsWith(`${folder}/`))
    .map(({ path: name, text }) => ({ path: name.slice(folder.length + 1), text }));
}
