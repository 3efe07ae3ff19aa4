/** Runs the clients of the simulator against a cluster of its own, which may have a bug. */

import type { Entry } from "@holdfast/raft";
import {
  type Broken, checkConvergence, checkExactlyOnce, type Chosen, type Command, createWorkload,
  decodeCommand, type Door, encodeCommand, HashLedger, hostPump, type Load, LoadMachine, Random,
  Scheduler, type Standing, VirtualClock,
} from "@holdfast/sim";

const add: Command = { op: "add", serial: 1, session: 2, number: 1, key: 3, value: 0, to: 0 };
const data = encodeCommand(add, 32);
console.log(data.join(), JSON.stringify(decodeCommand(data)));

const entryOf = (index: number, data: Uint8Array) => ({ index, term: 1, kind: "command", data }) as Entry;
const logOf = (entries: Entry[]): Chosen => ({ last: entries.length, at: (index) => entries[index - 1] });
const [one, other] = [1, 2].map((node): Standing => ({ node, applied: 1, machine: new LoadMachine() }));
console.log(one.machine.apply(data, entryOf(1, data)), checkConvergence([one]), checkConvergence([one, other]));
console.log([one, other].map((standing) => checkExactlyOnce(logOf([entryOf(1, data)]), standing)));

async function run(model: Load["model"], hasBug: boolean) {
  const scheduler = new Scheduler({ eventsMax: 100_000 });
  const clock = new VirtualClock(scheduler);
  const reports: Broken[] = [];
  const report = (broken: Broken) => void reports.push(broken);
  const ledger = new HashLedger(report);
  const machines = [new LoadMachine(), new LoadMachine()];
  const entries: Entry[] = [];
  const door: Door = {
    nodes: 2,
    isUp: () => true,
    leader: () => 1,
    now: () => clock.now(),
    sleep: (ms) => clock.sleep(ms),
    async propose(node, command) {
      await clock.sleep(3);
      const entry = entryOf(entries.length + 1, command);
      entries.push(entry);
      // The second machine forgets everything once.
      if (hasBug && entry.index === 20) machines[1] = new LoadMachine();
      const results = machines.map((machine) => machine.apply(command, entry));
      machines.forEach((machine, at) => ledger.note(at + 1, entry.index, machine.stateHash()));
      return { kind: "ok", result: results[node - 1], index: entry.index, term: 1 };
    },
  };
  const load: Load = { model, clients: 3, keys: 2, thinkMs: 5, timeoutMs: 100, reads: 400, valueBytes: 32 };
  const workload = createWorkload({ load, door, random: new Random(5), report });
  await scheduler.run(async () => {
    workload.start();
    await clock.sleep(200);
    await workload.stop();
    const bounds = { core: [1, 2], electionTimeoutMaxMs: 100, firstTimeouts: 5, eachTimeouts: 2, rounds: 1 };
    console.log(model, JSON.stringify(await workload.progress(bounds)));
  }, hostPump);
  const standings = machines.map((machine, at) => ({ node: at + 1, applied: entries.length, machine }));
  console.log(workload.operations, ledger.size, ledger.at(entries.length), reports[0]?.message);
  console.log(workload.checkEnd({ chosen: logOf(entries), ledger, standings })?.check, workload.checkHistory()?.check);
}

for (const model of ["register", "key-value", "append-list", "counter"] as const) await run(model, false);
await run("counter", true);
