/**
 * Writes a directory that three workers have shared. The first has closed, and the second has taken
 * over. The other two end as a crash does, each with a lock. A log follows the snapshot.
 */

import { share } from "holdfast";
import { fees } from "./fees.ts";
import { pretendDate, until } from "./surroundings.ts";

const options = { dir: "shared", machine: fees(), snapshot: { everyEntries: 20 } };

pretendDate("2026-01-01T00:00Z");
const first = await share(options);
const second = await share(options);
await first.do.charge(100);
await first.once("migration", () => {}, { rememberMs: Number.POSITIVE_INFINITY });
await (await second.map("settings")).set("color", "blue");
for (let nth = 0; nth < 20; nth++) await second.kv.put("count", String(nth));
await first.close();
await second.do.charge(200);

const third = await share(options);
await third.do.charge(300);
const fail = (): Promise<never> => Promise.reject(new Error("No mail server"));
third.schedule("report", { everyMs: 3_600_000 }, fail, { attempts: 1 });
await until(async () => (await third.schedules.list()).length === 1);
await third.schedules.run("report");
await until(async () => (await third.schedules.list())[0]?.failedRuns === 1);
await second.lock("of the host", { ttlMs: 5000 });
await third.lock("of a worker", { ttlMs: 5000 });
process.exit(0);
