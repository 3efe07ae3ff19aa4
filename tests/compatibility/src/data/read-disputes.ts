/** Opens what `write-disputes` has stored. The dispute is still open, until `adopt` ends it. */

import { type Member, NotDone, open } from "holdfast";
import { freeAddresses } from "./free-addresses.ts";
import { countedSeats, type SeatCommands, type SeatQueries } from "./seats.ts";
import { pretendDate, print, until } from "./surroundings.ts";

type SeatMember = Member<SeatCommands, SeatQueries>;
type Facts = Record<string, unknown>;

const timing = { electionTimeoutMs: 300 };
const PATIENT = { timeoutMs: 120_000 };

/** The state, or `differs` if the member refuses the query. After a timeout, it asks again. */
function answerOf(member: SeatMember): Promise<unknown> {
  return member.ask.all().catch((error) => {
    if (error.reason === "differs") return error.reason;
    if (error instanceof NotDone && error.reason === "no-leader") return answerOf(member);
    throw error;
  });
}

async function read(name: string, source: number): Promise<Facts> {
  const members = await freeAddresses(3);
  const one = (id: number): Promise<SeatMember> =>
    open({ id, dir: `disputes/${name}/${id}`, members, machine: countedSeats(id), timing });
  const all = await Promise.all([one(1), one(2), one(3)]);
  const [first] = all;
  const key = (await first.kv.get("written", PATIENT))?.value;
  const before = await Promise.all(all.map(answerOf));
  await first.members.adopt(source);
  await until(() => all.every((member) => (member.status().machineProblems ?? []).length === 0));
  const facts = {
    key,
    "before the adopt": before,
    [`after the adopt of member ${source}`]: await Promise.all(all.map(answerOf)),
    "the timer is still set": await first.with(PATIENT).do.buy("before the dispute"),
  };
  await Promise.all(all.map((member) => member.close()));
  return facts;
}

pretendDate("2026-01-01T00:10Z");
const [log, snapshots] = await Promise.all([read("log", 3), read("snapshots", 1)]);
for (const [name, facts] of Object.entries({ log, snapshots })) {
  console.log(`# ${name}`);
  for (const [label, value] of Object.entries(facts)) print(label, value);
}
