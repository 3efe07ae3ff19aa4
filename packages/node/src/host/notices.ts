/**
 * What the processes that share a directory tell each other. The host is the process that runs the
 * member, and the workers are its clients. Each message is one line of JSON. Two releases meet here
 * during a reload, so fields may be added, but none may change its meaning.
 */

import type { Socket } from "node:net";
import { StringDecoder } from "node:string_decoder";
import type { RunOffer, WorkerReply } from "@holdfast/library";
import type { Condition } from "@holdfast/member";
import type { ReleaseNumber } from "../basics/release.ts";
import type { NodeStatus } from "../observing/node-status.ts";
import { NO_SECRET } from "../settings/access.ts";
import type { FailureReport } from "./failures.ts";

/** A worker sends this when it connects, and again when a field changes. */
export interface Hello {
  /** The sender's `RELEASE`. Absent in 0.10 and earlier. */
  readonly release?: ReleaseNumber;
  /** Absent if the sender will never take over, like the command line. */
  readonly candidate?: Candidate | undefined;
  readonly failures?: FailureReport;
  readonly schedules?: WorkerReply;
  /**
   * Asks the host to pass this connection on to the member with this address. The sender waits for
   * one notice, which says whether that was done.
   */
  readonly dial?: string;
}

export interface Candidate {
  /** When the worker called `share`, in ms since 1970. */
  readonly since: number;
  /** The version of its machine; 0 if it has none. */
  readonly version: number;
  readonly isClosing: boolean;
  /** It has failed to run the member before. */
  readonly hasFailed: boolean;
  /** It runs as root, but the data belongs to another user. */
  readonly isRoot?: boolean;
  /** It has the option `backup`. */
  readonly hasBackup?: boolean;
}

/** The host sends this at least once a second. */
export interface Notice {
  readonly pid: number;
  /** How many workers should get a chance to take over before the receiver. */
  readonly rank: number;
  /** Absent while the member starts. */
  readonly member?: MemberNotice | undefined;
  /** Absent if the receiver has the latest ones, or is not a candidate. */
  readonly metrics?: string | undefined;
  /** If set, the other fields mean nothing. Only workers that have sent `schedules` get it. */
  readonly offer?: RunOffer;
  /** From here on, the connection is like one to the member's port. */
  readonly isPassedOn?: true;
}

export interface MemberNotice extends Pick<NodeStatus, "id" | "role" | "clusterId"> {
  /** Where processes on the same machine reach the member. */
  readonly address: string;
  /** The address in the member's options. Its certificate is for that name. */
  readonly namedAddress: string;
  /** The host's `networkId`. */
  readonly network?: string | undefined;
  /** The list of members in its options; absent with discovery. */
  readonly list?: Readonly<Record<number, string>> | undefined;
  readonly hasTls: boolean;
  /** The member's list of secrets. Absent with TLS, and in 0.10, which has plain TCP. */
  readonly secret?: readonly string[] | undefined;
  /** Auth is enabled, so clients need the secret or a certificate. */
  readonly hasAuth: boolean;
  /** The version of the machine that the cluster runs; 0 if there is none. */
  readonly version: number;
  /** The member makes backups. */
  readonly hasBackup?: boolean;
  /** For how long the host's event loop stood still, if that has just ended. Otherwise 0. */
  readonly blockedMs?: number;
  readonly trouble?: string | undefined;
  readonly conditions: readonly Condition[];
}

/** The list of secrets with which a process that has the directory dials the cluster. */
export function secretsOf({ secret = [NO_SECRET] }: MemberNotice): readonly string[] {
  return secret;
}

export function writeMessage(socket: Socket, message: Hello | Notice): void {
  socket.write(`${JSON.stringify(message)}\n`);
}

/**
 * Closes the connection at a line that is longer than `lengthMax`, or is not a JSON object. Returns
 * a function that stops reading, and leaves the socket to another protocol.
 */
export function readMessages<T extends Hello | Notice>(
  socket: Socket,
  onMessage: (message: T) => void,
  lengthMax: number = Number.POSITIVE_INFINITY,
): () => void {
  const decoder = new StringDecoder();
  let rest = "";
  let isStopped = false;
  const onData = (bytes: Buffer): void => {
    const lines = decoder.write(bytes).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (rest.length > lengthMax) socket.destroy();
    for (const message of lines.map(objectIn)) {
      if (message === undefined) socket.destroy();
      if (!socket.destroyed && !isStopped) onMessage(message as T);
    }
  };
  socket.on("data", onData);
  return () => {
    isStopped = true;
    socket.off("data", onData);
  };
}

function objectIn(line: string): object | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
