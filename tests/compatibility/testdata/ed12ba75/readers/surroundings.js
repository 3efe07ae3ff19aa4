/** What the programs that write and read fixtures need beside the library. */
import { execFile } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { inspect, promisify } from "node:util";
const CLI = fileURLToPath(import.meta.resolve("@holdfast/cli/main"));
/** Sets the date and the host name, so that stored leases don't end as the fixtures grow old. */
export function pretendDate(date) {
    const { now } = Date;
    const offsetMs = Date.parse(date) - now();
    Date.now = () => now() + offsetMs;
    os.hostname = () => "fixture";
    syncBuiltinESMExports();
}
/** Runs the `holdfast` command, and resolves with its output. */
export async function holdfast(...args) {
    return (await promisify(execFile)(process.execPath, [CLI, ...args])).stdout;
}
/** Has no time limit, since whoever runs the program has one. */
export async function until(holds) {
    while (!(await holds()))
        await sleep(50);
}
/** Prints a value on one line, the same on every version of Node. */
export function print(label, value) {
    console.log(`${label}: ${JSON.stringify(value, typed)}`);
}
function typed(key, value) {
    const raw = this[key];
    if (raw instanceof Date)
        return { Date: value };
    if (raw instanceof Map || raw instanceof Set || raw instanceof Uint8Array) {
        return { [raw.constructor.name]: [...raw] };
    }
    const isJson = typeof raw === "number" ? Number.isFinite(raw) : typeof raw !== "bigint";
    return isJson && raw !== undefined ? value : `<${inspect(raw)}>`;
}
