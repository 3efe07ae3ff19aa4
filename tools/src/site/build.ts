/** Builds the site: prepares the pages and the playground, runs VitePress, and checks links. */

import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { readProject } from "../project.ts";
import type { Repository } from "../repository.ts";
import { faultsOfBuiltSite } from "./built-links.ts";
import { forwardingPages } from "./moved-pages.ts";
import { type SiteInput, siteInput } from "./pages.ts";
import { sourcePage } from "./source-page.ts";

export interface SiteOptions {
  /** The checkout that has the pages. */
  readonly root: string;
  /** The folder for the site. Its contents are replaced. */
  readonly out: string;
  /** The path below which the site is served, with a slash at both ends. */
  readonly base: string;
  readonly repository: Repository | undefined;
}

const GENERATOR = fileURLToPath(new URL("../../../../site", import.meta.url));
const VITEPRESS = path.join(GENERATOR, "node_modules/vitepress/bin/vitepress.js");
const PLAY = path.join(GENERATOR, "../learn/playground/dist/src/main.js");

/** Rejects if a link is dead, with a line for each. */
export async function buildSite(options: SiteOptions): Promise<void> {
  const { root, out, base, repository } = options;
  const input = siteInput(readProject(root), repository);
  refuse(input.deadLinks);
  // The pages become modules that import Vue, so they must be below the generator's packages.
  mkdirSync(path.join(GENERATOR, "dist"), { recursive: true });
  const srcDir = mkdtempSync(path.join(GENERATOR, "dist/pages-"));
  try {
    writeInput(input, srcDir, options);
    await writePlayground(path.join(srcDir, "public/playground.html"), base);
    const { version } = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));
    const settings = { srcDir, outDir: out, base, version, repository, sidebar: input.sidebar };
    await runNode([VITEPRESS, "build", GENERATOR], { SITE_SETTINGS: JSON.stringify(settings) });
  } finally {
    rmSync(srcDir, { recursive: true, force: true });
  }
  refuse(faultsOfBuiltSite(out, base));
}

/** VitePress renders the Markdown in `srcDir`, and copies its folder `public` as it is. */
function writeInput(input: SiteInput, srcDir: string, { root, base }: SiteOptions): void {
  const write = (name: string, content: string | Buffer): void => {
    mkdirSync(path.dirname(path.join(srcDir, name)), { recursive: true });
    writeFileSync(path.join(srcDir, name), content);
  };
  cpSync(path.join(GENERATOR, "public"), path.join(srcDir, "public"), { recursive: true });
  for (const [route, text] of input.pages) write(route, text);
  for (const [route, file] of input.sources) write(`public/${route}`, sourcePage(file, base));
  for (const [route, html] of forwardingPages(base)) write(`public/${route}`, html);
  for (const [route, name] of input.images) {
    write(`public/${route}`, readFileSync(path.join(root, name)));
  }
}

/** The playground needs the whole window, so it gets a link back instead of the site's frame. */
async function writePlayground(file: string, base: string): Promise<void> {
  await runNode([PLAY, file]);
  const html = readFileSync(file, "utf8");
  writeFileSync(file, html.replace("<b>Holdfast</b>", `<a href="${base}">$&</a>`));
}

async function runNode(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<void> {
  await promisify(execFile)(process.execPath, args, { env: { ...process.env, ...env } });
}

function refuse(faults: readonly string[]): void {
  if (faults.length > 0) throw new Error(["The site has dead links:", ...faults].join("\n  "));
}
