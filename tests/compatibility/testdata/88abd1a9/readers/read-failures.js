/**
 * Opens what `write-failures` has stored. Dismissed failures stay closed, and the open ones can
 * still be retried or dismissed.
 */
import { open } from "holdfast";
import { HOURLY } from "./alarms.js";
import { pretendDate, print, until } from "./surroundings.js";
async function openFailures(member) {
    return (await member.schedules.list()).map((one) => [one.name, one.openFailures ?? 0]);
}
async function read(name) {
    const member = await open({ dir: `failures/${name}` });
    console.log(`# ${name}`);
    print("open failures", await openFailures(member));
    for (const [schedule] of await openFailures(member)) {
        for (const { dueAt, outcome, error, dismissedAt } of await member.schedules.history(schedule)) {
            print(schedule, [dueAt, outcome, error, dismissedAt]);
        }
    }
    print("the rest is dismissed", await member.schedules.dismiss("some dismissed"));
    const [, oldest] = await member.schedules.history("open");
    await member.schedules.retry("open", { dueAt: oldest?.dueAt });
    const retried = [];
    member.schedule("open", HOURLY, ({ dueAt }) => retried.push(dueAt));
    await until(async () => new Map(await openFailures(member)).get("open") === 1);
    print("retried", retried);
    print("open failures", await openFailures(member));
    await member.close();
}
pretendDate("2026-01-01T00:20Z");
await read("log");
await read("snapshots");
