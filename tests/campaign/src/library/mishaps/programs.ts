/** Mistakes in the program around a replica: in its options, machine, calls and network. */

import { combineMachines, joinStates, type Receiver } from "@holdfast/replica";
import { PATIENT } from "../checks/checker.ts";
import { type BareReplicas, commandOf, type Setup } from "./bare-replicas.ts";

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
export async function wrongPrograms(replicas: BareReplicas): Promise<void> {
  await replicas.found();
  const [victim, other] = await replicas.byRole();
  await victim.replica.snapshot();
  replicas.crash(victim);
  await replicas.write(other);
  for (const [code, setup] of replicas.dice.some(WRONG_PROGRAMS, 4)) {
    await replicas.start(victim, setup);
    await replicas.expectStop(victim, code);
    const { opened } = victim;
    if (opened === undefined) continue;
    replicas.equal("a bad call is refused", opened.append(commandOf("late")).ok, false);
    await replicas.expectRefusal("failed", () => opened.propose(commandOf("late")));
    await replicas.expectRefusal("SNAPSHOT_REFUSED", () => opened.snapshot());
  }
  await replicas.start(victim);
  await replicas.verify();
}

/** A bad call fails alone, also if only the leader's limit forbids it (fault:options-differ). */
export async function badCalls(replicas: BareReplicas): Promise<void> {
  await replicas.found({ config: { commandBytesMax: 500 } });
  const [, follower, other] = await replicas.byRole();
  await replicas.start(follower, { config: { commandBytesMax: 1000 }, proposalsMax: 1 });
  const { replica } = follower;
  const open = (nth: number) =>
    replica.clients.propose({ kind: "open", client: 7, nth, ttlMs: 60_000 }, PATIENT);
  const refuse = () => replicas.expectRefusal("overloaded", () => open(2));
  const [opened] = await Promise.all([open(1), refuse()]);
  const session = opened.kind === "opened" ? opened.session : 0;
  const command = commandOf("x".repeat(replicas.dice.between(600, 1400)));
  const writing = replicas.write(other);
  for (const [wanted, call] of replicas.dice.shuffled<[string, () => unknown]>([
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
    await replicas.expectRefusal(wanted, call);
  }
  await writing;
  await replicas.verify();
}

/** A program appends without waiting, hands in a snapshot of an earlier state, and crashes. */
export async function ownSnapshots(replicas: BareReplicas): Promise<void> {
  await replicas.found({ logMemoryBytes: replicas.dice.pick([1, 1e6]) });
  for (let round = 0; round < 2; round++) {
    const [leader] = await replicas.byRole();
    const { replica } = leader;
    const before = replicas.acknowledged.length;
    const texts = Array.from(
      { length: replicas.dice.spreadWhole(2, 300) },
      (_, at) => `${round}.${at}`,
    );
    const results = texts.map((text) => replica.append(commandOf(text)));
    replicas.acknowledged.push(...texts);
    const isApplied = (): boolean => leader.commands.at(-1) === texts.at(-1);
    await replicas.until("appended commands are applied", isApplied);
    const at = replicas.dice.between(0, texts.length - 1);
    const { first: index, term } = Object(results[at]);
    const run = replica.termRuns().findLast(({ first }) => first <= index);
    replicas.equal("appended commands are applied", run?.term, term);
    const chunks = [Buffer.from(JSON.stringify(replicas.acknowledged.slice(0, before + at + 1)))];
    await replica.compact(index, joinStates([{ name: "list", version: 2, chunks }]));
    await replicas.start(leader);
    replicas.equal("a program's snapshot is durable", leader.replica.status().snapshotIndex, index);
    await replicas.verify();
  }
}

/** A network hands over the start of a message, or two as one. That changes nothing. */
export async function brokenFraming(replicas: BareReplicas): Promise<void> {
  const {
    dice,
    hosts: [victim, other],
  } = replicas;
  const garbled = (bytes: Uint8Array): Uint8Array => bytes.subarray(0, dice.between(0, 2));
  const expect = (found: unknown, wanted: unknown): void =>
    replicas.equal("a garbled message is refused", found, wanted);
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
  await replicas.found({ snapshotEveryEntries: 4, config: { trailingEntries: 0 } });
  replicas.crash(victim);
  await replicas.write(other, 10);
  await replicas.start(victim, ({ network }) => ({
    network: { ...network, start: (receiver) => network.start(garbling(receiver)) },
  }));
  await replicas.verify();
}

function throwBug(): never {
  throw new Error("A bug in the program");
}
