/** What a user does in an npm project, which is the directory of a scene. */

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { GUIDE_DIR } from "@holdfast/testkit";
import type { Scene } from "./scene.ts";

export const ENV: NodeJS.ProcessEnv = {
  ...process.env,
  NEXT_TELEMETRY_DISABLED: "1",
  NO_COLOR: "1",
  // These keep the servers of the frameworks on the loopback interface.
  HOST: "127.0.0.1",
  HOSTNAME: "127.0.0.1",
};

/** Resolves with the output. The command must succeed. */
export async function npm(scene: Scene, ...args: readonly string[]): Promise<string> {
  const { isOk, output } = await scene.run("npm", args, { env: ENV });
  assert.ok(isOk, output);
  return output;
}

export async function install(scene: Scene, ...packages: readonly string[]): Promise<void> {
  await npm(scene, "install", "--include=dev", "--prefer-offline", "--no-audit", ...packages);
}

export function save({ dir }: Scene, file: string, text: string): void {
  mkdirSync(dirname(join(dir, file)), { recursive: true });
  writeFileSync(join(dir, file), text);
}

export function edit(scene: Scene, file: string, from: string, to: string): void {
  const text = readFileSync(join(scene.dir, file), "utf8");
  assert.ok(text.includes(from), `${file} lacks ${from}`);
  save(scene, file, text.replace(from, to));
}

/** The sample of the guide's page on frameworks whose first line names `file`. */
export function recipeFor(file: string): string {
  const blocks = readFileSync(new URL("tools.md", GUIDE_DIR), "utf8").split(/^```\w*\n/m);
  return blocks.find((one) => one.startsWith(`// ${file}\n`)) ?? assert.fail(`No recipe: ${file}`);
}
