/** The API report of an entry lists what its users can see, and nothing else. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { apiReport } from "../src/api-report.ts";

const FILES: Readonly<Record<string, string>> = {
  "a/index.d.ts": `/** The entry file. */
    export { open as openIt, type Options } from "./open.ts";
    export type { Elsewhere } from "@holdfast/other";
    export * from "./more/names.ts";`,
  "a/more/names.d.ts": "export type More = 0;",
  "packages/other/dist/src/index.d.ts": "export type Elsewhere = 4;",
  "a/open.d.ts": `import type { Depth } from "./depth.ts";
    /** Opens it. */
    export declare function open(options: Options): void;
    export declare function open(depth: Depth): string;
    export interface Options {
      /** How deep. */
      readonly depth?: Depth;
    }
    export declare class Hidden {}`,
  "a/depth.d.ts": "export type Depth = 1 | 2;\nexport type Hidden = 3;",
};

test("apiReport lists exports by name, without comments, and the types that they use", () => {
  const report = apiReport("a/index.d.ts", (file) => FILES[file] ?? assert.fail(file));
  assert.equal(
    report,
    `
export type Elsewhere = 4;

export type More = 0;

export interface Options {
      readonly depth?: Depth;
    }

export { open as openIt };

function open(options: Options): void;

function open(depth: Depth): string;

// Used above, but not exported:

type Depth = 1 | 2;
`,
  );
});

test("apiReport follows the types in constructors, and keeps the tag @internal", () => {
  const text = `/** @internal A part. */
interface Part {}
export declare class Whole {
  /** @internal Only tests read it. */ size: number;
  constructor(part: Part);
}`;
  assert.equal(
    apiReport("a/index.d.ts", () => text),
    `
export class Whole {
  /** @internal */  size: number;
  constructor(part: Part);
}

// Used above, but not exported:

/** @internal */ interface Part {}
`,
  );
});
