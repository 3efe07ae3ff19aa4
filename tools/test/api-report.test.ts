/** The API report of a package lists what its users can see, and nothing else. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { apiReport } from "../src/api-report.ts";

const FILES: Readonly<Record<string, string>> = {
  "a/index.d.ts": `/** The entry file. */
    export { open as openIt, type Options } from "./open.ts";
    export type { Elsewhere } from "other";
    export * from "./legacy/names.ts";`,
  "a/legacy/names.d.ts": "export type Old = 0;",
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
export { Elsewhere }; // from another package

export interface Options {
      readonly depth?: Depth;
    }

export { open as openIt };

function open(options: Options): void;

function open(depth: Depth): string;

// Deprecated:

export type Old = 0;

// Used above, but not exported:

type Depth = 1 | 2;
`,
  );
});
