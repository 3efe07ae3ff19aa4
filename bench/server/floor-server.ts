/**
 * What Node and the kernel take for replicated puts. Three of these send the same messages and make
 * the same syncs as servers do, with none of the work in between: no Raft, store, checksum, session
 * or snapshot, and no request is decoded. Takes the flags of etcd. The first one leads.
 */

import { fdatasync, fdatasyncSync, mkdirSync, openSync, writeSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { FloorClient, putResponse, watchEvent } from "./floor-clients.ts";

/** A message between servers: four numbers and the length of the bytes that follow. */
type Message = readonly [kind: number, from: number, index: number, count: number];
const [FORWARD, APPEND, ACK, COMMIT] = [0, 1, 2, 3];
const HEAD_BYTES = 20;

const LOG_BYTES = 8 << 20;
/** As in docs/decisions/0014-short-syncs-block.md. */
const SMALL_BYTES = 4096;

const flag = (name: string): string =>
  process.argv.find((word) => word.startsWith(`--${name}=`))?.slice(name.length + 3) ?? "";
const portOf = (urls: string): number => Number(/:(\d+)/.exec(urls)?.[1]);
const self = Number(flag("name")) - 1;

const clients: FloorClient[] = [];
/** The leader's followers, or a follower's leader. */
const peers: { socket: Socket; durable: number; awaited: number; told: number }[] = [];
/** Puts of this turn, then those without an answer. */
let requests: Buffer[] = [];
const waiting: (readonly [FloorClient, stream: number])[] = [];
/** Puts up to `index`, from one server. */
const uncommitted: Message[] = [];
let unwritten: Buffer[] = [];
let [last, durable, commit, logOffset] = [0, 0, 0, 0];
let [isSyncing, isTurnDue] = [false, false];

mkdirSync(flag("data-dir"), { recursive: true });
const log = openSync(`${flag("data-dir")}/log`, "w");
writeSync(log, Buffer.alloc(LOG_BYTES));
fdatasyncSync(log);

function send(socket: Socket, message: Message, bytes: readonly Buffer[] = []): void {
  const whole = Buffer.concat([Buffer.allocUnsafe(HEAD_BYTES), ...bytes]);
  for (const [at, value] of message.entries()) whole.writeInt32LE(value, 4 * at);
  whole.writeInt32LE(whole.length - HEAD_BYTES, HEAD_BYTES - 4);
  socket.write(whole);
}

function listen(socket: Socket): void {
  const peer = { socket, durable: 0, awaited: 0, told: 0 };
  peers.push(peer);
  let partial: Buffer = Buffer.alloc(0);
  socket.setNoDelay(true).on("data", (chunk: Buffer) => {
    let bytes = partial.length === 0 ? chunk : Buffer.concat([partial, chunk]);
    const word = (at: number): number => bytes.readInt32LE(4 * at);
    while (bytes.length >= HEAD_BYTES && bytes.length >= HEAD_BYTES + word(4)) {
      const end = HEAD_BYTES + word(4);
      receive(peer, [word(0), word(1), word(2), word(3)], bytes.subarray(HEAD_BYTES, end));
      bytes = bytes.subarray(end);
    }
    partial = bytes;
    requestTurn();
  });
}

function receive(peer: (typeof peers)[number], message: Message, bytes: Buffer): void {
  const [kind, from, index, count] = message;
  if (kind === FORWARD || kind === APPEND) append(from, count, [bytes]);
  if (kind === APPEND || kind === COMMIT) commit = Math.max(commit, index);
  if (kind === ACK) peer.durable = index;
  // The count of an acknowledgment says whether the follower has watches.
  if (kind === FORWARD || (kind === ACK && count > 0)) peer.awaited = last;
}

function append(from: number, count: number, bytes: readonly Buffer[]): void {
  last += count;
  uncommitted.push([APPEND, from, last, count]);
  unwritten.push(...bytes);
  if (self > 0) return;
  for (const peer of peers) {
    send(peer.socket, [APPEND, from, commit, count], bytes);
    peer.told = commit;
  }
}

function requestTurn(): void {
  if (!isTurnDue) setImmediate(turn);
  isTurnDue = true;
}

function turn(): void {
  isTurnDue = false;
  const leader = self > 0 ? peers[0]?.socket : undefined;
  if (requests.length > 0 && leader) send(leader, [FORWARD, self, 0, requests.length], requests);
  else if (requests.length > 0) append(self, requests.length, requests);
  requests = [];
  if (unwritten.length > 0 && !isSyncing) write(leader);
  if (self === 0) advanceCommit();
  while ((uncommitted[0]?.[2] ?? commit + 1) <= commit) apply(uncommitted.shift() as Message);
}

function write(leader: Socket | undefined): void {
  const [bytes, index] = [Buffer.concat(unwritten), last];
  unwritten = [];
  if (logOffset + bytes.length > LOG_BYTES) logOffset = 0;
  logOffset += writeSync(log, bytes, 0, bytes.length, logOffset);
  const synced = (): void => {
    isSyncing = false;
    durable = index;
    if (leader) send(leader, [ACK, self, index, Number(isWatched())]);
    if (bytes.length > SMALL_BYTES) requestTurn();
  };
  isSyncing = true;
  if (bytes.length > SMALL_BYTES) fdatasync(log, synced);
  else {
    fdatasyncSync(log);
    synced();
  }
}

function advanceCommit(): void {
  commit = [durable, ...peers.map((peer) => peer.durable)].sort((a, b) => a - b)[1] ?? 0;
  for (const peer of peers) {
    if (peer.told >= Math.min(commit, peer.awaited)) continue;
    send(peer.socket, [COMMIT, self, commit, 0]);
    peer.told = commit;
  }
}

function apply([, from, revision, count]: Message): void {
  if (from === self) {
    const response = putResponse(revision);
    for (const [client, stream] of waiting.splice(0, count)) client.answer(stream, response);
  }
  if (!isWatched()) return;
  const event = watchEvent(revision);
  for (const client of clients) client.report(revision, event);
}

function isWatched(): boolean {
  return clients.some(({ watches }) => watches.size > 0);
}

function serve(socket: Socket, first: Buffer): void {
  if (first.toString("latin1", 0, 3) === "GET") {
    const isReady = peers.length === (self === 0 ? 2 : 1);
    socket.end(
      `HTTP/1.1 ${isReady ? 200 : 503} \r\ncontent-length: 0\r\nconnection: close\r\n\r\n`,
    );
    return;
  }
  const client: FloorClient = new FloorClient(socket, first, (stream, request) => {
    requests.push(request);
    waiting.push([client, stream]);
    requestTurn();
  });
  clients.push(client);
}

function dial(): void {
  const socket = connect(portOf(flag("initial-cluster")), "127.0.0.1", () => listen(socket));
  socket.once("error", () => setTimeout(dial, 50));
}

if (self === 0) createServer(listen).listen(portOf(flag("listen-peer-urls")), "127.0.0.1");
else dial();
createServer({ noDelay: true }, (socket) => {
  socket.on("error", () => {}).once("data", (first: Buffer) => serve(socket, first));
}).listen(portOf(flag("listen-client-urls")), "127.0.0.1");
