/**
 * Copies the ledger lines to Postgres. A line leaves the state only after Postgres has committed
 * it, so there is no gap. After a crash or a restore, a line may be sent again. Postgres then
 * recognizes its id, so there is no duplicate.
 */

import type { Cluster, Lease } from "holdfast";
import pg from "pg";
import type { billing } from "./billing.ts";

const CREATE = `create table if not exists ledger (
  id uuid primary key, previous uuid, account text not null, kind text not null,
  reference text not null, credits bigint not null, balance bigint not null,
  date timestamptz not null)`;
const INSERT = `insert into ledger select * from json_populate_recordset(null::ledger, $1)
  on conflict (id) do nothing`;

/** Exports in one process at a time, until `close`. Call it in every process. */
export async function exportLines(cluster: Cluster<typeof billing>, url: string): Promise<void> {
  const timeouts = { connectionTimeoutMillis: 5000, query_timeout: 30_000 };
  const pool = new pg.Pool({ connectionString: url, ...timeouts });
  // Without a listener, the loss of an idle connection would end the process.
  pool.on("error", (error) => console.warn(`Lost a connection to Postgres: ${error.message}`));
  const copy = async (lease: Lease): Promise<void> => {
    const { watch, ask, do: run } = cluster.with({ lease });
    await pool.query(CREATE);
    // The watch has only one id, so that a backlog isn't sent again with each new line.
    for await (const oldest of watch.oldestUnexported()) {
      if (oldest === undefined) continue;
      const lines = await ask.batch();
      await pool.query(INSERT, [JSON.stringify(lines)]);
      await run.markExported(lines.map(({ id }) => id));
    }
  };
  // If the task throws, another process takes over, and this one tries again after a backoff.
  // Two exporters at once do no harm, so the TTL can be short.
  await cluster.lead("export", copy, { ttlMs: 5000 });
  await pool.end();
}
