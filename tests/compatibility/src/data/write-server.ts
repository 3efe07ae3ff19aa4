/** Writes two servers, one with only a log and one with snapshots, and a backup. */

import { post, startServer } from "./lone-server.ts";
import { holdfast, pretendDate } from "./surroundings.ts";

async function write(name: string, everyEntries: number): Promise<void> {
  const server = await startServer(`server/${name}`, everyEntries);
  for (let n = 0; n < 12; n++) {
    await post(server, "kv/put", { key: btoa(`key ${n % 5}`), value: btoa(`value ${n}`) });
  }
  for (const ID of [7, 8]) {
    await post(server, "lease/grant", { ID, TTL: 86_400 });
    await post(server, "kv/put", { key: btoa(`leased ${ID}`), value: btoa("\0\xff"), lease: ID });
  }
  await post(server, "lease/keepalive", { ID: 7 });
  await post(server, "lease/revoke", { ID: 8 });
  await post(server, "kv/compaction", { revision: 6 });
  await post(server, "kv/deleterange", { key: btoa("key 1"), range_end: btoa("key 3") });
  await post(server, "kv/txn", {
    compare: [{ key: btoa("key 1"), target: "CREATE", create_revision: 0 }],
    success: [{ request_put: { key: btoa("key 1"), value: btoa("again") } }],
  });
  if (everyEntries === 0) return;
  await holdfast("snapshot", "save", "server/backup.snap", `--peer=${server.status().address}`);
  await post(server, "kv/put", { key: btoa("late"), value: btoa("after the backup") });
}

pretendDate("2026-01-01T00:00Z");
await write("log", 0);
await write("snapshots", 8);
process.exit(0);
