/** Opens what `write-restores` has stored: beside the cluster that it came from, and alone. */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { open } from "holdfast";
import { fees } from "./fees.js";
import { freeAddresses } from "./free-addresses.js";
import { pretendDate, print } from "./surroundings.js";
const machine = fees();
const addresses = await freeAddresses(3);
function start(name, id, ...others) {
    const members = Object.fromEntries([id, ...others].map((one) => [one, addresses[one] ?? ""]));
    return open({ id, dir: `restores/${name}`, members, machine });
}
function refusalOf(opening) {
    return opening.then(() => assert.fail("the member has opened"), (error) => error);
}
async function printContents(name, id) {
    const member = await start(name, id);
    await member.do.charge(1000);
    print(name, { fees: await member.ask.fees(), key: (await member.kv.get("written"))?.value });
    await member.close();
}
pretendDate("2026-01-01T00:10Z");
const origin = await start("origin", 1);
// A voter of the origin counts only if it answers at its recorded address.
await origin.members.update(1, origin.status().address);
print("origin", await origin.ask.fees());
for (const name of ["idle", "written"]) {
    cpSync(`restores/${name}`, `restores/${name}-copy`, { recursive: true });
    const { code, message } = await refusalOf(start(`${name}-copy`, 2, 1));
    // Without the record in its snapshot, a member can only say that it may have writes.
    const writes = /restored cluster (has|may have) newer/.exec(message)?.[1] ?? "has none";
    print(`${name}, beside its origin`, { code, writes });
}
await origin.close();
for (const name of ["idle", "written", "lost-to-origin"])
    await printContents(name, 2);
print("lost-to-rival, while the rival is down", (await refusalOf(start("lost-to-rival", 3))).code);
rmSync("restores/lost-to-rival/gave-way.dat");
await printContents("lost-to-rival", 3);
