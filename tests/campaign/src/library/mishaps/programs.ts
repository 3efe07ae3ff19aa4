/** Mistakes in the program around a replica: in its options, machine, calls and network. */

import { combineMachines, type Receiver } from "@holdfast/replica";
import { joinStates } from "@holdfast/replica/internal";
import { commandOf, PATIENT, type Setup, type Trio } from "./trio.ts";

const withList =
  (changes: object): Setup =>
  ({ list }) => ({ machine: combineMachines({ list: { ...list, ...changes } }) });

/** Each stops a replica that has a snapshot, at the latest when it meets a new leader's entries. */
const WRONG_PROGRAMS: readonly (readonly [code: string, setup: Setup])[] = [
  ["RAFT_CONFIG", { snapshotsKept: 0 }],
  ["RAFT_CONFIG", { applySliceMs: Number.NaN }],
  ["RAFT_CONFIG", { release: new Uint8Array(40_000) }],
  ["STORE_IDENTITY", { founding: { clusterId: 8, founders: [] } }],
  ["MACHINE_VERSION", withList({ version: 1 })],
  ["MACHINE_VERSION", ({ list }) => ({ machine: combineMachines({ renamed: list }) })],
  ["MACHINE_VERSION", { machine: combineMachines({}) }],
  ["MACHINE_FAILED", withList({ restore: throwBug })],
  ["MACHINE_FAILED", withList({ apply: throwBug })],
  ["MACHINE_FAILED", withList({ apply: async () => throwBug() })],
  ["MACHINE_FAILED", withList({ deadline: 0, expire: throwBug })],
  ["MACHINE_FAILED", withList({ deadline: 0, expire() {} })],
  ["MACHINE_FAILED", ({ list }) => ({ machine: { ...list, restore() {}, position: throwBug } })],
  [
    "MACHINE_AHEAD",
    ({ list }) => ({
      machine: { ...list, restore() {}, position: () => ({ index: 999, term: 1 }) },
    }),
  ],
  ["RAFT_INVARIANT", { observe: throwBug }],
];

/** A wrong program stops its replica, and the right one skips nothing (fault:machine-throws). */
export async function wrongPrograms(trio: Trio): Promise<void> {
  await trio.found();
  const [victim, other] = await trio.byRole();
  await victim.replica.snapshot();
  trio.crash(victim);
  await trio.write(other);
  for (const [code, setup] of trio.dice.some(WRONG_PROGRAMS, 4)) {
    await trio.start(victim, setup);
    await trio.expectStop(victim, code);
    const { opened } = victim;
    if (opened === undefined) continue;
    trio.expect("a bad call is refused", opened.append(commandOf("late")).ok, false);
    await trio.expectRefusal("failed", () => opened.propose(commandOf("late")));
    await trio.expectRefusal("SNAPSHOT_REFUSED", () => opened.snapshot());
  }
  await trio.start(victim);
  await trio.verify();
}

/** A bad call fails alone, also if only the leader's limit forbids it (fault:options-differ). */
export async function badCalls(trio: Trio): Promise<void> {
  await trio.found({ config: { commandBytesMax: 500 } });
  const [, follower, other] = await trio.byRole();
  await trio.start(follower, { config: { commandBytesMax: 1000 }, proposalsMax: 1 });
  const { replica } = follower;
  const open = (nth: number) =>
    replica.clients.propose({ kind: "open", client: 7, nth, ttlMs: 60_000 }, PATIENT);
  const [opened] = await Promise.all([open(1), trio.expectRefusal("overloaded", () => open(2))]);
  const session = opened.kind === "opened" ? opened.session : 0;
  const command = commandOf("x".repeat(trio.dice.between(600, 1400)));
  const writing = trio.write(other);
  for (const [wanted, call] of trio.dice.shuffled<[string, () => unknown]>([
    ["too-large", () => replica.propose(command)],
    [
      "too-large",
      () => replica.clients.propose({ kind: "apply", session, seq: 1, floor: 1, command }),
    ],
    ["RAFT_CONFIG", () => replica.propose(commandOf("never"), { timeoutMs: -1 })],
    ["RAFT_CONFIG", () => replica.read(throwBug, { timeoutMs: Number.NaN })],
    ["SNAPSHOT_REFUSED", () => replica.compact(999, [])],
    // The client has opened its session after that entry.
    ["SNAPSHOT_REFUSED", () => replica.compact(session - 1, [])],
  ])) {
    await trio.expectRefusal(wanted, call);
  }
  await writing;
  await trio.verify();
}

/** A program appends without waiting, hands in a snapshot of an earlier state, and crashes. */
export async function ownSnapshots(trio: Trio): Promise<void> {
  await trio.found({ logMemoryBytes: trio.dice.pick([1, 1e6]) });
  for (let round = 0; round < 2; round++) {
    const [leader] = await trio.byRole();
    const { replica } = leader;
    const before = trio.acknowledged.length;
    const texts = Array.from(
      { length: trio.dice.spreadWhole(2, 300) },
      (_, at) => `${round}.${at}`,
    );
    const results = texts.map((text) => replica.append(commandOf(text)));
    trio.acknowledged.push(...texts);
    await trio.until(
      "appended commands are applied",
      () => leader.commands.at(-1) === texts.at(-1),
    );
    const at = trio.dice.between(0, texts.length - 1);
    const { first: index, term } = Object(results[at]);
    const run = replica.termRuns().findLast(({ first }) => first <= index);
    trio.expect("appended commands are applied", run?.term, term);
    const chunks = [Buffer.from(JSON.stringify(trio.acknowledged.slice(0, before + at + 1)))];
    await replica.compact(index, joinStates([{ name: "list", version: 2, chunks }]));
    await trio.start(leader);
    trio.expect("a program's snapshot is durable", leader.replica.status().snapshotIndex, index);
    await trio.verify();
  }
}

/** A network hands over the start of a message, or two as one. That changes nothing. */
export async function brokenFraming(trio: Trio): Promise<void> {
  const {
    dice,
    hosts: [victim, other],
  } = trio;
  const garbled = (bytes: Uint8Array): Uint8Array => bytes.subarray(0, dice.between(0, 2));
  const expect = (found: unknown, wanted: unknown): void =>
    trio.expect("a garbled message is refused", found, wanted);
  const garbling = (receiver: Receiver): Receiver => ({
    hello: (to) => receiver.hello(to),
    senderOf: (hello) => receiver.senderOf(hello),
    unreachable: (peer) => receiver.unreachable(peer),
    greeted(hello, isHeard) {
      expect(receiver.senderOf(garbled(hello)).id, 0);
      expect(receiver.greeted(garbled(hello), isHeard).verdict, "unreadable");
      return receiver.greeted(hello, isHeard);
    },
    answered(from, answer) {
      expect(receiver.answered(from, garbled(answer)), "unreadable");
      return receiver.answered(from, answer);
    },
    received(from, lane, packet) {
      const wrong = dice.chance(50) ? garbled(packet) : Uint8Array.of(...packet, ...packet);
      expect(receiver.received(from, lane, wrong), false);
      return receiver.received(from, lane, packet);
    },
  });
  await trio.found({ snapshotEveryEntries: 4, config: { trailingEntries: 0 } });
  trio.crash(victim);
  await trio.write(other, 10);
  await trio.start(victim, ({ network }) => ({
    network: { ...network, start: (receiver) => network.start(garbling(receiver)) },
  }));
  await trio.verify();
}

function throwBug(): never {
  throw new Error("A bug in the program");
}
