/**
 * Opens what `write-histories` has stored, two hours later. The retry that waited runs first, an
 * older failure can be retried, and the paused schedule catches up only after `resume`.
 */
import { open } from "holdfast";
import { HOURLY } from "./alarms.js";
import { pretendDate, print, until } from "./surroundings.js";
/** Later releases may add fields, so only these are printed. */
const ROW_FIELDS = [
    "dueAt",
    "outcome",
    "beganAt",
    "endedAt",
    "attempts",
    "error",
    "isRetry",
    "succeededAt",
];
async function printStored(member) {
    for (const { name, state, pausedAt, runs, failedRuns } of await member.schedules.list()) {
        print(name, { state, pausedAt, runs, failedRuns });
        for (const row of await member.schedules.history(name)) {
            print("  row", ROW_FIELDS.map((field) => row[field]));
        }
    }
}
/** Declares the schedule, and returns the list that the due times of its runs are added to. */
function declare(member, name) {
    const times = [];
    member.schedule(name, HOURLY, ({ dueAt }) => times.push(dueAt), { missed: "all" });
    return times;
}
async function read(name) {
    const member = await open({ dir: `histories/${name}` });
    console.log(`# ${name}`);
    await printStored(member);
    const paused = declare(member, "paused");
    const waiting = declare(member, "waiting");
    await until(() => waiting.length === 3);
    print("the retry and the missed times", waiting);
    const history = await member.schedules.history("mixed");
    const failed = history.find((row) => row.outcome === "failed" && row.succeededAt === undefined);
    await member.schedules.retry("mixed", { dueAt: failed?.dueAt });
    const mixed = declare(member, "mixed");
    await until(() => mixed.length === 3);
    print("an older failure and the missed times", mixed);
    print("during the pause", paused);
    await member.schedules.resume("paused");
    await until(() => paused.length === 2);
    print("after the pause", paused);
    await member.close();
}
pretendDate("2026-01-01T02:10Z");
await read("log");
await read("snapshots");
