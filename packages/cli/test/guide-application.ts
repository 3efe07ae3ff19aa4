/** The application of docs/guide/production.md, with which the pages for operators continue. */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { stepsOf, TEST_SECRET } from "@holdfast/testkit";
import { Guide } from "./guide.ts";
import { GuideMachines } from "./guide-machines.ts";

export const deploy: Guide = new Guide("production.md");

/** Installs the program and its settings. */
export async function installApplication(t: TestContext): Promise<GuideMachines> {
  const file = stepsOf("one-host.md").find((step) => step.kind === "file") ?? assert.fail();
  const { text: unit } = deploy.section("3. Run it under systemd")("[Unit]");
  assert.ok(unit.includes(`ExecStart=/usr/bin/node /srv/app/${file.name}`), unit);
  const machines = await GuideMachines.open(t, `node ${file.name}`);
  machines.folder.saveCounter();
  machines.folder.save(file.name, file.code);
  const says = deploy.section("2. Write the settings");
  const settings = ["ID", "MEMBERS", "DIR"].map((name) => says(`HOLDFAST_${name}=`).text);
  // The test's own clients have the secret of the test kit.
  const secret = says("HOLDFAST_SECRET=").text.replace(/SECRET$/, TEST_SECRET);
  // On one host, the three web servers can't have the same ports.
  machines.settings = [...settings, secret, "PORT=0", "METRICS_PORT=0"];
  return machines;
}
