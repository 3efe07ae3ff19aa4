/**
 * The three ports to the platform: disk, network and clock. The replica has no other access to it,
 * so the same code runs in production, in the simulator and in a browser. `testkit` has a
 * conformance suite for each port; any implementation that passes can be used.
 */

import type { NodeId } from "@holdfast/raft";
import { shareClasses } from "@holdfast/raft";
import type { Verdict } from "./basics/verdict.ts";

/**
 * A flat directory that only this replica uses. A crash may undo everything that was not synced:
 * writes to a file without `sync`, and names created, renamed or removed without `syncDirectory`.
 */
export interface Disk {
  /** The names of all files, sorted. */
  list(): Promise<readonly string[]>;
  /** Opens an existing file. Rejects with code `not-found`. */
  open(name: string): Promise<DiskFile>;
  /**
   * Creates an empty file, or empties the existing one. The name is durable only
   * after `syncDirectory`.
   */
  create(name: string): Promise<DiskFile>;
  /** Atomic. Replaces an existing `to`. Durable only after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /** Does nothing if the file doesn't exist. Durable only after `syncDirectory`. */
  remove(name: string): Promise<void>;
  /**
   * When this resolves, all earlier creations, renames and removals survive a crash. If it rejects,
   * a later success proves nothing about them, as with `DiskFile.sync`.
   */
  syncDirectory(): Promise<void>;
  /**
   * @internal A 32-bit number, not 0, that changes whenever writes without a sync may have been
   * lost, as in a reboot.
   */
  readonly boot?: number;
  /** @internal Throws `DiskError` if another process may be using the files by now. */
  checkLock?(): void;
  /** @internal How many files a reader may keep open between its reads, at this moment. */
  readonly idleFilesMax?: number;
  /** @internal The space that is left for files, or Infinity if that is unknown. Never throws. */
  freeBytes?(): number;
  /**
   * @internal A shortcut for many small reads. Resolves with the bytes of the first spans, joined,
   * or with undefined. It never rejects, so read the others one by one to learn of errors. The
   * files must stay open meanwhile.
   */
  readMany?(
    spans: readonly { readonly file: DiskFile; readonly at: number; readonly end: number }[],
  ): Promise<Uint8Array | undefined>;
}

export interface DiskFile {
  readonly name: string;
  /** Current length, in bytes. */
  readonly size: number;
  /**
   * Returns fewer bytes than `length` only at the end of the file. It may return a view of `into`,
   * which has at least that length.
   */
  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Passes bytes to the operating system: `read` sees them at once, but they are durable only after
   * `sync`. Writing past the end fills the gap with zeros. Throws `DiskError`.
   */
  write(position: number, bytes: Uint8Array): void;
  /**
   * When this resolves, all earlier writes and truncations of this file survive a crash. If it
   * rejects, everything since the last success is in doubt, and a later success proves nothing
   * about it.
   */
  sync(): Promise<void>;
  /** `read` sees the new size at once, but it is durable only after `sync`. */
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}

/** What the readers of a format need of a file. */
export type ReadableFile = Pick<DiskFile, "name" | "size" | "read">;

/** What went wrong in a {@link DiskError}. */
export type DiskErrorCode = "not-found" | "no-space" | "no-descriptors" | "io" | "closed";

/**
 * A disk operation has failed.
 * - `not-found`: The file doesn't exist.
 * - `no-space`: The disk is full. What it holds is not in doubt, so free some space.
 * - `no-descriptors`: The process or the machine has too many open files. Raise the limit.
 * - `io`: The system has reported another error. Check the disk and the permissions.
 * - `closed`: The file or the disk was closed before the call.
 */
export class DiskError extends Error {
  readonly code: DiskErrorCode;

  constructor(code: DiskErrorCode, message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.name = "DiskError";
    this.code = code;
  }
}

shareClasses({ DiskError });

/**
 * True for a full disk. It accepts no more data, but what it holds is not in
 * doubt (fault:disk-full).
 */
export function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.code === "no-space";
}

/**
 * Traffic classes. Each has its own connection and queue, so that a snapshot never delays
 * a heartbeat.
 */
export type Lane = "vote" | "append" | "snapshot";

/**
 * Carries packets between replicas. A packet may be lost, delayed, repeated or reordered, but one
 * that arrives is intact and comes from the node it names. After `start` the network connects to
 * every peer. On each new connection the two receivers exchange hellos, and packets follow only if
 * both answer `welcome`; otherwise the network closes the connection and tries again later. A
 * network that only cluster nodes can reach may skip the hellos.
 */
export interface Network {
  /** Starts delivering packets. Called once, before the first `send`. */
  start(receiver: Receiver): void;
  /**
   * Best effort: never blocks, never throws. The caller must not change the bytes afterwards. False
   * if the packet was certainly not sent: there is no connection, or its queue is full.
   */
  send(to: NodeId, lane: Lane, packet: Uint8Array): boolean;
  /**
   * @internal Like `send`, but the packet may wait this long for later ones on its lane. The order
   * of the packets stays the same.
   */
  sendWithin?(to: NodeId, lane: Lane, packet: Uint8Array, delayMs: number): boolean;
  /** @internal Sends at once what `send` has kept for the end of the turn. Never throws. */
  flushLane?(to: NodeId, lane: Lane): void;
  /**
   * Time since this peer last acknowledged that data had arrived, in ms, whatever its disk does.
   * Infinity without a connection. Networks without acknowledgments leave it out.
   */
  acknowledgedMsAgo?(peer: NodeId): number;
  /**
   * @internal Whether bytes on this lane have just reached the peer, even if they complete no
   * packet. The answer means something only while the lane has data to carry.
   */
  isDelivering?(to: NodeId, lane: Lane): boolean;
  /**
   * Connects to this node at one of these addresses, the most likely first; they may be wrong or
   * invalid. Without addresses it forgets the node. Networks that know where every node is leave it
   * out.
   */
  setPeer?(id: NodeId, addresses: readonly string[]): void;
  /** @internal Closes the connections to this peer at once, and dials it with a new hello. */
  reconnect?(peer: NodeId): void;
  /** @internal Whether a welcomed connection from this peer has recently shown a sign of life. */
  isHeard?(peer: NodeId): boolean;
  /**
   * @internal The time within which a running node that knows this one calls it, if nothing is
   * broken, in ms. A founder listens that long. Default 0: no other node can know it.
   */
  readonly calledWithinMs?: number;
  /**
   * @internal Whether each node that answers a dial has proved that it has the cluster's secret or
   * a member's certificate (identity-18). Default: no.
   */
  readonly provesPeers?: boolean;
  close(): Promise<void>;
}

export interface Receiver {
  /** The first message on a new connection to this peer. */
  hello(to: NodeId): Uint8Array;
  /** The node that a hello names as its sender, with id 0 if it can't be read. Changes nothing. */
  senderOf(hello: Uint8Array): Sender;
  /**
   * Handles the hello of an incoming connection. `isHeard` says whether another connection from
   * that node is open and has recently shown a sign of life. `ip` is the source of the connection.
   */
  greeted(hello: Uint8Array, isHeard: (from: NodeId) => boolean, ip?: string): Greeting;
  /**
   * @internal An IP address to try for this peer if its host name doesn't lead to it. It may be
   * wrong or invalid.
   */
  ipOf?(peer: NodeId): string | undefined;
  /** Handles the answer of `from` to this node's hello. */
  answered(from: NodeId, answer: Uint8Array): Verdict;
  /**
   * Handles a packet; the network must not change the bytes afterwards. False if no node of this
   * cluster would send it: the network should close the connection.
   */
  received(from: NodeId, lane: Lane, packet: Uint8Array): boolean;
  /** Requests to this peer that it has not answered are probably lost. */
  unreachable(peer: NodeId): void;
  /**
   * The process of this peer has probably ended: its connections have closed, and a new one was
   * refused. Call it after the peer's last packet, and never for mere silence. It may be wrong.
   * With a network that never calls it, a dead leader is replaced after the election timeout.
   */
  down?(peer: NodeId): void;
}

/** What a node says about itself in a hello. */
export interface Sender {
  readonly id: NodeId;
  /** Where it can be reached; may be empty or invalid. */
  readonly address: string;
}

/** The result of a hello. */
export interface Greeting {
  /** The sender of the hello; 0 if it can't be read. */
  readonly from: NodeId;
  readonly verdict: Verdict;
  /** To be sent back whatever the verdict is. */
  readonly answer: Uint8Array;
}

/** Monotonic time and timers. */
export interface Clock {
  /** Milliseconds since an arbitrary fixed moment, possibly with a fraction. Never goes back. */
  now(): number;
  /** Calls `run` once, after at least `delayMs` (a millisecond early is allowed). */
  setTimer(delayMs: number, run: () => void): Timer;
  /** Calls `run` once everything that has already arrived has been delivered: this ends a turn. */
  soon(run: () => void): void;
}

export interface Timer {
  /** Prevents the call of `run`. Does nothing after that call or a second time. */
  cancel(): void;
}

export function sleep(clock: Pick<Clock, "setTimer">, forMs: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(forMs, resolve));
}
