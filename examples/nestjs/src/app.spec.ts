/** Tests the application on a cluster in memory, and its routes on a real one. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { INestApplication } from "@nestjs/common";
import { Test } from "@nestjs/testing";
import { type Cluster, share } from "holdfast";
import { testCluster } from "holdfast/sim";
import { AppModule } from "./app.module";
import { CLUSTER } from "./cluster.module";
import { ReportsService } from "./reports.service";
import { visits } from "./visits";

const dir = mkdtempSync(join(tmpdir(), "visits-"));
const apps: INestApplication[] = [];

async function start(cluster: Cluster<typeof visits>): Promise<INestApplication> {
  const builder = Test.createTestingModule({ imports: [AppModule] });
  const module = await builder.overrideProvider(CLUSTER).useValue(cluster).compile();
  const app = module.createNestApplication();
  apps.push(app);
  return app.init();
}

afterAll(async () => {
  for (const app of apps.reverse()) await app.close();
  rmSync(dir, { recursive: true });
});

test("three processes send one report a minute", async () => {
  const send = jest.spyOn(ReportsService.prototype, "send");
  const cluster = await testCluster({ machine: visits });
  for (const one of [cluster, cluster.connect(), cluster.connect()]) await start(one);

  await cluster.advance(3 * 60_000);

  expect(send.mock.calls.map(([date]) => date.getUTCMinutes())).toEqual([1, 2, 3]);
  expect(cluster.warnings).toEqual([]);
}, 30_000);

test("a process that has begun to shut down sends no report", async () => {
  const cluster = await testCluster({ machine: visits });
  const reports = (await start(cluster)).get(ReportsService);
  const send = jest.spyOn(reports, "send");
  send.mockClear();

  reports.onModuleDestroy();
  await cluster.advance(3 * 60_000);

  expect(send).not.toHaveBeenCalled();
}, 30_000);

test("each outcome has its HTTP status", async () => {
  const app = await start(await share({ dir, machine: visits }));
  await app.listen(0, "127.0.0.1");
  const url = await app.getUrl();
  const headers = { "content-type": "application/json" };
  const post = (path: string, body = {}) =>
    fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) });

  expect(await (await post("/visits", { guests: 2 })).json()).toEqual({ total: 2 });
  expect((await post("/visits", { guests: "two" })).status).toBe(400);
  expect((await post("/visits", { guests: 5000 })).status).toBe(409);
  expect((await post("/reports")).status).toBe(201);
  // A worker's status shows its member up to a second late, so it may still show the start.
  await delay(1000);
  expect((await fetch(`${url}/health`)).status).toBe(200);
}, 30_000);
