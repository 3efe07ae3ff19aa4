/** The files that a browser loads: complete, small and strict. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { pageFile } from "@holdfast/server";

const BYTES_MAX = 64_000;

function load(path: string): string {
  const file = pageFile(path);
  assert.ok(file, `the page has no ${path}`);
  return new TextDecoder().decode(file.body);
}

/** The paths of all files, found as a browser does. */
function allPaths(): readonly string[] {
  const links = load("/").matchAll(/(?:href|src)="([^":#]+)"/g);
  const paths = ["/", ...Array.from(links, ([, path = ""]) => `/${path}`)];
  for (const path of paths) {
    if (!path.endsWith(".js")) continue;
    for (const [, name] of load(path).matchAll(/ from "\.\/([^"]+)"/g)) {
      if (!paths.includes(`/${name}`)) paths.push(`/${name}`);
    }
  }
  return paths;
}

test("the page is complete and has less than 64 KB compressed", () => {
  const paths = allPaths();
  assert.ok(paths.length > 10);
  const bytes = paths.reduce((sum, path) => sum + gzipSync(load(path)).length, 0);
  assert.ok(bytes < BYTES_MAX, `${bytes} bytes`);
});

test("the markup has no inline script, no inline style and nothing from other hosts", () => {
  const html = load("/");
  assert.doesNotMatch(html, /\sstyle=|\son\w+=|<style|<script(?![^>]* src=)/);
  for (const path of allPaths()) {
    const hosts = load(path)
      .replaceAll("http://www.w3.org/2000/svg", "")
      .match(/https?:\/\/\w+/g);
    assert.equal(hosts, null, path);
  }
});

test("other paths lead to no file", () => {
  for (const path of [
    "/none.js",
    "/../package.json",
    "/..%2fpage.js",
    "/page.ts",
    "",
    "/page.js/",
  ]) {
    assert.equal(pageFile(path), undefined, path);
  }
});
