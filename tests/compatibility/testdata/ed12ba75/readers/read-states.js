/**
 * Opens what `write-states` has stored, mostly with code that doubles the fee. A start that ignored
 * the saved state or the record of answers would serve doubled fees for the past, too.
 */
import { cpSync } from "node:fs";
import { open } from "holdfast";
import { fees } from "./fees.js";
import { freeAddresses } from "./free-addresses.js";
import { pretendDate, print, until } from "./surroundings.js";
pretendDate("2026-01-01T00:10Z");
const machine = fees(2);
const alone = await open({ dir: "states/alone", machine });
await alone.do.charge(1000);
print("alone", await alone.ask.fees());
const members = await freeAddresses(3);
const three = await Promise.all([1, 2, 3].map((id) => open({ id, dir: `states/three/${id}`, members, machine })));
await until(() => three.every((member) => member.status().trouble === undefined));
for (const member of three)
    print("one of three", await member.ask.fees());
const pair = { members: await freeAddresses(2), machine: fees() };
const large = await Promise.all([1, 2].map((id) => open({ ...pair, id, dir: `states/large/${id}` })));
for (const member of large)
    print("large, with the same code", await member.ask.documents());
cpSync("states/crashed", "states/copy", {
    recursive: true,
    filter: (path) => !path.includes("holdfast.lock"),
});
const same = await open({ dir: "states/copy", machine: fees() });
print("crashed, with the same code", await same.ask.fees());
const changed = await open({ dir: "states/crashed", machine });
const answer = await changed.ask.fees().catch((error) => [error.name, error.reason]);
print("crashed, with changed code", answer);
await Promise.all([alone, ...three, ...large, same, changed].map((member) => member.close()));
