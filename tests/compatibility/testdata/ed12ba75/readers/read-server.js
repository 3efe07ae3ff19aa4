/** Opens what `write-server` has stored, prints all of it, and goes on working with it. */
import { post, startServer } from "./lone-server.js";
import { holdfast, pretendDate, print } from "./surroundings.js";
const ALL = { key: btoa("\0"), range_end: btoa("\0") };
pretendDate("2026-01-01T00:10Z");
await holdfast("wal", "verify", "server/snapshots");
await holdfast("snapshot", "restore", "server/backup.snap", "server/backup");
for (const name of ["log", "snapshots", "backup"]) {
    console.log(`# ${name}`);
    const server = await startServer(`server/${name}`);
    print("keys", await post(server, "kv/range", ALL));
    print("at revision 6", await post(server, "kv/range", { ...ALL, revision: 6 }));
    print("at revision 5", (await post(server, "kv/range", { ...ALL, revision: 5 }))["code"]);
    print("leases", await post(server, "lease/leases", {}));
    const { TTL: _, ...lease } = await post(server, "lease/timetolive", { ID: 7, keys: true });
    print("lease 7", lease);
    await post(server, "lease/revoke", { ID: 7 });
    await server.close();
    const again = await startServer(`server/${name}`);
    print("without lease 7", await post(again, "kv/range", { ...ALL, keys_only: true }));
    await again.close();
}
