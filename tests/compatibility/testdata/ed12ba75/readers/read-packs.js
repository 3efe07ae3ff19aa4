/** Opens what `write-packs` has stored, prints hashes of all of it, and saves it in packs again. */
import { createHash } from "node:crypto";
import { post, startServer } from "./lone-server.js";
import { holdfast, pretendDate, print } from "./surroundings.js";
/** The writer has compacted the history at this revision. */
const COMPACTED = 677;
/** The number of keys in the range, and a hash of them with their values, revisions and leases. */
async function digest(server, range) {
    const { kvs = [], code } = await post(server, "kv/range", range);
    const hash = createHash("sha256");
    for (const kv of kvs) {
        const { key, value, create_revision, mod_revision, version, lease } = kv;
        hash.update([key, value, create_revision, mod_revision, version, lease, ""].join(" "));
    }
    return code === undefined ? [kvs.length, hash.digest("hex")] : { code };
}
async function printStore(server) {
    print("keys", await digest(server, { key: btoa("\0"), range_end: btoa("\0") }));
    for (const revision of [COMPACTED - 1, COMPACTED, COMPACTED + 1, COMPACTED + 2]) {
        const changed = { key: btoa("large 2"), range_end: btoa("large 30"), revision };
        print(`at revision ${revision}`, await digest(server, changed));
    }
    print("lease 7", (await post(server, "lease/timetolive", { ID: 7, keys: true }))["keys"]);
}
pretendDate("2026-01-01T00:10Z");
await holdfast("wal", "verify", "packs/server");
await holdfast("snapshot", "restore", "packs/backup.snap", "packs/backup");
for (const name of ["backup", "server"]) {
    console.log(`# ${name}`);
    const server = await startServer(`packs/${name}`);
    await printStore(server);
    // This takes checkpoints, which list packs of the release beside new ones.
    if (name === "server")
        await post(server, "maintenance/defragment", {});
    await server.close();
}
console.log("# after new checkpoints");
const again = await startServer("packs/server");
await printStore(again);
await again.close();
