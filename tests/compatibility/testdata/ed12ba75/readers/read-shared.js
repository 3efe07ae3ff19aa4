/** Opens what `write-shared` has stored: with two workers, after a takeover, and with `open`. */
import { open, share } from "holdfast";
import { fees } from "./fees.js";
import { pretendDate, print } from "./surroundings.js";
const options = { dir: "shared", machine: fees() };
async function printContents(label, cluster) {
    const [report] = await cluster.schedules.list();
    print(label, {
        fees: await cluster.ask.fees(),
        count: (await cluster.kv.get("count"))?.value,
        settings: [...(await cluster.map("settings"))],
        migrationRuns: await cluster.once("migration", () => { }),
        report: [report?.name, report?.runs, report?.failedRuns, report?.error],
    });
    await cluster.do.charge(1000);
}
pretendDate("2026-01-01T00:10Z");
const host = await share(options);
const worker = await share(options);
await printContents("host", host);
await printContents("worker", worker);
for (const name of ["of the host", "of a worker"]) {
    print(`the lock ${name} is taken again`, await worker.lock(name, ({ token }) => token > 0));
}
await host.close();
await printContents("after a takeover", worker);
await worker.close();
const member = await open(options);
await printContents("open", member);
await member.close();
