/**
 * Writes a cluster that was founded under one DNS name, with a learner that has drawn its number,
 * and scheduled backups. From those it restores a cluster that has grown to three members again,
 * and a founder that has never started.
 */

import { cpSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { deploy } from "./replicas.ts";
import { holdfast, pretendDate, until } from "./surroundings.ts";

const port = 10_980;
const backup = { dir: "backups", everyMs: 1000 };

/** Copies the files of running members, as a crash leaves them. A close would hand votes over. */
function keep(dir: string): void {
  const filter = (path: string): boolean => !/holdfast\.lock|\.tmp$/.test(path);
  cpSync(dir, `discovery/${dir}`, { recursive: true, filter });
}

pretendDate("2026-01-01T00:00Z");
mkdirSync(backup.dir);
const founded = await deploy({ dir: "founded", port, hosts: [11, 12, 13, 14], backup });
for (const [at, replica] of founded.entries()) await replica.do.charge(100 * (at + 1));
await founded[0].kv.put("written", "before the backup");
const isComplete = (name: string): boolean =>
  name.endsWith(".snap") && readFileSync(`${backup.dir}/${name}`).includes("before the backup");
await until(() => readdirSync(backup.dir).some(isComplete));
keep("founded");
await Promise.all(founded.map((replica) => replica.close({ graceMs: 0 })));

await holdfast("snapshot", "restore", backup.dir, "discovery/unstarted/2", "--id=2");
const restoring = { dir: backup.dir, restore: true };
const [first] = await deploy({ dir: "restored", port, hosts: [11, 12, 13], backup: restoring });
await until(() => first.members.list().filter(({ part }) => part === "voter").length === 3);
await first.do.charge(900);
await first.kv.put("written", "after the restore");
keep("restored");
process.exit(0);
