/** Opens what `write-ledger` has stored, prints all of it, and lets its timers and TTLs end. */
import assert from "node:assert/strict";
import { createReadStream, readdirSync } from "node:fs";
import { serve } from "@holdfast/server";
import { decodeChunks, open } from "holdfast";
import { freeAddresses } from "./free-addresses.js";
import { post } from "./lone-server.js";
import { countedSeats } from "./seats.js";
import { holdfast, pretendDate, print, until } from "./surroundings.js";
const machine = countedSeats();
async function openThree(name) {
    const members = await freeAddresses(3);
    return await Promise.all([1, 2, 3].map((id) => open({ id, dir: `ledger/${name}/${id}`, members, machine })));
}
/** The value of each key, and the TTL of its lease. Only etcd's API shows that. */
async function keysOf(member) {
    const server = await serve(member, { listen: "127.0.0.1:0" });
    const { kvs } = await post(server, "kv/range", { key: btoa("\0"), range_end: btoa("\0") });
    const keys = [];
    for (const { key, value = "", lease } of kvs) {
        const { grantedTTL } = lease ? await post(server, "lease/timetolive", { ID: lease }) : {};
        keys.push([atob(key), atob(value), grantedTTL]);
    }
    await server.close();
    return keys;
}
async function read(members) {
    const [member] = members;
    assert(member !== undefined);
    await until(async () => !(await member.ask.all()).held.has("freed soon"));
    await until(async () => (await member.kv.get("ttl/soon")) === undefined);
    const [state, ...others] = await Promise.all(members.map((one) => one.ask.all()));
    for (const other of others)
        assert.deepEqual(other, state);
    const timers = [];
    for (const seat of state?.held.keys() ?? [])
        if (await member.do.buy(seat))
            timers.push(seat);
    const facts = {
        state,
        timers,
        keys: await keysOf(member),
        sessions: [...(await member.map("sessions"))],
        "the remembered job runs": await member.once("remembered", () => { }),
        // A replay that hashes to something else than the stored reports shows here.
        problems: members.flatMap((one) => one.status().machineProblems ?? []),
    };
    await until(() => members.every((one) => one.status().trouble === undefined));
    await Promise.all(members.map((one) => one.close()));
    return facts;
}
pretendDate("2026-01-01T00:10Z");
const replaced = [1, 3].flatMap((id) => {
    const folder = `ledger/snapshots/${id}/differing`;
    return readdirSync(folder).map((name) => `${folder}/${name}`);
});
await holdfast("snapshot", "restore", "ledger/backup.snap", "ledger/backup");
// All wait for their timers at the same time.
const all = await Promise.all([
    ...["log", "snapshots"].map(async (name) => [name, await read(await openThree(name))]),
    ...["backup", "restored"].map(async (name) => [name, await read([await open({ dir: `ledger/${name}`, machine })])]),
]);
for (const [name, facts] of all) {
    console.log(`# ${name}`);
    for (const [label, value] of Object.entries(facts))
        print(label, value);
}
console.log("# replaced states");
for (const file of replaced.sort())
    print(file, await decodeChunks(createReadStream(file)));
