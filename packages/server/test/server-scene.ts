/** A real server in a new directory, as the only member of its cluster. */

import type { TestContext } from "node:test";
import { type InternalServerOptions, openServerInternally } from "@holdfast/server";
import { eventually, tmpDir } from "@holdfast/testkit";
import type { Logger } from "holdfast";

export const QUIET: Logger = { debug() {}, info() {}, warn() {}, error() {} };

/** Is removed after all that the test has opened in it is closed. */
export function newDir(t: TestContext): string {
  const dir = tmpDir(t);
  return dir;
}

/** Resolves with its URL once it leads. */
export async function openAlone(
  t: TestContext,
  options: Partial<InternalServerOptions> = {},
): Promise<string> {
  const server = await openServerInternally({
    id: 1,
    dir: newDir(t),
    listen: "127.0.0.1:0",
    peers: { 1: "127.0.0.1:7999" },
    client: "127.0.0.1:0",
    ...options,
  });
  t.after(() => server.close());
  await eventually("it leads", () => server.status().trouble === undefined);
  return `http://${server.address}`;
}
