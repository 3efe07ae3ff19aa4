/** Opens what `write-large` has stored, on a host with too little memory to keep all of the log. */
import { createHash } from "node:crypto";
import { open } from "holdfast";
import { fees } from "./fees.js";
import { pretendDate, print } from "./surroundings.js";
pretendDate("2026-01-01T00:10Z");
const store = await open({ dir: "large/values", cacheBytes: 1 << 20 });
const hash = createHash("sha256");
for (let nth = 0; nth < 100; nth++) {
    const pair = await store.kv.get(`value ${nth}`);
    hash.update(pair?.value ?? "deleted");
}
print("values", hash.digest("hex"));
print("over 10 MB are on disk", /^holdfast_store_on_disk_bytes \d{8}/m.test(store.metrics()));
await store.close();
process.constrainedMemory = () => 512 << 20;
const long = await open({ dir: "large/log", machine: fees() });
print("documents", await long.ask.documents());
print("fees", await long.ask.fees());
print("problems", long.status().machineProblems ?? []);
await long.close();
