/**
 * Opens what `write-rollout` has stored, ten minutes later. Member 3 starts last, so until then
 * the others know its format and its quota only from their own disks.
 */
import assert from "node:assert/strict";
import { FORMATS } from "@holdfast/replica";
import { open } from "holdfast";
import { freeAddresses } from "./free-addresses.js";
import { holdfast, pretendDate, print, until } from "./surroundings.js";
import { LOW_QUOTA_BYTES, WAITING_TILL } from "./till.js";
const machine = WAITING_TILL;
const timing = { electionTimeoutMs: 300 };
async function printContents(member) {
    await member.do.sell("plums");
    print("sales before the activation", await member.ask.sales());
    await until(async () => (await member.kv.get("keys/expiring")) === undefined);
    for (const { key, value, revision } of await member.kv.list({ prefix: "keys/" })) {
        print(key, { value, revision });
    }
    for (const name of ["released 0", "held"]) {
        print(`the token of ${name}`, (await member.holder(name))?.token);
    }
    for (const job of ["done 0", "failed"])
        print(`${job} runs`, await member.once(job, () => { }));
    await until(() => member.once("forgotten", () => { }, { rememberMs: 86_400_000 }));
}
async function activate(members) {
    const [first] = members;
    assert(first !== undefined);
    await first.activate(2, { timeoutMs: 60_000 });
    await first.do.sell("figs");
    const [sales, ...others] = await Promise.all(members.map((member) => member.ask.sales()));
    for (const other of others)
        assert.deepEqual(other, sales);
    print("sales after the activation", sales);
    await Promise.all(members.map((member) => member.close()));
}
async function read(name) {
    console.log(`# ${name}`);
    const members = await freeAddresses(3);
    const one = (id) => open({ id, dir: `rollout/${name}/${id}`, members, machine, timing });
    const two = await Promise.all([one(1), one(2)]);
    await printContents(two[0]);
    const tooLarge = "x".repeat(LOW_QUOTA_BYTES);
    for (const member of two) {
        const refusal = await member.kv.put("large", tooLarge).catch((error) => error.reason);
        // The data has format 6. Members raise it to the oldest format that they speak, and no
        // further while member 3 is absent.
        assert.equal(member.status().format, FORMATS.oldest);
        print("without member 3", { format: 6, refusal });
    }
    await activate([...two, await one(3)]);
}
pretendDate("2026-01-01T00:10Z");
await read("log");
await read("snapshots");
console.log("# backup");
await holdfast("snapshot", "restore", "rollout/backup.snap", "rollout/restored");
const restored = await open({ dir: "rollout/restored", machine });
await printContents(restored);
await activate([restored]);
