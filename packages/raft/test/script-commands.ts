/** The commands of a script, one function each. */

import assert from "node:assert/strict";
import {
  DEFAULTS,
  deadlineOf,
  EMPTY,
  type Entry,
  type Message,
  narrateMessage,
  type RaftConfig,
} from "@holdfast/raft";
import { linkOf, type Member } from "./cluster.ts";
import { bytesOf, type Overrides, type Past } from "./kit.ts";
import { NarratedCluster } from "./narrated-cluster.ts";
import {
  describePeers,
  describeServer,
  expectCluster,
  expectPeer,
  expectServer,
} from "./script-expect.ts";

export interface ScriptState {
  cluster: NarratedCluster | undefined;
  checks: number;
}

export type Options = ReadonlyMap<string, string>;
type Command = (state: ScriptState, words: readonly string[], options: Options) => void;
type ServerCommand = (cluster: NarratedCluster, server: Member, words: readonly string[]) => void;

/** The timeouts of the paper's experiments (§9.3), so that traces can be compared with it. */
const CONFIG: Overrides = {
  ...DEFAULTS,
  electionTimeoutMs: 150,
  electionTimeoutMaxMs: 300,
  heartbeatMs: 50,
  retransmitMs: 100,
  commitIndexDelayMs: 0,
  trailingEntries: 0,
};

/** Options of `cluster` with a number, and their fields in the core's configuration. */
const NUMBERS = new Map<string, keyof RaftConfig>([
  ["heartbeat", "heartbeatMs"],
  ["retransmit", "retransmitMs"],
  ["coalesce", "coalesceMs"],
  ["news", "commitIndexDelayMs"],
  ["message", "messageBytesMax"],
  ["window", "windowMessages"],
  ["window-bytes", "windowBytes"],
  ["command", "commandBytesMax"],
  ["uncommitted", "uncommittedBytesMax"],
  ["trailing", "trailingEntries"],
]);

/** Options of `cluster` that are `on` or `off`. */
const SWITCHES = new Map<string, keyof RaftConfig>([
  ["prevote", "preVote"],
  ["checkquorum", "checkQuorum"],
  ["noop", "noop"],
]);

export const COMMANDS: ReadonlyMap<string, Command> = new Map<string, Command>([
  ["cluster", createCluster],
  ["log", onServer(log)],
  ["disk", onServer(disk)],
  ["persist", onServer(persist)],
  ["timeout", onServer(timeout)],
  ["elect", elect],
  ["advance", (state, words) => clusterOf(state).pass(count(words[0]), () => undefined)],
  ["run", run],
  ["deliver", deliver],
  ["delay", delay],
  ["stabilize", (state) => clusterOf(state).stabilize()],
  ["hold", onLinks((cluster, link) => cluster.held.add(link))],
  ["release", onLinks((cluster, link) => cluster.held.delete(link))],
  ["cut", cut],
  ["heal", (state) => clusterOf(state).cut.clear()],
  ["propose", onServer(propose)],
  ["read", onServer(read)],
  ["transfer", onServer(transfer)],
  ["unreachable", onServer(unreachable)],
  ["crash", onServer((_cluster, server) => server.crash())],
  ["restart", onServer(restart)],
  ["compact", onServer(compact)],
  ["snapshots", onServer(snapshots)],
  ["state", printState],
  ["wire", printWire],
  ["expect", expect],
]);

function clusterOf({ cluster }: ScriptState): NarratedCluster {
  assert.ok(cluster, "the first command must be cluster");
  return cluster;
}

function onServer(command: ServerCommand): Command {
  return (state, [id, ...words]) => {
    const cluster = clusterOf(state);
    command(cluster, cluster.server(count(id)), words);
  };
}

function onLinks(change: (cluster: NarratedCluster, link: string) => void): Command {
  return (state, words) => {
    assert.ok(words.length > 0, "name a link such as 1>2");
    for (const word of words) change(clusterOf(state), parseLink(word));
  };
}

function count(word: string | undefined): number {
  const value = Number(word);
  const isCount = word !== undefined && Number.isSafeInteger(value) && value >= 0;
  assert.ok(isCount, `not a whole number: ${word}`);
  return value;
}

function parseLink(word: string | undefined): string {
  assert.match(word ?? "", /^\d+>\d+$/, `not a link such as 1>2: ${word}`);
  return word ?? "";
}

/** `cluster voters=3 seed=1 pieces=1 prevote=on window=64 ...`: starts the servers. */
function createCluster(state: ScriptState, words: readonly string[], options: Options): void {
  assert.ok(state.cluster === undefined, "one cluster per script");
  assert.equal(words.length, 0, "cluster takes only key=value");
  const changes: Record<string, number | boolean> = {};
  let [voters, seed, snapshotChunks] = [3, 1, 1];
  for (const [key, value] of options) {
    const number = NUMBERS.get(key);
    const toggle = SWITCHES.get(key);
    if (number !== undefined) changes[number] = count(value);
    else if (toggle !== undefined) changes[toggle] = isOn(value);
    else if (key === "voters") voters = count(value);
    else if (key === "seed") seed = count(value);
    else if (key === "pieces") snapshotChunks = count(value);
    else assert.fail(`unknown option ${key}`);
  }
  const past = { seed, config: { ...CONFIG, ...changes } };
  state.cluster = new NarratedCluster(Array<Past>(voters).fill(past), { snapshotChunks });
}

function isOn(word: string): boolean {
  assert.ok(word === "on" || word === "off", `neither on nor off: ${word}`);
  return word === "on";
}

/** `log 2 1 1 2`: server 2 restarts with entries of these terms, in the term of the last one. */
function log(_cluster: NarratedCluster, server: Member, words: readonly string[]): void {
  assert.equal(server.raft.term, 0, "a log can be set only before the first election");
  const entries = words.map(
    (word, at): Entry => ({
      index: at + 1,
      term: count(word),
      time: 0,
      kind: "command",
      data: EMPTY,
    }),
  );
  const term = entries.at(-1)?.term ?? 0;
  server.disk = { ...server.disk, entries, hardState: { term, vote: 0 } };
  server.restart();
}

/** `disk 2 slow`: writes wait for `persist`. `disk 2 fast`: all writes complete at once. */
function disk(cluster: NarratedCluster, server: Member, [speed]: readonly string[]): void {
  assert.ok(speed === "slow" || speed === "fast", `neither slow nor fast: ${speed}`);
  if (speed === "slow") cluster.slow.add(server.id);
  else {
    while (server.pending.length > 0) cluster.completeWrite(server);
    cluster.slow.delete(server.id);
  }
}

/** `persist 2 [n]`: the n oldest writes of server 2 complete. Default: all. */
function persist(cluster: NarratedCluster, server: Member, [number]: readonly string[]): void {
  const writes = number === undefined ? Math.max(1, server.pending.length) : count(number);
  for (let done = 0; done < writes; done++) cluster.completeWrite(server);
}

/** `timeout 1`: time passes until its deadline, and no other timer fires. */
function timeout(cluster: NarratedCluster, server: Member): void {
  cluster.now = Math.max(cluster.now, deadlineOf(server.raft));
  server.step({ kind: "tick" });
}

/** `run 200`: lets time pass. All timers fire, and after that all messages arrive at once. */
function run(state: ScriptState, [ms]: readonly string[]): void {
  const cluster = clusterOf(state);
  cluster.pass(count(ms), () => cluster.stabilize());
}

/** `elect 1`: its election timer fires, and it must win. */
function elect(state: ScriptState, [id]: readonly string[]): void {
  const cluster = clusterOf(state);
  const server = cluster.server(count(id));
  timeout(cluster, server);
  cluster.stabilize();
  state.checks++;
  assert.equal(server.role.kind, "leader", `server ${server.id} did not win`);
}

/** `delay 1>2 [kind] [last]`: a message arrives only when it is delivered as `late`. */
function delay(state: ScriptState, [link, ...rest]: readonly string[]): void {
  const cluster = clusterOf(state);
  const { wire } = cluster;
  const message = pick(wire, parseLink(link), rest);
  wire.splice(wire.indexOf(message), 1);
  cluster.late.push(message);
  cluster.print(`delayed: ${narrateMessage(message)}`);
}

/**
 * `deliver all`, or `deliver 1>2 [kind] [late] [last] [drop|dup|damage]`: the first message that
 * matches, or the last one.
 */
function deliver(state: ScriptState, words: readonly string[]): void {
  const cluster = clusterOf(state);
  state.checks++;
  if (words[0] === "all") {
    cluster.settleAll();
    assert.ok(cluster.deliverRound(), "no message is in flight");
    return;
  }
  const [link, ...rest] = words;
  const messages = rest.includes("late") ? cluster.late : cluster.wire;
  const message = pick(messages, parseLink(link), rest);
  if (!rest.includes("dup")) messages.splice(messages.indexOf(message), 1);
  if (rest.includes("drop")) cluster.print(`lost: ${narrateMessage(message)}`);
  else cluster.deliver(rest.includes("damage") ? damaged(cluster, message) : message);
}

const MODIFIERS = ["late", "last", "drop", "dup", "damage"];

function pick(messages: readonly Message[], link: string, words: readonly string[]): Message {
  const [kind, ...others] = words.filter((word) => !MODIFIERS.includes(word));
  assert.equal(others.length, 0, `more than one kind: ${kind} ${others.join(" ")}`);
  const matching = messages.filter(
    (message) => linkOf(message) === link && (kind === undefined || message.kind === kind),
  );
  const message = matching.at(words.includes("last") ? -1 : 0);
  assert.ok(message, `no ${kind ?? "message"} is in flight on ${link}`);
  return message;
}

/** A snapshot chunk whose first byte has changed. */
function damaged(cluster: NarratedCluster, message: Message): Message {
  assert.ok(message.kind === "snapshot-request", "only snapshot chunks can be damaged");
  cluster.hasDamage = true;
  const data = message.data.slice();
  data[0] = (data[0] ?? 0) ^ 1;
  cluster.print(`damaged: ${narrateMessage(message)}`);
  return { ...message, data };
}

/**
 * `cut 1 | 2 3`: no messages between the groups. `cut 1>3`: none in that direction. Messages in
 * flight there are lost.
 */
function cut(state: ScriptState, words: readonly string[]): void {
  const cluster = clusterOf(state);
  assert.ok(words.length > 0, "name links or groups");
  const links = words.includes("|") ? linksBetween(cluster, words) : words.map(parseLink);
  for (const link of links) cluster.cut.add(link);
  cluster.loseCut();
}

function linksBetween({ servers }: NarratedCluster, words: readonly string[]): string[] {
  const groupOf = new Map<number, number>();
  for (const [at, group] of words.join(" ").split("|").entries()) {
    for (const word of group.trim().split(" ")) groupOf.set(count(word), at);
  }
  assert.equal(groupOf.size, servers.length, "name every server in one group");
  const ids = [...groupOf.keys()];
  return ids.flatMap((from) =>
    ids.filter((to) => groupOf.get(from) !== groupOf.get(to)).map((to) => `${from}>${to}`),
  );
}

/** `propose 1 a b`: one input with two commands. */
function propose(cluster: NarratedCluster, server: Member, words: readonly string[]): void {
  const result = server.step({ kind: "propose", commands: words.map(bytesOf) });
  if (!result.ok) cluster.print(`${server.id}: refuses the proposal: ${result.reason}`);
}

/** `read 1 7`: a client reads on server 1; the number identifies the read. */
function read(_cluster: NarratedCluster, server: Member, [id]: readonly string[]): void {
  server.step({ kind: "read", id: count(id) });
}

/** `transfer 1 [2]`: server 1 hands leadership over to server 2. By default it chooses. */
function transfer(cluster: NarratedCluster, server: Member, [to]: readonly string[]): void {
  const result = server.step({ kind: "transfer", ...(to === undefined ? {} : { to: count(to) }) });
  if (!result.ok) cluster.print(`${server.id}: refuses to hand over: ${result.reason}`);
}

/** `unreachable 1 3`: the transport of server 1 reports server 3 as unreachable. */
function unreachable(_cluster: NarratedCluster, server: Member, [peer]: readonly string[]): void {
  server.step({ kind: "unreachable", peer: count(peer) });
}

function restart(cluster: NarratedCluster, server: Member): void {
  server.restart();
  cluster.print(`${server.id}: is back: ${describeServer(server)}`);
}

/** `compact 1 [5]`: the application takes a snapshot as of index 5. Default: the last applied. */
function compact(cluster: NarratedCluster, server: Member, [index]: readonly string[]): void {
  const result = server.compact(index === undefined ? undefined : count(index));
  if (!result.ok) cluster.print(`${server.id}: refuses the snapshot: ${result.detail}`);
}

/** `snapshots 1 unreadable`, `snapshots 1 readable`: whether it can read its snapshots. */
function snapshots(_cluster: NarratedCluster, server: Member, [word]: readonly string[]): void {
  assert.ok(word === "unreadable" || word === "readable", `neither readable nor not: ${word}`);
  server.isUnreadable = word === "unreadable";
}

function printState(state: ScriptState): void {
  const cluster = clusterOf(state);
  for (const server of cluster.servers) {
    cluster.print(`${server.id}: ${describeServer(server)}`);
    for (const line of describePeers(server)) cluster.print(`${server.id}: ${line}`);
  }
}

function printWire(state: ScriptState): void {
  const cluster = clusterOf(state);
  for (const message of cluster.wire) cluster.print(`under way: ${narrateMessage(message)}`);
}

/**
 * `expect leader=2`, `expect 2 role=follower log=1,1,2`, `expect 1 peer=3 match=4 flow=stream`:
 * fails unless all facts are true.
 */
function expect(state: ScriptState, [id]: readonly string[], options: Options): void {
  const cluster = clusterOf(state);
  assert.ok(options.size > 0, "expect what?");
  state.checks += options.size;
  if (id === undefined) expectCluster(cluster, options);
  else if (options.has("peer")) expectPeer(cluster.server(count(id)), options);
  else expectServer(cluster.server(count(id)), options);
}
