/** Three members on `holdfast/raft` elect a leader, commit, send a snapshot and restart. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeId } from "holdfast/raft";
import { Member } from "./member.ts";

const dir = mkdtempSync(join(tmpdir(), "raft-core-"));
const running = new Map<NodeId, Member>();

async function start(id: NodeId): Promise<Member> {
  const member = await Member.start(id, join(dir, `member-${id}`));
  running.set(id, member);
  return member;
}

function stop(id: NodeId): void {
  running.get(id)?.stop();
  running.delete(id);
}

async function findLeader(): Promise<Member> {
  for (;;) {
    const leader = [...running.values()].find(({ raft }) => raft.role.kind === "leader");
    if (leader !== undefined) return leader;
    await sleep(10);
  }
}

/**
 * Resolves once every running member has applied the word. A proposal can be lost with its leader,
 * so each new leader gets it again. The word could then be committed twice: see `wordsOf`.
 */
async function add(word: string): Promise<void> {
  let proposedIn = 0;
  while (![...running.values()].every(({ words }) => words.includes(word))) {
    const leader = await findLeader();
    if (leader.raft.term !== proposedIn) {
      const result = leader.handle({ kind: "propose", commands: [Buffer.from(word)] });
      if (result.ok) proposedIn = result.term;
    }
    await sleep(10);
  }
}

/** Leaves out repeated words. A real state machine would skip a command whose id it has seen. */
function wordsOf({ words }: Member): string {
  return [...new Set(words)].join(" ");
}

for (const id of [1, 2, 3]) await start(id);
const first = (await findLeader()).raft.config.id;
console.log(`Member ${first} is elected`);
await add("one");
console.log("All three have committed: one");

stop(first);
for (const word of ["two", "three"]) await add(word);
console.log(`Without member ${first}, the others have committed: ${wordsOf(await findLeader())}`);

// The snapshots replace the entries that the stopped member lacks.
for (const member of running.values()) member.takeSnapshot();
const returned = await start(first);
await add("four");
const source = returned.snapshotsReceived > 0 ? "a snapshot" : "the log";
console.log(`Member ${first} has restarted, and caught up from ${source}: ${wordsOf(returned)}`);

for (const id of [1, 2, 3]) stop(id);
for (const id of [1, 2, 3]) await start(id);
await add("five");
for (const [id, member] of running) {
  console.log(`After a restart of all, member ${id} has: ${wordsOf(member)}`);
  stop(id);
}
rmSync(dir, { recursive: true });
